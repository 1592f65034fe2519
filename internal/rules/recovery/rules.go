package recovery

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// rules are checked in this order. The first ones ensure that the later ones work with intact files from a single
// cluster.
var rules = []func(input) *Refusal{
	needFiles, needFormat, needIntact, needOneCluster, needDistinct, needOneHistory, needMember,
	needNoQuorum, needKnownNames, needEveryMember, needElection, needVoter,
}

var collectAgainHint = advice.Of("run on that host again, with etcd stopped: `elastic-etcd recover collect`").On(advice.ThoseHosts)

func needFiles(g input) *Refusal {
	if len(g.survivors) > 0 {
		return nil
	}
	return refusef(NoSurvivors, advice.Of("run on each host whose disk can be read, with etcd stopped: "+
		"`elastic-etcd recover collect`").On(advice.EachHost), "no survivor file was given")
}

func needFormat(g input) *Refusal {
	for _, s := range g.survivors {
		if s.Format != Format {
			return refusef(UnknownFormat, advice.Of("use the same version of elastic-etcd on all hosts"),
				"the file from %s has format %d, and this elastic-etcd reads format %d", s.hostName(), s.Format, Format)
		}
	}
	return nil
}

func needIntact(g input) *Refusal {
	for _, s := range g.survivors {
		if !s.Intact() {
			return refusef(FileDamaged, collectAgainHint, "the file from %s was changed or damaged after it was written: its hash is wrong", s.hostName())
		}
	}
	return nil
}

func needOneCluster(g input) *Refusal {
	first := g.survivors[0]
	for _, s := range g.survivors {
		if s.Cluster != first.Cluster {
			return refusef(SeveralClusters, advice.Of("pass only the files from one cluster"),
				"the files come from several clusters: %s has data of cluster %s, and %s has data of cluster %s",
				first.nameWithHost(), first.Cluster, s.nameWithHost(), s.Cluster)
		}
	}
	return nil
}

func needDistinct(g input) *Refusal {
	for i, s := range g.survivors {
		for _, other := range g.survivors[:i] {
			if s.Member == other.Member {
				return refuseSameMember(other, s)
			}
		}
	}
	return nil
}

// refuseSameMember returns the refusal for two files that describe the same member. If both come from one host, they
// were collected at different times, and the later one should be used. If they come from two hosts, one host has a copy
// of the other's data.
func refuseSameMember(newer, older Survivor) *Refusal {
	if newer.Host == older.Host {
		later := newer
		if older.Taken.After(newer.Taken) {
			later = older
		}
		return refusef(SameMember, advice.Of("pass only the later file, which was collected at %s", formatTime(later.Taken)),
			"two files describe member %s on %s", newer.displayName(), newer.hostName())
	}
	return refusef(SameMember, advice.Of("pass only the file from %s, whose data is newer, and keep etcd stopped on %s", newer.hostName(), older.hostName()),
		"%s and %s both have the data of member %s: one is a copy of the other", newer.hostName(), older.hostName(), newer.displayName())
}

// needOneHistory refuses logs that have diverged. Raft never elects a member that lacks a committed entry. So if the
// newest data lacks an entry that another survivor has committed, one of the two logs was written by a member that was
// forced to start as a cluster of its own.
func needOneHistory(g input) *Refusal {
	newest := g.survivors[0]
	for _, s := range g.survivors {
		if s.Commit > newest.LastIndex {
			return refusef(TwoHistories, advice.Of("find out which of the two served last; "+
				"then leave out the other file, and name its member with --lost=%s or --lost=%s",
				g.valueForLostFlag(newest.member()), g.valueForLostFlag(s.member())),
				"%s and %s have conflicting histories: %s knows that entry %d was committed, "+
					"but the log of %s continues in a later term without it; one of them was probably started alone before",
				newest.displayName(), s.displayName(), s.displayName(), s.Commit, newest.displayName())
		}
	}
	return nil
}

func needMember(g input) *Refusal {
	newest := g.survivors[0]
	if newest.isUsable() {
		return nil
	}

	for _, s := range g.survivors {
		if s.isUsable() {
			return refusef(MemberRemoved, advice.Of("leave out its file, and add --lost=%s: %s then has the newest data",
				g.valueForLostFlag(newest.member()), s.displayName()),
				"the newest data belongs to %s, which was removed from the cluster, so etcd will not start on it", newest.displayName())
		}
	}

	return refusef(MemberRemoved, advice.Of("look for the disk of another member; without one, restore a snapshot"),
		"only outdated data is left: %s had already been removed when the cluster was lost", joinWithAnd(mapToStrings(g.survivors, Survivor.displayName)))
}

