package joiner

import (
	"cmp"
	"fmt"
	"slices"
)

// DecideLeave returns the next plan of a host that leaves its cluster for good. It is a
// pure function, like Decide. The host's etcd exits when its member is removed.
func DecideLeave(p Policy, o Observation) Plan {
	return o.explainMissingLock(o.withWitnesses(*decideLeave(p, o)))
}

func decideLeave(p Policy, o Observation) *Plan {
	j, m, plan := o.leavingMember(p)
	if plan != nil {
		return plan
	}
	p, c := j.p, j.c
	switch {
	case !m.Learner && c.voterCount() == 1:
		return refuse(LeaveLast, fmt.Sprintf("member %s is the last voter of cluster %s", describe(m), c.ID),
			"to shut down the cluster, stop etcd and keep or archive its data directory")
	case c.Denied != nil:
		return j.checkPermission()
	case !m.Learner && c.needsForQuorum(m, c.voterCount()-1):
		return wait(QuorumAtRisk, "this host must not leave: "+c.whyNeededForQuorum(m), OpenPortsHint)
	case !c.safeToLeave(m):
		return c.waitQuorumAtRisk("the removal of this host", "start the other members first")
	}
	if plan := cmp.Or(c.awaitRestartLock(m), c.ensureLock(p, Intent{Purpose: ToLeave})); plan != nil {
		return plan
	}
	return cmp.Or(c.handOver(m), j.snapshotFirst(m), c.ownRemovalStep(p, m))
}

// leavingMember returns this host's member with its cluster, and the policy with the identity of that member.
// If there is no member that certainly belongs to this host, it returns a plan instead.
func (o Observation) leavingMember(p Policy) (joining, Member, *Plan) {
	c, found := o.targetCluster()
	if !found {
		return joining{}, Member{}, whyNot(p, o)
	}
	m, listed := o.ownMember(p, c)
	switch {
	case !listed && o.Disk.State == DiskData && !o.Disk.Trusts(c):
		return joining{}, m, wait(ClusterNoQuorum, fmt.Sprintf("cluster %s does not list member %s, according to %s, but fewer than two members listed in the data directory %q confirm this", c.ID, o.Disk.MemberID, c.Word, p.DataDir), advise("start the other members, or pass the CA of the cluster (%s)", flagCACert))
	case !listed:
		return joining{}, m, finishLeave(p, c)
	}
	return joining{p.withIdentityOf(m), o, c}, m, o.checkLeaverIdentity(p, c, m)
}

// checkLeaverIdentity returns a refusal or a wait if the member m may belong to another host, and nil otherwise.
func (o Observation) checkLeaverIdentity(given Policy, c Cluster, m Member) *Plan {
	isAlive := m.Health.Reached != "" || c.participates(m)
	p, copied := given.withIdentityOf(m), CopiedData(given, o)
	switch {
	case copied != nil:
		return refuse(LeaveUnclear, copied.Text, advise("to remove that member, run elastic-etcd leave on its host; %s", copied.advice()))
	case !o.isSelf(given, m):
		return refuse(LeaveUnclear, fmt.Sprintf("member %s has the peer URLs %q, which do not match all settings of this host (data directory %q, name %q, peer URLs %q)", describe(m), m.PeerURLs, p.DataDir, p.Name, p.PeerURLs),
			advise("pass the data directory of this host's etcd (%s), and this host's %s and %s", flagDataDir, flagName, flagPeerURLs))
	case o.runsCopy(given, m):
		return refuse(LeaveUnclear, fmt.Sprintf("an etcd runs here on the data of member %s, but that member answers at %s: one of the two hosts has a copy of the data, and the removal would stop etcd on both", describe(m), m.Health.Reached),
			"if the copy is here, stop etcd, and run: elastic-etcd repair; if this host is moving to a new address, restart etcd first: systemctl restart "+p.unitName())
	case o.mayRunCopy(given, c, m):
		return wait(LeaveUnclear, fmt.Sprintf("an etcd runs here on the data of member %s, which is alive, is listed at %q, and does not answer this host: it may run there, and this host may have a copy of its data", describe(m), m.PeerURLs),
			"let this host reach that member: elastic-etcd status shows why it does not")
	case o.Disk.State == DiskData && !o.Disk.Running && isAlive:
		return refuse(LeaveUnclear, fmt.Sprintf("no etcd runs on the data directory %q, but its member %s %s: this host has a copy of the data of another host", p.DataDir, describe(m), signOfLife(m)),
			"to archive the copy, run: elastic-etcd repair; to remove the member, run elastic-etcd leave on its host")
	}
	return nil
}

