package recovery

import (
	"fmt"
	"slices"
	"strings"
)

// rules are asked in this order. The first ones make sure that the later ones rest on
// sound files of one cluster.
var rules = []func(given) *Refusal{
	needFiles, needFormat, needIntact, needOneCluster, needDistinct, needOneHistory, needMember,
	needNoQuorum, needKnownNames, needEveryMember, needElection, needVoter,
}

const collectThere = "run on that host again, with etcd stopped: elastic-etcd recover collect"

func needFiles(g given) *Refusal {
	if len(g.survivors) > 0 {
		return nil
	}
	return refusef(NoSurvivors, "run on each host whose disk can be read, with etcd stopped: elastic-etcd recover collect", "there is no file of a survivor")
}

func needFormat(g given) *Refusal {
	for _, s := range g.survivors {
		if s.Format != Format {
			return refusef(UnknownFormat, "use the same version of elastic-etcd on all hosts",
				"the file of %s has format %d, and this elastic-etcd reads format %d", s.at(), s.Format, Format)
		}
	}
	return nil
}

func needIntact(g given) *Refusal {
	for _, s := range g.survivors {
		if !s.Intact() {
			return refusef(FileDamaged, collectThere, "the file of %s was changed or damaged after it was written: its hash is wrong", s.at())
		}
	}
	return nil
}

func needOneCluster(g given) *Refusal {
	first := g.survivors[0]
	for _, s := range g.survivors {
		if s.Cluster != first.Cluster {
			return refusef(SeveralClusters, "give only the files of one cluster", "the files are of several clusters: %s has data of %s, and %s of %s",
				first.where(), first.Cluster, s.where(), s.Cluster)
		}
	}
	return nil
}

func needDistinct(g given) *Refusal {
	for i, s := range g.survivors {
		for _, other := range g.survivors[:i] {
			if s.Member == other.Member {
				return sameMember(other, s)
			}
		}
	}
	return nil
}

// sameMember is the refusal for two files of a member. The files of one host are of two
// times, and the later one counts. Those of two hosts are of two copies.
func sameMember(newer, older Survivor) *Refusal {
	if newer.Host == older.Host {
		later := newer
		if older.Taken.After(newer.Taken) {
			later = older
		}
		return refusef(SameMember, fmt.Sprintf("give only the later one, of %s", moment(later.Taken)), "two files are of member %s on %s", newer.called(), newer.at())
	}
	return refusef(SameMember, fmt.Sprintf("give only the file of %s, whose data ends later, and keep etcd stopped on %s", newer.at(), older.at()),
		"%s and %s both have the data of member %s: one is a copy of the other", newer.at(), older.at(), newer.called())
}

// needOneHistory: raft never elects a member that lacks a committed entry. If the newest
// data does, one of the two was written by a cluster that had been forced to start alone.
func needOneHistory(g given) *Refusal {
	newest := g.survivors[0]
	for _, s := range g.survivors {
		if s.Commit > newest.LastIndex {
			return refusef(TwoHistories, fmt.Sprintf("find out which of the two served last; then leave out the other file, and name its member with --lost=%s or --lost=%s", g.lostAs(newest.member()), g.lostAs(s.member())),
				"%s and %s have two histories of the cluster: %s knows that entry %d was committed, but the log of %s goes on in a later term without it; one of them was probably started alone before",
				newest.called(), s.called(), s.called(), s.Commit, newest.called())
		}
	}
	return nil
}

func needMember(g given) *Refusal {
	newest := g.survivors[0]
	if newest.isUsable() {
		return nil
	}
	for _, s := range g.survivors {
		if s.isUsable() {
			return refusef(MemberRemoved, fmt.Sprintf("leave out its file, and add --lost=%s: %s has the newest data then", g.lostAs(newest.member()), s.called()),
				"the newest data is that of %s, which was removed from the cluster: etcd does not start on it", newest.called())
		}
	}
	return refusef(MemberRemoved, "look for the disk of another member; without one, restore a snapshot",
		"there are only old copies: %s was removed from the cluster before it was lost", enumerated(each(g.survivors, Survivor.called)))
}

// needNoQuorum: with a quorum nothing is lost, and each recovery would lose something. The
// survivors need one of both lists: they vote by the first, and then go on with the next.
func needNoQuorum(g given) *Refusal {
	var here, all []Member
	for _, list := range g.survivors[0].inForce() {
		if all = voters(list); len(g.here(all)) < quorum(list) {
			return nil
		}
		here = g.here(all)
	}
	return refusef(QuorumSurvives, "start etcd on "+enumerated(each(g.of(here), Survivor.start)),
		"%d of %d voters survive (%s): that is a quorum, so no recovery is needed, and nothing is lost", len(here), len(all), names(here))
}

