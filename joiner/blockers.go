package joiner

import (
	"fmt"
	"slices"
)

// firstBoundedJoinWait is the first version that, while joining, times out on a member that hangs. Older versions wait
// forever for that member to report its version (etcdserver/cluster_util.go, getVersion).
var firstBoundedJoinWait = Version{3, 6}

// hangs reports whether a member accepts connections or drops packets, and never
// answers. A member that refuses connections does not block others.
func (c Cluster) hangs(m Member) bool {
	h := m.Health
	return m.Started() && h.Reached == "" && !h.failsFast() && h.Unclear == "" && !(c.ProgressUnknown == "" && h.Following)
}

// failsFast reports whether a connection to the member fails immediately or reaches another member. A joining etcd
// does not wait for such a member.
func (h Health) failsFast() bool { return h.Refused || h.Other != "" }

// handleHangingMembers handles members that hang, before an add and before the start of an etcd that joins. If the
// strategy permits removals, the hanging members are removed once they are dead. Otherwise, if this host's etcd would
// wait forever for them, it is not started.
func (j joining) handleHangingMembers() *Plan {
	some := j.hangingMembers(0)
	switch {
	case len(some) == 0:
		return nil
	case j.p.mayRemoveMembers():
		return j.removeAll(some, HangingDead, "a joining etcd would wait for it")
	case j.o.EtcdVersion.Known() && !j.o.EtcdVersion.atLeast(firstBoundedJoinWait):
		return wait(MemberHangs, fmt.Sprintf("member %s hangs, and a joining etcd %s would wait for it forever", describe(some[0]), j.o.EtcdVersion),
			advise("restart or stop that member; %s=replace removes it once it is dead", flagJoinStrategy))
	}
	return nil
}

// hangingMembers returns the members that hang, except this host's own entry and the member with the excluded ID. A
// member that is listed at a loopback address counts as well, because a joining etcd would connect to itself.
func (j joining) hangingMembers(excluded ID) []Member {
	return slices.DeleteFunc(slices.Clone(j.c.Members), func(m Member) bool {
		delaysJoin := j.c.hangs(m) || j.hasUndialableAddress(m)
		return !delaysJoin || m.ID == excluded || sameURLs(m.PeerURLs, j.p.PeerURLs)
	})
}

// removeAll removes all these members, or none. The first removal waits until it is known for each of them whether it
// is dead.
func (j joining) removeAll(some []Member, r Reason, why string) *Plan {
	if m, ok := j.firstToRemove(some, undecided); ok {
		return j.watchIfJoinPossible(m, why)
	}
	if m, ok := j.firstToRemove(some, unknowable); ok {
		return waitForEvidence(j.c, m)
	}
	return j.removeIfDead(some, r)
}

// handleBlockingVoters handles an etcd with the defect adds-refused, which admits no member while a
// voter is down. All dead voters must be removed before the add.
func (j joining) handleBlockingVoters() *Plan {
	some := j.blockingVoters(0)
	switch {
	case len(some) == 0:
		return nil
	case j.p.mayRemoveMembers():
		return j.removeAll(some, BlockingDead, "etcd admits no new member while it is down")
	}
	d := addsRefused()
	by, _ := d.confirmedMember(j.c)
	return wait(AddBlocked, fmt.Sprintf("voter %s is down, and etcd %s of member %s admits no new member until it is back (%s, %s)", describe(some[0]), by.release(), describe(by), d.Name, d.Numbers()),
		advise("start that voter; or, if it is dead, let this host remove it: %s=prune", flagJoinStrategy))
}

// blockingVoters returns the voters that block an add because they are down, except the member with the excluded ID. It
// returns none if the leader's progress is unknown.
func (j joining) blockingVoters(excluded ID) []Member {
	if _, refused := addsRefused().confirmedMember(j.c); !refused || j.c.ProgressUnknown != "" {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(j.c.Members), func(m Member) bool {
		return m.Learner || m.ID == excluded || presumedAlive(verdictOn(j.p, j.c, m)) || sameURLs(m.PeerURLs, j.p.PeerURLs)
	})
}
