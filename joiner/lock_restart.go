package joiner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// DecideHold returns the next plan of a host that takes the restart lock, because its etcd is about to stop
// temporarily, for example for a reboot. It is a pure function, like Decide.
//
// The leased part of the lock (Lock) keeps all other hosts from stopping their etcd and from changing the
// membership, until this etcd is back or the lease expires. After that, the record of the lock still keeps them
// from stopping (see RestartLockKey), because a reboot can take any length of time. The lock of a member that is down or
// removed is ignored, because that member already counts against the quorum.
func DecideHold(p Policy, o Observation) Plan {
	if refusal := CopiedData(p, o); refusal != nil {
		return restartLockOfCopy(p, *refusal)
	}

	s, found := StatusOf(p, o)
	own := s.Own()
	p = p.withOwnLocks(o, s.Cluster)
	switch {
	case !p.Releases && !s.Quorum && o.Disk.isStopped(p, own): // a reboot may bring it back
		return *mayStopNow(fmt.Sprintf("no etcd runs on the data directory %q", p.DataDir))
	case !found:
		return WhyNot(p, o)
	case o.checkClusterReadable(p) != nil:
		return *o.checkClusterReadable(p)
	case p.Releases:
		return *s.decideRelease(p)
	}

	return *s.Cluster.releaseBeforeWait(p, s.decideRestartLock(p, o.Disk.isStopped(p, own)))
}

// runsNoEtcd reports whether it is certain that no etcd runs on this host. If the data directory is empty, an etcd may
// be running on another directory, unless the data directory was taken from etcd's unit.
func (d Disk) runsNoEtcd(p Policy) bool {
	isRightDir := d.State != DiskFresh || p.DataDirOfUnit
	return !d.Running && d.Unread == "" && isRightDir
}

// isStopped reports whether this host's member is known not to be running. Only the data directory can show that. A
// missing answer cannot, because the others may reach a member that its own host does not, for example if the
// host's name resolves to another address locally.
func (d Disk) isStopped(p Policy, own Member) bool {
	return d.runsNoEtcd(p) && own.Health.Reached == ""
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
	isAlreadyDown := stopped && !s.IsHealthy(m)
	isAnotherDown := slices.ContainsFunc(c.onlyVoters(), func(other Member) bool { return other.ID != m.ID && !s.IsHealthy(other) })
	switch {
	case !may && s.Quorum && waitingIsUseless:
		return refuse(HoldRefused, "this host's etcd must not stop: "+why, "if an outage of the cluster is acceptable, stop etcd anyway")
	case !may && s.Quorum && c.mayBeForged() && !c.network().hasClosedLeader():
		// A member seems to answer, but nothing proves that it is not another host at the address of a dead one.
		return c.waitQuorumAtRisk("stopping this host's etcd", "start a member that is down")
	case !may:
		form := s.bareQuorumForm(p, "This host's etcd must not stop: the cluster would lose its quorum")
		return wait(QuorumAtRisk, "this host's etcd must not stop: "+why, s.stopHint()).withForm(form)
	case !listed || m.Learner || isAlreadyDown:
		// This stop takes no healthy voter away, so it needs no lock.
		return mayStopNow(why)
	case c.deniesLock():
		return c.explainDenialTo(p, "take the restart lock")
	case isAnotherDown && !m.IsOutvoted: // wrong values are worse than a bare quorum, and the other one may be waiting for this stop
		return wait(QuorumAtRisk, fmt.Sprintf("%d of %d voters are healthy: another host may be restarting", s.Healthy, s.Voters), statusHint)
	case c.NoLock != "":
		return refuse(HoldRefused, "the cluster cannot store the restart lock: "+c.NoLock, "stop one host at a time, each after elastic-etcd status --can-stop")
	}

	held := mayStopNow(why + "; no other host may stop until this etcd has started again").
		summarized("This host's etcd may stop now.").
		followedBy(advice.Of("No other host may stop until it has started again. To cancel that, run: " +
			"`elastic-etcd hold --release`"))
	return cmp.Or(c.takeRestartLock(p, m), held)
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
	case !s.Quorum && o.Disk.State == DiskFresh && o.Disk.runsNoEtcd(p): // its etcd has never run
		return true, Plan{}
	case s.Cluster.ID == 0:
		return false, WhyNot(p, o)
	case !s.Quorum:
		return false, *cmp.Or(o.explainHiddenMembers(p), wait(QuorumAtRisk, "the cluster has no quorum", statusHint))
	case listed && !m.Learner && !s.IsHealthy(m):
		return false, *wait(QuorumAtRisk, fmt.Sprintf("this host's member %s has not caught up with the leader's log yet", describe(m)), statusHint)
	}

	return true, Plan{}
}

