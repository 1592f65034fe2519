package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// quorum returns the majority of a number of voters.
func quorum(voters int) int { return voters/2 + 1 }

// QuorumOf reports whether the voters for which the function counts returns true are a quorum of all voters among
// members. Learners are not counted.
func QuorumOf(members []Member, counts func(Member) bool) bool {
	return count(members, func(m Member) bool { return !m.Learner && counts(m) }) >= quorum(Cluster{Members: members}.voterCount())
}

// keepsQuorum is the quorum rule, which is checked before every membership change: the voters that are healthy now
// must be a quorum of the voters after the change. The cluster then keeps working even if a new member never
// starts.
//
// For example, a cluster with two healthy voters out of three must not get a fourth, because the quorum would rise
// to three. Removing the dead voter first is safe, and so is the add that follows.
//
// etcd's own check is not sufficient: it counts a frozen member as connected for five seconds or, in many releases, forever.
func keepsQuorum(healthy, votersAfter int) bool {
	return votersAfter > 0 && healthy >= quorum(votersAfter)
}

// voterCount counts the voting members, started or not.
func (c Cluster) voterCount() int { return count(c.Members, func(m Member) bool { return !m.Learner }) }

func (c Cluster) onlyVoters() []Member {
	return filter.Drop(c.Members, func(m Member) bool { return m.Learner })
}

// healthyCount counts the healthy voters, according to the leader's replication progress. If that is unknown, a voter
// counts if it answered this host with a quorum, and the count is reduced by one if an answer may have been forged.
func (c Cluster) healthyCount() int {
	n := len(c.healthyVoters(0))
	if c.mayBeForged() && n > 1 {
		n--
	}
	return n
}

// mayBeForged reports whether another host could be answering at the address of a dead member, because neither TLS
// nor the leader's replication progress rules that out.
func (c Cluster) mayBeForged() bool { return c.ProgressUnknown != "" && !c.isVerified() }

func (c Cluster) isHealthy(m Member) bool { return c.hasPublished(m) && c.participates(m) }

// hasPublished reports whether a member has published its client URLs, even if the member list lacks them. etcd 3.5
// publishes them in an entry that 3.7 skips. Initial members can be that far apart, and the newer ones then need the
// older one for the quorum while they restart with a compatible version.
func (c Cluster) hasPublished(m Member) bool {
	if m.Started() {
		return true
	}

	writesOldEntries := m.Version.Known() && !m.Version.atLeast(Version{3, 6})
	isRunning := m.Health.Reached != "" && c.ProgressUnknown == "" && m.Health.Following
	return writesOldEntries && isRunning && c.skipsOldEntries()
}

func (c Cluster) skipsOldEntries() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.release().SkipsOldEntries() })
}

// mayHavePublished is hasPublished for a member that may be down, and so cannot show its version. It errs in the other
// direction, because a member that has run must not be removed like an entry that nobody has started.
func (c Cluster) mayHavePublished(m Member) bool {
	isInitialVoter := m.Name != "" && !m.Learner
	hasOldVersion := c.Version.atLeast(Version{3, 4}) && !c.Version.atLeast(Version{3, 6})
	mayHaveRun := m.Health.Match > 0 || hasOldVersion
	return c.hasPublished(m) || (isInitialVoter && mayHaveRun && c.skipsOldEntries())
}

func (c Cluster) participates(m Member) bool {
	if c.ProgressUnknown == "" {
		return m.Health.Following
	}
	return m.Health.QuorumConfirmed
}

// waitQuorumAtRisk returns the wait for a change that would violate the quorum rule. Its hint is built from format and
// args, as by advise.
func (c Cluster) waitQuorumAtRisk(change, format string, args ...any) *Plan {
	hint := advice.Of(format, args...)
	risk := fmt.Sprintf("with %d of %d voters healthy, %s would put the quorum", c.healthyCount(), c.voterCount(), change)
	var caveat string
	if c.ProgressUnknown != "" {
		caveat = " (the leader's replication progress is unknown, so only members that answered with a quorum count as healthy: " + c.ProgressUnknown + ")"
		if c.mayBeForged() {
			caveat += "; one of them is not counted, because without TLS another host could answer at the address of a dead member"
		}
		hint = advice.Of("let this host %s, or %s", reachLeaderHint, hint)
	}
	return wait(QuorumAtRisk, fmt.Sprintf("%s of cluster %s at risk%s", risk, c.ID, caveat), hint).summarized(risk + " at risk" + caveat)
}