// handOver returns the step that transfers the leadership away from this host's member m, or nil.
func (c Cluster) handOver(m Member) *Plan {
	if next, found := c.nextLeader(m); c.Leader == m.ID && found && c.canTransferLeadership() {
		return c.leaderTransferStep(next)
	}
	return nil
}

func (c Cluster) leaderTransferStep(next Member) *Plan {
	return &Plan{Step: StepMoveLeader, Reason: LeaveLeader, Cluster: c.ID, Member: &next,
		Text: fmt.Sprintf("this host is the leader of cluster %s: moving the leadership to member %s", c.ID, describe(next))}
}

func (c Cluster) ownRemovalStep(p Policy, m Member) *Plan {
	return &Plan{Step: StepRemove, Reason: LeaveMember, Cluster: c.ID, Seen: c.ids(), Intent: c.ownLock(p), Member: &m,
		Text: fmt.Sprintf("removing this host, member %s, from cluster %s%s", describe(m), c.ID, c.warningWithout(m))}
}

// SettleLeave is like Settle, but for a host that leaves. It also stores the name and the peer URLs of this host's
// member, because no observation shows them after the removal.
func (p Policy) SettleLeave(o Observation) Policy {
	p = p.Settle(o)
	if c, found := o.targetCluster(); found {
		if m, listed := o.ownMember(p, c); listed {
			return p.withIdentityOf(m)
		}
	}
	return p
}

// ownMember returns this host's member, identified by its data or else by its peer URLs.
func (o Observation) ownMember(p Policy, c Cluster) (Member, bool) {
	if o.Disk.State == DiskData {
		return c.member(o.Disk.MemberID)
	}
	return find(c.Members, func(m Member) bool { return sameURLs(m.PeerURLs, p.PeerURLs) })
}

// isSelf reports whether a member certainly belongs to this host. The data identifies it, unless the data is a copy of
// a member on another host. Without data, the name and the peer URLs must both match, because many members use etcd's
// default URL.
func (o Observation) isSelf(p Policy, m Member) bool {
	elsewhere := p.advertisesOther(m) && !o.Disk.Running
	if o.Disk.State == DiskData {
		return !elsewhere
	}
	nameFits := m.Name == p.Name || !m.Started()
	return p.Announces && nameFits
}

// runsCopy reports whether the etcd on this host runs on a copy: the member of its data answers at its listed
// address, which is on another host. A copy may have been started while no quorum answered.
func (o Observation) runsCopy(p Policy, m Member) bool {
	return o.Disk.Running && p.Announces && onHosts(m.Health.Reached, m.PeerURLs) && !onHosts(m.Health.Reached, p.PeerURLs)
}

// mayRunCopy is like runsCopy, but for a member that is alive and does not answer this host, so that it is unknown
// where it runs.
func (o Observation) mayRunCopy(p Policy, c Cluster, m Member) bool {
	listedHere := slices.ContainsFunc(m.PeerURLs, func(u string) bool { return onHosts(u, p.PeerURLs) })
	return o.Disk.Running && p.Announces && !listedHere && m.Health.Reached == "" && verdictOn(p, c, m) == alive
}

// safeToLeave is safeToRemove for this host's own member. In addition, a voter must not leave a cluster of two if the
// answer of the other voter may be forged, because no real voter might remain. That holds whether or not this host's
// own member answers.
func (c Cluster) safeToLeave(own Member) bool {
	leavesOneUnverified := !own.Learner && c.voterCount() == 2 && c.mayBeForged()
	return c.safeToRemove(own) && !leavesOneUnverified
}

func finishLeave(p Policy, c Cluster) *Plan {
	if plan := c.cleanUpAfterRemoval(p); plan != nil {
		return plan
	}
	return finish(LeaveDone, fmt.Sprintf("this host is not a member of cluster %s; disable its etcd, or the next start joins again as a new member", c.ID))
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

// firstWithLeaderTransfer is the first version that can transfer the leadership.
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
	able := c.healthyVoters(leaver.ID)
	if len(able) == 0 {
		return Member{}, false
	}
	return slices.MaxFunc(able, func(a, b Member) int {
		return cmp.Or(c.compareAsLeaders(leaver.ID, a, b), cmp.Compare(a.Health.Match, b.Health.Match), cmp.Compare(b.ID, a.ID))
	}), true
}