// needNoQuorum refuses a recovery if the survivors form a quorum. Simply starting them loses nothing, while a recovery
// could lose writes. If the log ends with an uncommitted membership change, the survivors need a quorum of the member
// lists before and after that change, because they elect a leader under the first list, and then continue under the
// second.
func needNoQuorum(g input) *Refusal {
	var present, all []Member
	for _, list := range g.survivors[0].effectiveLists() {
		if all = voters(list); len(g.survivingMembers(all)) < quorum(list) {
			return nil
		}
		present = g.survivingMembers(all)
	}
	return refusef(QuorumSurvives, advice.Of("start etcd on %s",
		joinWithAnd(mapToStrings(g.survivorsOf(present), Survivor.startHint))),
		"%d of %d voters survive (%s): that is a quorum, so no recovery is needed, and nothing is lost", len(present), len(all), names(present))
}

// survivorsOf returns the survivors that belong to these members.
func (i input) survivorsOf(list []Member) []Survivor {
	return filter.Keep(i.survivors, func(s Survivor) bool { return has(list, s.Member) })
}

// startHint names the host of a survivor, with the command that starts etcd there if the unit is known.
func (s Survivor) startHint() string {
	if !isPlainWord(s.Unit) {
		return s.hostName()
	}

	start := advice.Args("systemctl", "start", "--no-block", s.Unit)
	if !s.Unadopted { // recover collect has written a record that keeps etcd off
		start = advice.Args("rm", "-f", strings.TrimRight(s.DataDir, "/")+"/"+joiner.KeptOffFile) + " && " + start
	}
	return fmt.Sprintf("%s (%s)", s.hostName(), start)
}

func needKnownNames(g input) *Refusal {
	for _, name := range g.Lost {
		found := filter.Keep(g.listedMembers(), func(m Member) bool { return m.hasNameOrID(name) })
		switch {
		case len(found) == 0:
			return refusef(UnknownMember, advice.Of("the members are %s", names(g.listedMembers())), "--lost names %q, and there is no such member", name)
		case len(found) > 1:
			ids := joinWithAnd(mapToStrings(found, func(m Member) string { return m.ID.String() }))
			return refusef(UnknownMember, advice.Of("use one of the IDs %s", ids), "--lost names %q, and several members have that name", name)
		case g.hasFile(found[0].ID) && g.isSole:
			return refusef(NotLost, advice.Of("name only the other members"), "--lost names %q, which is the member of this host", g.survivors[0].Name)
		case g.hasFile(found[0].ID):
			return refusef(NotLost, advice.Of("leave out --lost=%s; or leave out its file, if its data must not be used", g.valueForLostFlag(found[0])),
				"--lost names %s, but a survivor file was given for it", found[0].displayName())
		}
	}

	return nil
}

// listedMembers returns the members that must either have a survivor file or be declared lost.
func (i input) listedMembers() []Member { return i.survivors[0].allMembers() }

func (m Member) hasNameOrID(name string) bool {
	matches := m.Name == name || m.ID.String() == name
	return name != "" && matches
}

// valueForLostFlag returns the value that identifies a member in --lost. That is its ID if another member has the same
// name, as when a new host has reused the name of a dead one.
func (i input) valueForLostFlag(m Member) string {
	for _, s := range i.survivors { // check all, because a hint may advise omitting the newest file
		if slices.ContainsFunc(s.allMembers(), func(other Member) bool { return other.ID != m.ID && other.hasNameOrID(m.Name) }) {
			return m.ID.String()
		}
	}
	return m.displayName()
}

func needEveryMember(g input) *Refusal {
	missing := filter.Drop(g.listedMembers(), func(m Member) bool {
		return g.hasFile(m.ID) || slices.ContainsFunc(g.Lost, m.hasNameOrID)
	})

	if len(missing) == 0 {
		return nil
	}

	lack := "there is no file from"
	if g.isSole {
		lack = "--lost does not name"
	}

	return refusef(MemberMissing, advice.Of("if a disk can be read, run there: `elastic-etcd recover collect`. "+
		"If all are permanently lost, add --lost=%s",
		strings.Join(slices.Concat(g.Lost, mapToStrings(missing, g.valueForLostFlag)), ",")).On(advice.ThoseHosts),
		"%s %s, which may have the newest data", lack, joinWithAnd(mapToStrings(missing, Member.nameWithAddress)))
}

// nameWithAddress returns the name of a member, followed by its first peer URL if that is printable.
func (m Member) nameWithAddress() string {
	if len(m.PeerURLs) == 0 || strings.ContainsFunc(m.PeerURLs[0], func(r rune) bool { return r <= ' ' || r > '~' }) {
		return m.displayName()
	}
	return fmt.Sprintf("%s (%s)", m.displayName(), m.PeerURLs[0])
}

// needElection refuses a cluster that never had a leader. Each initial member writes its first entries on its own, in
// term 1. If no survivor has anything later, there is nothing to recover. Also, initial members that have never run
// could still bootstrap the same cluster alongside the recovered one.
func needElection(g input) *Refusal {
	newest := g.survivors[0]
	if newest.LastTerm > 1 {
		return nil
	}
	return refusef(NeverLed, advice.Of("start the initial members that have never run. "+
		"If too many of them are lost, restore a snapshot, or bootstrap a cluster with a new token"),
		"no survivor has any write: the log of %s ends with %s, before the first election", newest.displayName(), newest.lastEntry())
}