// safeToAdd reports whether one more voter leaves the quorum safe.
func (c Cluster) safeToAdd() bool { return keepsQuorum(c.healthyCount(), c.voterCount()+1) }

// safeToRemove reports whether the removal of m leaves the quorum safe.
func (c Cluster) safeToRemove(m Member) bool {
	if m.Learner {
		return true
	}
	return keepsQuorum(c.healthyCountWithout(m), c.voterCount()-1)
}

// healthyCountWithout counts the healthy voters that can still reach each other once the voter m has stopped or is
// removed. Every step that stops or removes a voter is based on this number.
func (c Cluster) healthyCountWithout(m Member) int {
	healthy := c.healthyCount()
	if c.isHealthy(m) {
		healthy--
	}
	return healthy - c.network().countOutOfReach(c.healthyVoters(m.ID))
}

// A member that replicates the leader's log can reach the leader, but not necessarily the other members. Two
// members can exchange raft messages if at least one of them can connect to the other. Call a member "closed" if a
// firewall blocks its peer port. It still works with every open member, over connections that it makes itself, but
// two closed members are partitioned from each other. If their leader stops, they cannot elect another.
//
// The evidence is Member.Connections, which each etcd reports about itself. This host usually cannot read that report
// from a closed member, so it infers the member's connections from the reports of the others. Only positive evidence
// counts: without it, two healthy members are assumed to reach each other, and the operator gets a warning.

// network says which members of a cluster reach each other, and what that means for the quorum.
type network struct{ c Cluster }

func (c Cluster) network() network { return network{c} }

// lacksConnectionTo reports whether the etcd of m says that it has no connection to other.
func (m Member) lacksConnectionTo(other Member) bool {
	return m.Connections != nil && !m.Connections[other.ID]
}

// isDisconnectedFromAll reports whether at least one other healthy member has reported its connections, and none of
// those that have is connected to m.
func (n network) isDisconnectedFromAll(m Member) bool {
	reporting := filter.Keep(n.c.Members, func(by Member) bool {
		return by.ID != m.ID && by.Connections != nil && n.c.isHealthy(by)
	})
	return len(reporting) > 0 && !slices.ContainsFunc(reporting, func(by Member) bool { return !by.lacksConnectionTo(m) })
}

// isClosed reports whether a running member accepts no new connection at its peer port.
func (n network) isClosed(m Member) bool {
	return m.Health.PeerPortClosed || n.isDisconnectedFromAll(m)
}

// cannotConnect reports whether the etcd of one member cannot connect to another.
func (n network) cannotConnect(from, to Member) bool {
	if from.Connections != nil {
		return from.lacksConnectionTo(to)
	}
	return n.isClosed(to)
}

// arePartitioned reports whether there is evidence that two healthy members cannot reach each other. An established
// connection survives when a port is closed. So if this host merely cannot open new connections to both members, while
// every etcd that reports its connections is still connected to both, the two are assumed to be connected to each other
// as well.
func (n network) arePartitioned(a, b Member) bool {
	if a.ID == b.ID || a.ID == n.c.Leader || b.ID == n.c.Leader { // a healthy member reaches the leader
		return false
	}
	reportedByEtcd := a.lacksConnectionTo(b) || b.lacksConnectionTo(a) || n.isDisconnectedFromAll(a) || n.isDisconnectedFromAll(b)
	return reportedByEtcd && n.cannotConnect(a, b) && n.cannotConnect(b, a)
}

// healthyVoters returns the voters that count for the quorum, except the member with the excluded ID.
func (c Cluster) healthyVoters(excluded ID) []Member {
	return slices.DeleteFunc(c.onlyVoters(), func(m Member) bool { return m.ID == excluded || !c.isHealthy(m) })
}

// votesFor counts the voters that a candidate reaches, including itself.
func (n network) votesFor(candidate Member, voters []Member) int {
	return count(voters, func(m Member) bool { return !n.arePartitioned(candidate, m) })
}

