package joiner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// DecideLeave returns the next plan of a host that leaves its cluster for good. It is a
// pure function, like Decide. The host's etcd exits when its member is removed.
func DecideLeave(p Policy, o Observation) Plan {
	return *explain(decideLeave(p, o), o.withWitnesses, o.explainMissingLock)
}

func decideLeave(p Policy, o Observation) *Plan {
	l, plan := leavingOf(p, o)
	if plan != nil {
		return plan
	}

	return first(
		l.checkNotLastVoter,
		l.checkPermission,
		l.checkQuorumSafe,
		func() *Plan { return l.c.awaitRestartLock(l.m) },
		func() *Plan { return l.c.ensureLock(l.p, Lock{Purpose: ToLeave}) },
		func() *Plan { return l.c.handOver(l.m) },
		func() *Plan { return l.snapshotFirst(l.m) },
		l.ownRemovalStep,
	)
}

// leaving holds the input of a host that removes its own member m.
type leaving struct {
	inCluster
	m Member
}

// leavingOf finds this host's member and its cluster, and gives the policy the identity of that member.
// If there is no member that certainly belongs to this host, it returns a plan instead.
func leavingOf(p Policy, o Observation) (leaving, *Plan) {
	c, found := o.targetCluster()
	if !found {
		return leaving{}, whyNot(p, o)
	}

	m, listed := o.Disk.ownMember(p, c)
	switch {
	case !listed && o.Disk.State == DiskData && !o.Disk.Trusts(c):
		return leaving{}, wait(ClusterNoQuorum, o.Disk.unconfirmedRemovalText(p, c),
			advice.Of("start the other members, or pass the CA of the cluster (%s)", flagCACert))
	case !listed:
		return leaving{}, finishLeave(p, c)
	}

	return leaving{inCluster{p.withIdentityOf(m), o, c}, m}, leaving{inCluster{p, o, c}, m}.checkLeaverIdentity()
}

func (l leaving) checkNotLastVoter() *Plan {
	if !l.m.Learner && l.c.voterCount() == 1 {
		return refuse(LeaveLast, fmt.Sprintf("member %s is the last voter of cluster %s", describe(l.m), l.c.ID),
			"to shut down the cluster, stop etcd and keep or archive its data directory").summarized("this host cannot leave, because it is the last voter")
	}
	return nil
}

func (l leaving) checkQuorumSafe() *Plan {
	switch {
	case !l.m.Learner && l.c.network().needsForQuorum(l.m, l.c.voterCount()-1):
		return wait(QuorumAtRisk, "this host must not leave: "+l.c.network().whyNeededForQuorum(l.m), OpenPorts())
	case !l.safeToLeave():
		s, _ := StatusOf(l.p, l.o)
		form := s.bareQuorumForm(l.p, "This host must not leave: the cluster would lose its quorum")
		return l.c.waitQuorumAtRisk("the removal of this host", "start the other members first").withForm(form)
	}
	return nil
}

// checkLeaverIdentity returns a refusal or a wait if the member may belong to another host, and nil otherwise.
func (l leaving) checkLeaverIdentity() *Plan {
	isAlive := l.m.Health.Reached != "" || l.c.participates(l.m)
	copied := CopiedData(l.p, l.o)
	switch {
	case copied != nil:
		return refuse(LeaveUnclear, copied.Text, advice.Of("to remove that member, "+
			"run `elastic-etcd leave` on its host; %s", copied.Advice()).On(advice.ThoseHosts))
	case !l.isSelf():
		return refuse(LeaveUnclear, fmt.Sprintf("member %s has the peer URLs %q, which do not match all settings of this host "+
			"(data directory %q, name %q, peer URLs %q)", describe(l.m), l.m.PeerURLs, l.p.DataDir, l.p.Name, l.p.PeerURLs),
			advice.Of("pass the data directory of this host's etcd (%s), and this host's %s and %s", flagDataDir, flagName, flagPeerURLs))
	case l.o.Disk.runsCopy(l.p, l.m):
		return refuse(LeaveUnclear, fmt.Sprintf("an etcd runs here on the data of member %s, but that member answers at %s: "+
			"one of the two hosts has a copy of the data, and the removal would stop etcd on both", describe(l.m), l.m.Health.Reached),
			advice.Of("if the copy is here, stop etcd, and run: `elastic-etcd repair`; "+
				"if this host is moving to a new address, restart etcd first: `systemctl restart %s`", l.p.unitName()))
	case l.mayRunCopy():
		return wait(LeaveUnclear, fmt.Sprintf("an etcd runs here on the data of member %s, which is alive, is listed at %q, "+
			"and does not answer this host: it may run there, and this host may have a copy of its data", describe(l.m), l.m.PeerURLs),
			"let this host reach that member: elastic-etcd status shows why it does not")
	case l.o.Disk.State == DiskData && !l.o.Disk.Running && isAlive:
		return refuse(LeaveUnclear, fmt.Sprintf("no etcd runs on the data directory %q, but its member %s %s: "+
			"this host has a copy of the data of another host", l.p.DataDir, describe(l.m), signOfLife(l.m)),
			advice.Of("to archive the copy, run: `elastic-etcd repair`; to remove the member, "+
				"run elastic-etcd leave on its host"))
	}

	return l.checkNotNamesake()
}