func needVoter(g input) *Refusal {
	newest := g.survivors[0]
	if !newest.isLearner() || g.Learner {
		return nil
	}

	for _, s := range g.survivors {
		if !s.isLearner() && s.isUsable() {
			return refusef(OnlyLearner, advice.Of("add --from-learner to continue with %s. "+
				"To continue with %s and lose the newer entries, leave out the file from %s, and add --lost=%s",
				newest.displayName(), s.displayName(), newest.displayName(), g.valueForLostFlag(newest.member())),
				"the newest data belongs to %s, which is a learner: its log ends with %s, while the log of the voter %s ends with %s",
				newest.displayName(), newest.lastEntry(), s.displayName(), s.lastEntry())
		}
	}

	return refusef(OnlyLearner, advice.Of("look for the disk of a voter; without one, add --from-learner"),
		"only the data of a learner is left: %s never voted, so it may be behind", newest.displayName())
}

// mapToStrings applies a function to each element.
func mapToStrings[T any](list []T, f func(T) string) []string {
	all := make([]string, len(list))
	for i, one := range list {
		all[i] = f(one)
	}
	return all
}

// The reasons why no plan can be made. docs/reference/recovery-details.md explains each.
const (
	// NoSurvivors: no file was given.
	NoSurvivors Reason = "no-survivors"
	// UnknownFormat: another version of elastic-etcd wrote the file.
	UnknownFormat Reason = "unknown-format"
	// FileDamaged: a file was changed or damaged after elastic-etcd wrote it.
	FileDamaged Reason = "file-damaged"
	// SeveralClusters: the files come from different clusters.
	SeveralClusters Reason = "several-clusters"
	// SameMember: two files describe the same member.
	SameMember Reason = "same-member"
	// TwoHistories: the logs of two survivors contradict each other.
	TwoHistories Reason = "two-histories"
	// MemberRemoved: the newest data belongs to a member that was removed.
	MemberRemoved Reason = "member-removed"
	// QuorumSurvives: the survivors form a quorum, so they only have to be started.
	QuorumSurvives Reason = "quorum-survives"
	// UnknownMember: --lost names a member that is not in the member list, or the name is ambiguous.
	UnknownMember Reason = "unknown-member"
	// NotLost: --lost names a member that has a survivor file.
	NotLost Reason = "not-lost"
	// MemberMissing: a member has no survivor file, and --lost does not name it.
	MemberMissing Reason = "member-missing"
	// NeverLed: the cluster never had a leader. The survivors have only the entries from the bootstrap.
	NeverLed Reason = "never-led"
	// OnlyLearner: the newest data belongs to a learner.
	OnlyLearner Reason = "only-learner"
)

// The reasons why recover collect cannot write a survivor file for a host.
const (
	// EtcdRuns: an etcd is using the data.
	EtcdRuns Reason = "etcd-runs"
	// NoData: the host has no etcd data.
	NoData Reason = "no-data"
	// DataUnreadable: the data is damaged, or cannot be read.
	DataUnreadable Reason = "data-unreadable"
)

// The hosts of a group leave the cluster when they power off, until only one voter remains. If that last voter never
// returns, the newest data is on a host that has left. That host has all writes up to its removal, and none after it.

// Left records that a survivor's member left the cluster when its host powered off.
type Left struct {
	Time   time.Time `json:"time,omitzero"` // from that host's clock, so no decision is based on it
	Voters []Member  `json:"voters"`        // the voters that remained
}

// isUsable reports whether etcd can start on the data. A recovery undoes the removal of a member that left.
func (s Survivor) isUsable() bool { return s.Left != nil || !s.isRemoved() }

// effectiveLists returns the member lists with which the cluster may have continued. For a member that left, these are
// the voters that it recorded, because its data may be missing both its own removal and the earlier removals of dead
// voters.
func (s Survivor) effectiveLists() [][]Member {
	if s.Left != nil {
		return [][]Member{s.Left.Voters}
	}
	return s.memberLists()
}

// canVote reports whether this member has a survivor file, and has not left the cluster.
func (i input) canVote(m Member) bool {
	return slices.ContainsFunc(i.survivors, func(s Survivor) bool { return s.Member == m.ID && s.Left == nil })
}

// lostAfterDeparture describes the writes that the given lost voters accepted after the chosen member had left.
func (p Plan) lostAfterDeparture(gone []Member) string {
	when := ""
	if !p.Chosen.Left.Time.IsZero() {
		when = " at " + formatTime(p.Chosen.Left.Time)
	}
	return fmt.Sprintf("All acknowledged writes since %s left the cluster%s, at entry %d: %s continued without it. "+
		"If the last voter saved a snapshot when it powered off, that snapshot may contain them.",
		p.Chosen.displayName(), when, p.Chosen.LastIndex, names(gone))
}