// countOutOfReach counts the voters that even the best connected voter cannot reach. Raft only needs one voter that
// reaches a quorum.
func (n network) countOutOfReach(voters []Member) int {
	most := 0
	for _, m := range voters {
		most = max(most, n.votesFor(m, voters))
	}
	return len(voters) - most
}

// maxVotersSearched bounds the search in survives, whose cost is exponential. A member list may be forged.
const maxVotersSearched = 11

// tolerance returns how many healthy voters can fail, in the worst case, while the others can still form a quorum
// with each other. It is negative if they cannot form one now.
func (n network) tolerance() int {
	healthy := n.c.healthyVoters(0)
	failures := len(healthy) - quorum(n.c.voterCount())
	if len(healthy) > maxVotersSearched || n.partitions(healthy) == nil {
		return failures
	}
	for failures > 0 && !n.survives(nil, healthy, failures) {
		failures--
	}
	return failures
}

// survives reports whether a quorum remains after the given number of failures, no matter which of the voters in
// mayFail are the ones that fail. The voters in the list staying never fail.
func (n network) survives(staying, mayFail []Member, failures int) bool {
	if failures == 0 || len(mayFail) == 0 {
		left := slices.Concat(staying, mayFail)
		return len(left)-n.countOutOfReach(left) >= quorum(n.c.voterCount())
	}
	return n.survives(staying, mayFail[1:], failures-1) && n.survives(slices.Concat(staying, mayFail[:1]), mayFail[1:], failures)
}

// Partition is a pair of healthy voters that cannot reach each other.
type Partition [2]Member

func (p Partition) String() string {
	return fmt.Sprintf("%s and %s cannot reach each other", p[0].shortName(), p[1].shortName())
}

func (n network) partitions(voters []Member) (all []Partition) {
	for i, a := range voters {
		for _, b := range voters[i+1:] {
			if n.arePartitioned(a, b) {
				all = append(all, Partition{a, b})
			}
		}
	}
	return all
}

// Partitions returns the pairs of healthy voters that cannot reach each other.
func (s Status) Partitions() []Partition {
	if !s.Quorum {
		return nil
	}
	return s.Cluster.network().partitions(s.Cluster.healthyVoters(0))
}

// Closed returns the members whose peer port is closed: they take part in the cluster, but accept no new connection at
// that port.
func (s Status) Closed() []Member {
	if !s.Quorum {
		return nil
	}
	return s.Cluster.network().closedMembers()
}

// closedMembers returns the running members whose peer port is closed. That includes a closed leader, although its
// health cannot be read: a quorum has answered, so the leader must be running.
func (n network) closedMembers() []Member {
	return filter.Keep(n.c.Members, func(m Member) bool {
		isClosedLeader := m.ID == n.c.Leader && n.hasClosedLeader()
		runs := n.c.isHealthy(m) || isClosedLeader
		return runs && n.isClosed(m)
	})
}

// OpenPortsHint says what to do about closed members and partitions. Its command does not reload firewalld, because
// a reload drops all other runtime rules, which may include the one that allows SSH.
const OpenPortsHint = openPortsText + openPortsCommand

const (
	openPortsText    = "let all members connect to each other's peer and client ports; with firewalld, run on each host: "
	openPortsCommand = "firewall-cmd --add-port=2379/tcp --add-port=2380/tcp && " +
		"firewall-cmd --permanent --add-port=2379/tcp --add-port=2380/tcp"
)

// OpenPorts is OpenPortsHint with its command.
func OpenPorts() advice.Advice {
	return advice.Of(openPortsText + "`" + openPortsCommand + "`").On(advice.EachHost).If(advice.AsStated)
}

// PeerWarnings describes the closed members and the partitions, one per line.
func (s Status) PeerWarnings() []string {
	if !s.Quorum {
		return nil
	}
	return s.Cluster.network().peerWarnings(0)
}

// peerWarnings is like PeerWarnings, but omits the partitions of the member with the excluded ID.
func (n network) peerWarnings(excluded ID) (all []string) {
	if closed := n.closedMembers(); len(closed) > 0 {
		all = append(all, "new connections to the peer port of "+shortNames(closed)+" fail")
	}
	for _, p := range n.partitions(n.c.healthyVoters(excluded)) {
		all = append(all, p.String())
	}
	return all
}

