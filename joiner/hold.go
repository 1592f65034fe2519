package joiner

import (
	"cmp"
	"fmt"
	"slices"
)

// DecideHold returns the next plan of a host whose etcd stops for a while, as for a reboot.
// It is a pure function, like Decide. The intent keeps all other hosts from stopping and
// from changing the members until this etcd is back, or until the intent expires. After that,
// the record of the hold keeps them from stopping (holdrecord.go).
func DecideHold(p Policy, o Observation) Plan {
	if refusal := CopiedData(p, o); refusal != nil {
		return holdOfCopy(p, *refusal)
	}
	s, found := StatusOf(p, o)
	own, _ := s.Cluster.member(s.Self)
	switch {
	case !p.Releases && !s.Quorum && o.isStopped(p, own): // a reboot may bring it back
		return *mayStopNow(fmt.Sprintf("no etcd runs on the data directory %q", p.DataDir))
	case !found:
		return WhyNot(p, o)
	case o.shutOut(p) != nil:
		return *o.shutOut(p)
	case p.Releases:
		return *s.withoutHold(p)
	}
	return *s.Cluster.unlessHeld(p, s.hold(p, o.isStopped(p, own)))
}

// withoutEtcd reports whether no etcd runs on this host. If the data dir is empty, one may run on
// another, unless the unit of etcd names it.
func (o Observation) withoutEtcd(p Policy) bool {
	return !o.Disk.Running && o.Disk.Unread == "" && (o.Disk.State != DiskFresh || p.DataDirOfUnit)
}

// isStopped reports whether this host's member is known not to run. Only the data dir can show that.
// Silence cannot: the others may reach a member that its own host does not, as when the name of the
// host resolves to another address there.
func (o Observation) isStopped(p Policy, own Member) bool {
	return o.withoutEtcd(p) && own.Health.Reached == ""
}

// settleHold gives the policy the name and the peer URLs of this host's member, by which the
// other hosts and its next start know its intent.
func (p Policy) settleHold(o Observation) Policy {
	s, _ := StatusOf(p, o)
	if m, listed := s.Cluster.member(s.Self); listed {
		return p.as(m)
	}
	return p
}

func (s Status) hold(p Policy, stopped bool) *Plan {
	c := s.Cluster
	m, listed := c.member(s.Self)
	may, why := s.MayStop()
	switch {
	case !may && s.Quorum && (s.Voters < 3 && !c.grows(p) || !listed): // waiting does not help
		return refuse(HoldRefused, "this host's etcd must not stop: "+why, "if an outage of the cluster is acceptable, stop etcd anyway")
	case !may && s.Quorum && c.mayBeForged() && !c.hasClosedLeader():
		return c.atRisk("stopping this host's etcd", "start a member that is down")
	case !may:
		return wait(QuorumAtRisk, "this host's etcd must not stop: "+why, s.stopHint())
	case !listed || m.Learner || (stopped && !s.Takes(m)):
		return mayStopNow(why)
	case c.deniesIntent():
		return c.denial(p, "take the restart lock")
	case slices.ContainsFunc(c.onlyVoters(), func(other Member) bool { return other.ID != m.ID && !s.Takes(other) }):
		return wait(QuorumAtRisk, fmt.Sprintf("%d of %d voters are healthy: another host may be restarting", s.Healthy, s.Voters), statusHint)
	case c.NoIntent != "":
		return refuse(HoldRefused, "the cluster cannot store the restart lock: "+c.NoIntent, "stop one host at a time, each after elastic-etcd status --can-stop")
	}
	return cmp.Or(c.takeHold(p, m), mayStopNow(why+"; no other host may stop until this etcd has started again"))
}

// grows reports whether a join is not over. A cluster of three may have only two voters until then.
func (c Cluster) grows(p Policy) bool { return c.inFlight(p) || c.ActivePendingJoin() != nil }

// IsBack reports whether this host's member takes part in the cluster again, or needs not
// to. Otherwise the plan says why.
func IsBack(p Policy, o Observation) (back bool, why Plan) {
	s, _ := StatusOf(p, o)
	m, listed := s.Cluster.member(s.Self)
	switch {
	case !s.Quorum && o.Disk.Unmounted != nil:
		return false, *o.Disk.Unmounted.refusal()
	case !s.Quorum && o.Disk.State == DiskFresh && o.withoutEtcd(p): // its etcd has never run
		return true, Plan{}
	case s.Cluster.ID == 0:
		return false, WhyNot(p, o)
	case !s.Quorum:
		return false, *cmp.Or(o.hidden(p), wait(QuorumAtRisk, "the cluster has no quorum", statusHint))
	case listed && !m.Learner && !s.Takes(m):
		return false, *wait(QuorumAtRisk, fmt.Sprintf("this host's member %s has not caught up with the leader's log yet", describe(m)), statusHint)
	}
	return true, Plan{}
}

const statusHint = "elastic-etcd status shows which members are missing"

func mayStopNow(why string) *Plan {
	return &Plan{Step: StepDone, Reason: HoldDone, Exit: ExitDone, Text: "this host's etcd may stop now: " + why}
}