// handOver returns the step that transfers the leadership away from this host's member m, or nil.
func (c Cluster) handOver(m Member) *Plan {
	if next, found := c.nextLeader(m); c.Leader == m.ID && found && c.canTransferLeadership() {
		return c.leaderTransferStep(next)
	}
	return nil
}

func (c Cluster) leaderTransferStep(next Member) *Plan {
	plan := Plan{
		Step:    StepMoveLeader,
		Reason:  LeaveLeader,
		Cluster: c.ID,
		Member:  &next,
		Text:    fmt.Sprintf("this host is the leader of cluster %s: moving the leadership to member %s", c.ID, describe(next)),
	}
	return plan.summarized("moving the leadership to " + next.displayName())
}

func (l leaving) ownRemovalStep() *Plan {
	warning := l.c.network().warningWithout(l.m)
	plan := l.c.changeStep(l.p, StepRemove, LeaveMember, l.m,
		fmt.Sprintf("removing this host, member %s, from cluster %s%s", describe(l.m), l.c.ID, warning))
	return plan.summarized("removing " + l.m.displayName() + " (this host) from the cluster" + warning)
}

// SettleLeave is like Settle, but for a host that leaves. It also stores the name and the peer URLs of this host's
// member, because no observation shows them after the removal.
func (p Policy) SettleLeave(o Observation) Policy {
	p = p.Settle(o)
	if c, found := o.targetCluster(); found {
		if m, listed := o.Disk.ownMember(p, c); listed {
			return p.withIdentityOf(m)
		}
	}
	return p
}

// ownMember returns this host's member, identified by its data or else by its peer URLs.
func (d Disk) ownMember(p Policy, c Cluster) (Member, bool) {
	if d.State == DiskData {
		return c.member(d.MemberID)
	}
	return find(c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, p.PeerURLs) })
}

// isSelf reports whether a member certainly belongs to this host. The data identifies it, unless the data is a copy of
// a member on another host. Without data, the name and the peer URLs must both match, because many members use etcd's
// default URL.
func (l leaving) isSelf() bool {
	elsewhere := l.p.advertisesOther(l.m) && !l.o.Disk.Running
	if l.o.Disk.State == DiskData {
		return !elsewhere
	}
	nameFits := l.m.Name == l.p.Name || !l.m.Started()
	return l.p.Announces && nameFits
}

// runsCopy reports whether the etcd on this host runs on a copy: the member of its data answers at its listed
// address, which is on another host. A copy may have been started while no quorum answered.
func (d Disk) runsCopy(p Policy, m Member) bool {
	return d.Running && p.Announces && onHosts(m.Health.Reached, m.PeerURLs) && !onHosts(m.Health.Reached, p.PeerURLs)
}

// mayRunCopy is like runsCopy, but for a member that is alive and does not answer this host, so that it is unknown
// where it runs.
func (l leaving) mayRunCopy() bool {
	listedHere := slices.ContainsFunc(l.m.PeerURLs, func(u string) bool { return onHosts(u, l.p.PeerURLs) })
	return l.o.Disk.Running && l.p.Announces && !listedHere && l.m.Health.Reached == "" && verdictOn(l.p, l.c, l.m) == alive
}

// safeToLeave is safeToRemove for this host's own member. In addition, a voter must not leave a cluster of two if the
// answer of the other voter may be forged, because no real voter might remain. That holds whether or not this host's
// own member answers.
func (l leaving) safeToLeave() bool {
	leavesOneUnverified := !l.m.Learner && l.c.voterCount() == 2 && l.c.mayBeForged()
	return l.c.safeToRemove(l.m) && !leavesOneUnverified
}

func finishLeave(p Policy, c Cluster) *Plan {
	if plan := c.cleanUpAfterRemoval(p); plan != nil {
		return plan
	}
	return leaveDone(c.ID)
}

func leaveDone(cluster ID) *Plan {
	return finish(LeaveDone, fmt.Sprintf("this host is not a member of cluster %s", cluster)).
		summarized("This host is not a member of the cluster any more.")
}

// cleanUpAfterRemoval returns the cleanup step after the removals, or nil. The operator is shrinking the cluster, so no
// join record may remain that would let another host fill the slot.
func (c Cluster) cleanUpAfterRemoval(p Policy) *Plan {
	i := c.ownLock(p)
	switch {
	case i == nil:
		return nil
	case c.PendingJoin != nil:
		return c.joinRecordDeletion(c.PendingJoin)
	}
	return c.releaseStep(*i)
}

var firstWithLeaderTransfer = Version{3, 3}

// canTransferLeadership reports whether the cluster can transfer the leadership. It checks the versions of the
// servers if the cluster has not agreed on a version.
func (c Cluster) canTransferLeadership() bool {
	if c.hasAgreedVersion() {
		return c.API != "v2" && c.Version.atLeast(firstWithLeaderTransfer)
	}
	return c.everyServer(func(v Version) bool { return v.atLeast(firstWithLeaderTransfer) })
}

// nextLeader returns the healthy voter that should become the leader: the one that reaches the most voters and,
// among equals, the one with the most complete log.
func (c Cluster) nextLeader(leaver Member) (Member, bool) {
	able := mayLead(c.healthyVoters(leaver.ID))
	if len(able) == 0 {
		return Member{}, false
	}
	return slices.MaxFunc(able, func(a, b Member) int {
		return cmp.Or(c.network().compareAsLeaders(leaver.ID, a, b), cmp.Compare(a.Health.Match, b.Health.Match), cmp.Compare(b.ID, a.ID))
	}), true
}