func shortNames(members []Member) string {
	return strings.Join(mapped(members, Member.shortName), ", ")
}

// needsForQuorum reports whether the cluster needs m for its quorum only because of partitions: the other healthy voters
// would be numerous enough for a quorum of the given number of voters, but too few of them reach each other.
func (n network) needsForQuorum(m Member, voters int) bool {
	left := n.c.healthyCountWithout(m)
	return left < quorum(voters) && left+n.countOutOfReach(n.c.healthyVoters(m.ID)) >= quorum(voters)
}

// whyNeededForQuorum returns the explanation for a member for which needsForQuorum is true.
func (n network) whyNeededForQuorum(m Member) string {
	return "the other voters could not form a quorum with each other: " + strings.Join(n.peerWarnings(m.ID), "; ")
}

// warningWithout returns a warning to append to the message that permits stopping or removing m, or "".
func (n network) warningWithout(m Member) string {
	all := n.peerWarnings(m.ID)
	unseen := slices.DeleteFunc(n.c.healthyVoters(m.ID), func(other Member) bool {
		return other.Connections != nil || other.Health.Reached != ""
	})
	pairs := len(unseen) * (len(unseen) - 1) / 2
	if m.ID == n.c.Leader && len(n.partitions(unseen)) < pairs {
		all = append(all, shortNames(unseen)+" do not answer this host, so it is not known whether they reach each other")
	}
	if all == nil {
		return ""
	}
	return " (warning: " + strings.Join(all, "; ") + ")"
}

// hasClosedLeader reports whether the leader's progress is unknown because its ports are closed.
func (n network) hasClosedLeader() bool {
	leader, _ := n.c.member(n.c.Leader)
	return n.c.ProgressUnknown != "" && leader.ID != 0 && n.isDisconnectedFromAll(leader)
}

// stopHint says what to do if MayStop refuses.
func (s Status) stopHint() advice.Advice {
	isAboutPorts := s.Cluster.network().needsForQuorum(s.Own(), s.Voters) || s.Cluster.network().hasClosedLeader()
	if s.Quorum && isAboutPorts {
		return OpenPorts()
	}
	return advice.Text(statusHint)
}

// compareAsLeaders orders voters by how well they could lead the cluster once the member that is about to leave or stop
// is gone. A leader must reach a quorum. Its ports should also be open, because other hosts can learn only from the
// leader who is healthy. After that, the shorter election timeout wins, because operators raise it on a member that should
// never lead, such as a small one at a third site.
func (n network) compareAsLeaders(leaving ID, a, b Member) int {
	voters := n.c.healthyVoters(leaving)
	return cmp.Or(cmp.Compare(n.votesFor(a, voters), n.votesFor(b, voters)),
		filter.FalseFirst(n.isClosed(b), n.isClosed(a)), cmp.Compare(b.electionTimeout(), a.electionTimeout()))
}

// electionTimeout assumes etcd's default if the timeout is unknown.
func (m Member) electionTimeout() Duration {
	return cmp.Or(m.Details.ElectionTimeout, Duration(time.Second))
}

// Successor returns the healthy voter to which the leader should transfer the leadership, among the voters for which
// the function able returns true. It prefers the voter that reaches the most voters, and then one whose ports are open.
func (c Cluster) Successor(able func(Member) bool) (Member, bool) {
	some := filter.Keep(mayLead(c.healthyVoters(c.Leader)), able)
	if len(some) == 0 {
		return Member{}, false
	}
	return slices.MaxFunc(some, func(a, b Member) int { return c.network().compareAsLeaders(c.Leader, a, b) }), true
}

func (c Cluster) afterPromotion(learner Member) Cluster {
	return c.withMember(learner.ID, func(m *Member) { m.Learner = false })
}

// isWeakenedBy reports whether the cluster would survive fewer failures with the learner as a voter. That happens if the
// quorum grows, and the learner cannot reach the voters that would need its vote for that larger quorum.
func (n network) isWeakenedBy(learner Member) bool {
	return n.c.isHealthy(learner) && n.c.afterPromotion(learner).network().tolerance() < n.tolerance()
}