// of returns the survivors of these members.
func (g given) of(list []Member) []Survivor {
	return slices.DeleteFunc(slices.Clone(g.survivors), func(s Survivor) bool { return !has(list, s.Member) })
}

// start says how etcd is started on the host of a survivor.
func (s Survivor) start() string {
	if !isPlain(s.Unit) {
		return s.at()
	}
	return fmt.Sprintf("%s (systemctl start %s)", s.at(), s.Unit)
}

func needKnownNames(g given) *Refusal {
	for _, name := range g.Lost {
		found := without(g.listed(), func(m Member) bool { return !m.is(name) })
		switch {
		case len(found) == 0:
			return refusef(UnknownMember, "the members are "+names(g.listed()), "--lost names %q, and there is no such member", name)
		case len(found) > 1:
			return refusef(UnknownMember, "give one of the IDs "+enumerated(each(found, func(m Member) string { return m.ID.String() })), "--lost names %q, and several members have that name", name)
		case g.isHere(found[0].ID):
			return refusef(NotLost, fmt.Sprintf("leave out --lost=%s; or leave out its file, if its data must not be used", g.lostAs(found[0])),
				"--lost names %s, but there is a file of its data", found[0].called())
		}
	}
	return nil
}

// listed are the members that have to be accounted for.
func (g given) listed() []Member { return g.survivors[0].all() }

func (m Member) is(name string) bool { return name != "" && (m.Name == name || m.ID.String() == name) }

// lostAs returns the word for a member in --lost. A new host may have the name of a dead one, and
// then only the ID will do.
func (g given) lostAs(m Member) string {
	for _, s := range g.survivors { // a hint may say to leave out the newest
		if slices.ContainsFunc(s.all(), func(other Member) bool { return other.ID != m.ID && other.is(m.Name) }) {
			return m.ID.String()
		}
	}
	return m.called()
}

func needEveryMember(g given) *Refusal {
	missing := without(g.listed(), func(m Member) bool {
		return g.isHere(m.ID) || slices.ContainsFunc(g.Lost, m.is)
	})
	if len(missing) == 0 {
		return nil
	}
	return refusef(MemberMissing, fmt.Sprintf("if a disk can be read, run there: elastic-etcd recover collect. If all are lost for good, add --lost=%s",
		strings.Join(slices.Concat(g.Lost, each(missing, g.lostAs)), ",")),
		"there is no file of %s: the newest data may be there", enumerated(each(missing, Member.address)))
}

// address is a member with where it was.
func (m Member) address() string {
	if len(m.PeerURLs) == 0 || strings.ContainsFunc(m.PeerURLs[0], func(r rune) bool { return r <= ' ' || r > '~' }) {
		return m.called()
	}
	return fmt.Sprintf("%s (%s)", m.called(), m.PeerURLs[0])
}

// needElection: each founder writes its first entries by itself, with term 1. If no survivor has
// more, there is nothing to recover. The founders that have never run could also still found the
// same cluster, beside the recovered one.
func needElection(g given) *Refusal {
	newest := g.survivors[0]
	if newest.LastTerm > 1 {
		return nil
	}
	return refusef(NeverLed, "start the founders that have never run. If too many founders are lost, restore a snapshot, or found a cluster with a new token",
		"no survivor has any write: the log of %s ends with %s, before the first election", newest.called(), newest.end())
}

func needVoter(g given) *Refusal {
	newest := g.survivors[0]
	if !newest.isLearner() || g.Learner {
		return nil
	}
	for _, s := range g.survivors {
		if !s.isLearner() && s.isUsable() {
			return refusef(OnlyLearner, fmt.Sprintf("add --from-learner to go on with %s. To go on with %s and lose these entries, leave out the file of %s, and add --lost=%s", newest.called(), s.called(), newest.called(), g.lostAs(newest.member())),
				"the newest data is that of %s, which is a learner: it ends with %s, and %s, a voter, ends with %s", newest.called(), newest.end(), s.called(), s.end())
		}
	}
	return refusef(OnlyLearner, "look for the disk of a voter; without one, add --from-learner", "only a learner has its data: %s, which never voted, and may be behind", newest.called())
}

// each applies a function to each element.
func each[T any](list []T, f func(T) string) []string {
	all := make([]string, len(list))
	for i, one := range list {
		all[i] = f(one)
	}
	return all
}