const statusHint = "elastic-etcd status shows which members are missing"

func mayStopNow(why string) *Plan {
	return finish(HoldDone, "this host's etcd may stop now: "+why)
}

// The leased part of the restart lock (Lock) expires, but an etcd that was allowed to stop may do so at any later
// time. The restart lock is therefore also recorded under a second key, which has no lease. The record keeps other
// hosts from stopping and from leaving. It does not keep them from joining, because a forgotten lock must not
// prevent the replacement of a dead member.

// RestartLockKey is the key of the record of the restart lock.
const RestartLockKey = "_elastic-etcd/hold"

// Holder returns the member that holds the restart lock and whose etcd has not stopped yet. Once that etcd is down, the
// quorum rule keeps other hosts from stopping, as with any member that is down, so the lock no longer matters.
func (c Cluster) Holder() (Member, bool) {
	if c.RestartLock == nil || c.RestartLock.Restarted {
		return Member{}, false
	}
	m, listed := c.member(c.RestartLock.Member)
	isRunning := m.Health.Reached != "" || c.participates(m)
	return m, listed && isRunning
}

// restartedAfter reports whether the etcd for which the lock i was taken has started again. Its host releases the
// lock at that start, but only if the cluster answers in time.
func (c Cluster) restartedAfter(i *Lock) bool {
	return c.RestartLock != nil && c.RestartLock.Restarted && sameURLs(c.RestartLock.PeerURLs, i.PeerURLs) && c.RestartLock.Process == i.Process
}

// awaitRestartLock waits while another member holds the restart lock, because its etcd may stop at any time.
func (c Cluster) awaitRestartLock(self Member) *Plan {
	m, held := c.Holder()
	if !held || m.ID == self.ID || self.Learner {
		return nil
	}
	return wait(JoinInFlight, fmt.Sprintf("host %q at %q holds the restart lock, and its etcd has not stopped yet: this host waits", m.Name, m.PeerURLs),
		advice.Of("restart the etcd of that host; if the restart is no longer planned, run there: "+
			"`elastic-etcd hold --release`").On(advice.ThoseHosts)).
		summarized("waiting for " + m.displayName() + ", which is about to restart its etcd").
		withForm(c.RestartLock.restartLockForm(m))
}

// restartLockForm begins with the wait, because only a person knows whether the holder is about to stop.
func (i Lock) restartLockForm(holder Member) *advice.Form {
	host := holder.hostName()
	cause := "Somebody has run elastic-etcd hold there, and its etcd has not restarted since."
	switch {
	case i.PID != 0:
		cause = "A restart has begun there, and has not finished."
	case i.FleetLock:
		cause = "That host has announced a reboot, and its etcd has not restarted since."
	}

	return &advice.Form{
		Verdict: host + " holds the restart lock, so this host has to wait",
		Effect:  "The wait does not affect clients.",
		Cause:   cause,
		Steps: []advice.Advice{
			advice.Of("if %s is about to restart or reboot, wait until it is back.", host),
			advice.Of("if that is no longer planned, release the lock on %s: `elastic-etcd hold --release`", host).
				On(advice.ThoseHosts),
			advice.Rerun("run this command again"),
		},
	}
}

