package joiner

import (
	"cmp"
	"fmt"
	"slices"
)

// DecideHold returns the next plan of a host that takes the restart lock, because its etcd is about to stop
// temporarily, for example for a reboot. It is a pure function, like Decide.
//
// The leased part of the lock (Intent) keeps all other hosts from stopping their etcd and from changing the
// membership, until this etcd is back or the lease expires. After that, the record of the lock still keeps them
// from stopping (restartlockrecord.go).
func DecideHold(p Policy, o Observation) Plan {
	if refusal := CopiedData(p, o); refusal != nil {
		return restartLockOfCopy(p, *refusal)
	}
	s, found := StatusOf(p, o)
	own, _ := s.Cluster.member(s.Self)
	switch {
	case !p.Releases && !s.Quorum && o.isStopped(p, own): // a reboot may bring it back
		return *mayStopNow(fmt.Sprintf("no etcd runs on the data directory %q", p.DataDir))
	case !found:
		return WhyNot(p, o)
	case o.checkClusterReadable(p) != nil:
		return *o.checkClusterReadable(p)
	case p.Releases:
		return *s.decideRelease(p)
	}
	return *s.Cluster.releaseBeforeWait(p, s.decideRestartLock(p, o.isStopped(p, own)))
}

// runsNoEtcd reports whether it is certain that no etcd runs on this host. If the data directory is empty, an etcd may
// be running on another directory, unless the data directory was taken from etcd's unit.
func (o Observation) runsNoEtcd(p Policy) bool {
	isRightDir := o.Disk.State != DiskFresh || p.DataDirOfUnit
	return !o.Disk.Running && o.Disk.Unread == "" && isRightDir
}

// isStopped reports whether this host's member is known not to be running. Only the data directory can show that. A
// missing answer cannot, because the others may reach a member that its own host does not, for example if the
// host's name resolves to another address locally.
func (o Observation) isStopped(p Policy, own Member) bool {
	return o.runsNoEtcd(p) && own.Health.Reached == ""
}

// settleLockOwner stores the name and the peer URLs of this host's member in the policy. The other hosts, and the
// next start on this host, recognize the lock by them.
func (p Policy) settleLockOwner(o Observation) Policy {
	s, _ := StatusOf(p, o)
	if m, listed := s.Cluster.member(s.Self); listed {
		return p.withIdentityOf(m)
	}
	return p
}

func (s Status) decideRestartLock(p Policy, stopped bool) *Plan {
	c := s.Cluster
	m, listed := c.member(s.Self)
	may, why := s.MayStop()
	staysTooSmall := s.Voters < 3 && !c.hasJoinInProgress(p)
	waitingIsUseless := staysTooSmall || !listed
	isAlreadyDown := stopped && !s.Takes(m)
	switch {
	case !may && s.Quorum && waitingIsUseless:
		return refuse(HoldRefused, "this host's etcd must not stop: "+why, "if an outage of the cluster is acceptable, stop etcd anyway")
	case !may && s.Quorum && c.mayBeForged() && !c.hasClosedLeader():
		return c.waitQuorumAtRisk("stopping this host's etcd", "start a member that is down")
	case !may:
		return wait(QuorumAtRisk, "this host's etcd must not stop: "+why, s.stopHint())
	case !listed || m.Learner || isAlreadyDown:
		return mayStopNow(why)
	case c.deniesLock():
		return c.explainDenialTo(p, "take the restart lock")
	case slices.ContainsFunc(c.onlyVoters(), func(other Member) bool { return other.ID != m.ID && !s.Takes(other) }):
		return wait(QuorumAtRisk, fmt.Sprintf("%d of %d voters are healthy: another host may be restarting", s.Healthy, s.Voters), statusHint)
	case c.NoIntent != "":
		return refuse(HoldRefused, "the cluster cannot store the restart lock: "+c.NoIntent, "stop one host at a time, each after elastic-etcd status --can-stop")
	}
	return cmp.Or(c.takeRestartLock(p, m), mayStopNow(why+"; no other host may stop until this etcd has started again"))
}

// hasJoinInProgress reports whether a join is in progress. Until it is complete, a cluster of three may have only two
// voters.
func (c Cluster) hasJoinInProgress(p Policy) bool {
	return c.isLockedByOther(p) || c.ActivePendingJoin() != nil
}

// IsBack reports whether this host's member takes part in the cluster again, or is not required to. If it does not, the
// returned plan explains why.
func IsBack(p Policy, o Observation) (back bool, why Plan) {
	s, _ := StatusOf(p, o)
	m, listed := s.Cluster.member(s.Self)
	switch {
	case !s.Quorum && o.Disk.Unmounted != nil:
		return false, *o.Disk.Unmounted.refusal()
	case !s.Quorum && o.Disk.State == DiskFresh && o.runsNoEtcd(p): // its etcd has never run
		return true, Plan{}
	case s.Cluster.ID == 0:
		return false, WhyNot(p, o)
	case !s.Quorum:
		return false, *cmp.Or(o.explainHiddenMembers(p), wait(QuorumAtRisk, "the cluster has no quorum", statusHint))
	case listed && !m.Learner && !s.Takes(m):
		return false, *wait(QuorumAtRisk, fmt.Sprintf("this host's member %s has not caught up with the leader's log yet", describe(m)), statusHint)
	}
	return true, Plan{}
}

const statusHint = "elastic-etcd status shows which members are missing"

func mayStopNow(why string) *Plan {
	return &Plan{Step: StepDone, Reason: HoldDone, Exit: ExitDone, Text: "this host's etcd may stop now: " + why}
}