// takeRestartLock returns the step that takes the restart lock, with its full TTL and its record, or a wait. It
// returns nil if this host already has both.
func (c Cluster) takeRestartLock(p Policy, self Member) *Plan {
	held := c.awaitRestartLock(self)
	// The record outlasts the lease, so if both exist, the record describes better what this host is waiting for.
	isRecordedStop := held != nil && c.Lock != nil && c.Lock.Purpose == ToStop
	if c.isLockedByOther(p) && !isRecordedStop {
		return c.waitForLock()
	}

	if held != nil {
		return held
	}

	want := Lock{Name: p.ownerName(), PeerURLs: p.ownerURLs(), Purpose: ToStop, Member: self.ID, FleetLock: p.FleetLock, PID: p.restartPID()}
	if c.Lock != nil {
		want.Revision = c.Lock.Revision
	}

	if c.RestartLock != nil {
		want.RestartLockRevision = c.RestartLock.Revision
	}

	if recorded := c.RestartLock != nil && c.RestartLock.Member == self.ID && !c.RestartLock.Restarted; !recorded {
		return c.lockStep(LockClaim, want, fmt.Sprintf("taking the restart lock in cluster %s: %s", c.ID, ToStop.description()))
	}

	want.FleetLock = want.FleetLock && c.RestartLock.FleetLock // otherwise a FleetLock client could release an operator's lock
	if c.RestartLock.PID == 0 {                                // the lock of an operator outlasts a restart that is interrupted or killed
		want.PID = 0
	}

	sameOwner := want.FleetLock == c.RestartLock.FleetLock && want.PID == c.RestartLock.PID
	// This host has taken the lock before. It is renewed if its lease has expired or aged, or if its owner changes.
	if i := c.ownLock(p); i != nil && i.Purpose == ToStop && i.Left > Duration(LockTime-ChangeTime) && sameOwner {
		return nil
	}

	return c.renewalStep(want)
}

// heldForAnotherProcess reports whether this run is a restart, and another process has taken the restart lock.
func (c Cluster) heldForAnotherProcess(p Policy) bool {
	pid := p.restartPID()
	return pid != 0 && c.RestartLock != nil && c.RestartLock.PID != pid
}

// releaseRestartLock returns the step that releases this member's restart lock, including its record, or nil.
func (c Cluster) releaseRestartLock(p Policy, self ID) *Plan {
	belongsToOperator := p.FleetLock && c.RestartLock != nil && !c.RestartLock.FleetLock
	if c.RestartLock == nil || c.RestartLock.Member != self || c.NoLock != "" || belongsToOperator || c.heldForAnotherProcess(p) {
		return nil
	}

	record := *c.RestartLock
	record.Record = true
	return &Plan{
		Step:    StepRelease,
		Reason:  LockRelease,
		Cluster: c.ID,
		Lock:    &record,
		Text:    fmt.Sprintf("releasing the restart lock of this host in cluster %s: other hosts may stop again", c.ID),
	}
}

func (s Status) decideRelease(p Policy) *Plan {
	c := s.Cluster
	switch {
	case !s.Quorum:
		return wait(QuorumAtRisk, "the restart lock of this host cannot be released: the cluster has no quorum", statusHint)
	case c.deniesLock():
		return c.explainDenialTo(p, "release its restart lock")
	case c.NoLock != "":
		return refuse(HoldRefused, "the restart lock of this host cannot be released: "+c.NoLock, "remove the cause, then run this again")
	case c.Lock != nil && c.Lock.Unclear != "":
		// The locks could not be read, so it is unknown whether this host has one.
		return c.waitForLock()
	case !slices.Contains(c.ids(), s.Self):
		return refuse(HoldRefused, fmt.Sprintf("no member of cluster %s is known to belong to this host", c.ID),
			"run this on the host that holds the restart lock: elastic-etcd status shows which one")
	}

	if plan := c.releaseRestartLock(p, s.Self); plan != nil {
		return plan
	}

	if i := c.ownLock(p); i != nil && i.Purpose == ToStop && !p.FleetLock { // a lock without a record
		return c.releaseStep(*i)
	}

	return finish(HoldDone, "this host does not hold the restart lock: take the lock again before you stop its etcd").
		summarized("This host does not keep the others from stopping.").followedBy(advice.Of(
		"Before you stop its etcd, run: `elastic-etcd hold`"))
}
