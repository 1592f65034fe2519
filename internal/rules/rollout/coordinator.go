package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// downTolerance is how long a member may be down before the first permit is granted. It is long enough for a leader
// election.
const downTolerance = 5 * time.Second

// Coordinator is the state of the command that runs a rolling operation. Update adds the result of a poll to it, and
// Next decides what to do.
type Coordinator struct {
	Order Order
	// CheckOnly ends the operation as soon as every host has reported that it is ready. No host acts.
	CheckOnly bool
	// Timeout bounds each wait: for a quorum, for the restart lock, and for a host to answer or to stop its etcd.
	Timeout time.Duration
	// HasHostInfo lists the members whose hosts have published that they support rolling operations (see package
	// hostinfo). It affects only the wording of messages.
	HasHostInfo map[joiner.ID]bool

	status      joiner.Status
	members     map[joiner.ID]memberState // every member that was in the member list during this operation
	noQuorumFor time.Duration             // how long no quorum has answered
	lockedFor   time.Duration             // how long the restart lock has delayed the next permit
	hasSeenLock bool
	vacantFor   time.Duration // how long a removed member has had no successor
}

// memberState is a member with the last report of its host. Its durations advance only while a quorum answers.
type memberState struct {
	joiner.Member
	report               Report
	noReportFor, downFor time.Duration
	blockedFor           time.Duration // how long its host has waited to stop etcd while it had a permit
	permits              int           // how many permits it was granted
}

// Poll is the result of one poll of the cluster by the coordinator.
type Poll struct {
	Elapsed time.Duration // since the previous poll
	// Status must show no quorum if the reports could not be read. Unless a host is acting, the caller must observe the
	// status after the last change of the reports, so that no decision pairs new reports with an old status.
	Status  joiner.Status
	Reports map[joiner.ID]Report // from VerifyReports
	// OwnRecord is the record on the disk of the coordinating host. Without a quorum, it replaces that host's report.
	OwnRecord Record
}

// Update returns the coordinator's state after a poll.
func (c Coordinator) Update(s Poll) Coordinator {
	if !s.Status.Quorum || s.Status.Cluster.ID != c.Order.Cluster {
		c.noQuorumFor += s.Elapsed
		// In a cluster of one or two, a failed start on the coordinating host leaves no quorum to report it to.
		failedHere := s.OwnRecord.Serial == c.Order.Serial && s.OwnRecord.State == Failed
		if own, listed := c.members[c.status.Self]; listed && failedHere {
			own.report, c.members = Host{Member: own.ID, Record: s.OwnRecord}.RecordedReport(), c.cloneMembers()
			c.members[own.ID] = own
		}
		return c
	}

	if c.noQuorumFor > 0 {
		// The quorum has just returned. No host could report without it, so that time is not held against any of them.
		s.Elapsed = 0
	}

	c.lockedFor += s.Elapsed
	if c.checkLock() == nil {
		c.lockedFor = 0
	} else {
		c.hasSeenLock = true
	}

	c.noQuorumFor, c.status, c.members = 0, s.Status, c.cloneMembers()
	for _, m := range s.Status.Cluster.Members {
		state, known := c.members[m.ID]
		// A member that has only just joined gets the full time to answer.
		if known {
			state.noReportFor += s.Elapsed
			state.downFor += s.Elapsed
		}
		if state.report.IsBlocked() {
			state.blockedFor += s.Elapsed
		}
		state.Member = m
		if s.Status.IsHealthy(m) {
			state.downFor = 0
		}
		if r, hasReport := s.Reports[m.ID]; hasReport && r != state.report && !state.report.State.Finished() {
			state.report = r
			state.noReportFor = 0
		}
		c.members[m.ID] = state
	}

	if slices.ContainsFunc(c.removedMembers(), func(m joiner.Member) bool { return !c.hasSuccessor(m) }) {
		c.vacantFor += s.Elapsed
	}
	return c
}

// Grant returns the coordinator's state after it has granted a permit.
func (c Coordinator) Grant(permit Permit) Coordinator {
	c.Order.Permit, c.members = permit, c.cloneMembers()
	state := c.members[permit.Member]
	state.noReportFor = 0
	state.permits++
	c.members[permit.Member] = state
	return c
}

func (c Coordinator) cloneMembers() map[joiner.ID]memberState {
	members := map[joiner.ID]memberState{}
	maps.Copy(members, c.members)
	return members
}

// Report returns the last report of a member's host.
func (c Coordinator) Report(member joiner.ID) Report { return c.members[member].report }

// ActiveMember returns the member whose host has the permit and has not finished its step.
func (c Coordinator) ActiveMember() (joiner.Member, bool) {
	state, hasPermit := c.members[c.Order.Permit.Member]
	unfinished := state.report.State == Ready || state.report.State == Acting
	return state.Member, hasPermit && unfinished && !c.Skips(state.ID)
}

// Skips reports whether the operation goes on without a member's host, because that member is down. That is possible
// only for a task that does not need all members, and only if the host has not begun its step. A member that answers,
// but is not healthy, first gets the time of a leader election to catch up.
func (c Coordinator) Skips(member joiner.ID) bool {
	state := c.members[member]
	hasBegun := slices.Contains([]State{Acting, Done, Failed}, state.report.State)
	if c.Order.Task.NeedsAllMembers() || hasBegun {
		return false
	}
	return IsDown(c.status, state.Member) || state.downFor > downTolerance
}

// IsDown reports whether a member neither takes part in the cluster nor answers.
func IsDown(s joiner.Status, m joiner.Member) bool { return !s.IsHealthy(m) && m.Health.Reached == "" }

// Step is what the coordinator does next. The zero value means that it waits.
type Step struct {
	Permit Permit // the permit to grant, if it names a member
	Done   bool   // all hosts have finished or, with CheckOnly, are ready
	Stop   *Stop  // set if the operation ends early
	// WaitingFor says what the coordinator waits for, if that is worth logging.
	WaitingFor string
	// RestartLock is set while a host has the restart lock and no host is acting, even if the coordinator also waits for
	// something else.
	RestartLock *Stop
}

// Stop is the reason why an operation ends early, or cannot begin.
type Stop struct {
	Exit int
	Text string
	Hint advice.Advice
}

const thenRetry = "then run this command again"

func notNow(text string, hint advice.Advice) *Stop  { return &Stop{joiner.ExitNotNow, text, hint} }
func refused(text string, hint advice.Advice) *Stop { return &Stop{joiner.ExitNeedsHuman, text, hint} }

// Next decides what the coordinator does next. It grants a permit only while every member is healthy, every host has
// reported that it is ready or finished, no other host is acting, and no host has the restart lock. For the one
// exception, see Skips.
func (c Coordinator) Next() Step {
	if failed := c.membersInState(Failed); len(failed) > 0 {
		text := c.describeEach(failed, func(t memberState) string { return "has failed: " + t.report.Why })
		return Step{Stop: refused(text, advice.Of("fix that host and start its etcd, %s", thenRetry))}
	}

	if c.noQuorumFor > 0 || !c.status.Quorum {
		return c.withoutQuorum()
	}

	if m, open := c.ActiveMember(); open && !c.missedPermit() && hasMember(c.status.Cluster, m.ID) {
		return c.duringStep(c.members[m.ID])
	}

	if stop := cmp.Or(c.checkNoMemberRemoved(), CheckCluster(c.status, c.Order.Task.Outage)); stop != nil {
		return Step{Stop: stop}
	}

	if removed := c.removedMembers(); len(removed) > 0 && !c.hasSuccessor(removed[0]) {
		return Step{WaitingFor: Name(removed[0]) + ", whose member was removed, in case it joins again"}
	}

	step := c.betweenPermits()
	step.RestartLock = c.checkLock()
	return step
}

// maxPermits limits how often the same host is granted a permit, if it keeps missing or abandoning them.
const maxPermits = 5

func (c Coordinator) betweenPermits() Step {
	if step, waits := c.awaitMembers(); waits {
		return step
	}

	if step, waits := c.awaitReports(); waits {
		return step
	}

	ready := c.membersInState(Ready)
	lock := c.checkLock()
	switch {
	case c.CheckOnly || len(ready) == 0:
		return Step{Done: true}
	case lock != nil && c.lockedFor > c.Timeout:
		return Step{Stop: notNow(fmt.Sprintf("gave up after %s: %s", c.Timeout, lock.Text), advice.Of("%s; %s",
			lock.Hint, thenRetry))}
	case lock != nil:
		return Step{}
	case ready[0].permits >= maxPermits:
		return Step{Stop: notNow(fmt.Sprintf("%s was asked to proceed %d times and never did, "+
			"because it and this command did not hear from each other in time", Name(ready[0].Member), maxPermits),
			advice.Of("elastic-etcd doctor shows whether a disk or the network is slow; correct that, %s", thenRetry))}
	}

	return Step{Permit: Permit{ready[0].ID, ready[0].report.Nonce}}
}

func (c Coordinator) checkLock() *Stop { return CheckLock(c.status, c.Order.Task) }

func (c Coordinator) reportTimeout() time.Duration { return min(ReportTimeout, c.Timeout) }

func (c Coordinator) withoutQuorum() Step {
	if c.noQuorumFor <= downTolerance {
		return Step{}
	}
	if c.noQuorumFor <= c.Timeout {
		return Step{WaitingFor: "a quorum"}
	}
	text := fmt.Sprintf("cluster %s has had no quorum for %s", c.Order.Cluster, c.Timeout)
	if m, isActive := c.ActiveMember(); isActive {
		return Step{Stop: notNow(text+", which began when "+Name(m)+" was asked to proceed",
			advice.Of("journalctl -u elastic-etcd-maintain on that host shows why; start its etcd, %s", thenRetry))}
	}
	return Step{Stop: notNow(text, advice.Of("start the members that elastic-etcd status shows as down, %s",
		thenRetry))}
}

// missedPermit reports whether the host has chosen a new nonce, so that it cannot use its permit. All checks must be
// repeated before the next permit, because the cluster may have been recovered in the meantime.
func (c Coordinator) missedPermit() bool {
	r := c.Report(c.Order.Permit.Member)
	return r.State == Ready && r.Nonce != c.Order.Permit.Nonce
}

func (c Coordinator) duringStep(t memberState) Step {
	timeout := max(c.reportTimeout(), OrderTTL) // the host checks its next start before it reports
	switch {
	case t.report.IsBlocked() && t.blockedFor > c.Timeout:
		// The host has reported that it is waiting, for example for another member's defragmentation.
		return Step{Stop: notNow(fmt.Sprintf("%s could not stop its etcd within %s: %s", Name(t.Member), c.Timeout, t.report.Why),
			advice.Of("remove that cause or pass a longer --timeout, %s", thenRetry))}
	case t.noReportFor <= timeout && t.report.IsBlocked():
		return Step{WaitingFor: fmt.Sprintf("%s, which cannot stop its etcd yet: %s", Name(t.Member), t.report.Why)}
	case t.noReportFor <= timeout:
		return Step{}
	case t.report.State == Ready:
		return Step{Stop: notNow(fmt.Sprintf("%s was ready, but did not begin within %s of being asked to proceed", Name(t.Member), timeout),
			advice.Of("check that the host is up, and that elastic-etcd-maintain.timer runs there; %s", thenRetry))}
	}

	return Step{Stop: notNow(fmt.Sprintf("%s began its step, and then sent no report for %s: "+
		"it may have lost power or its network connection", Name(t.Member), timeout),
		advice.Of("bring that host and its etcd up, %s", thenRetry))}
}

// rejoinTime is how long a host that repairs itself may take from the removal of its member to the addition of the new one.
const rejoinTime = 20 * time.Second

// checkNoMemberRemoved stops the operation if a member was removed while it ran, unless that is the only one, and its host
// joins again at once. That also covers a recovery, which leaves a single member.
func (c Coordinator) checkNoMemberRemoved() *Stop {
	removed := c.removedMembers()
	if len(removed) == 0 {
		return nil
	}

	others := filter.Drop(c.status.Cluster.Members, func(m joiner.Member) bool { return slices.Equal(m.PeerURLs, removed[0].PeerURLs) })
	mayBeRepair := len(removed) == 1 && len(others) >= 2
	if mayBeRepair && (c.hasSuccessor(removed[0]) || c.vacantFor <= rejoinTime) {
		return nil
	}
	return notNow(Name(removed[0])+" left the cluster during this rolling operation",
		advice.Of("wait until the cluster has the members that it should have, %s", thenRetry))
}

func (c Coordinator) removedMembers() (removed []joiner.Member) {
	for _, id := range slices.Sorted(maps.Keys(c.members)) {
		if !hasMember(c.status.Cluster, id) {
			removed = append(removed, c.members[id].Member)
		}
	}
	return removed
}

func (c Coordinator) hasSuccessor(removed joiner.Member) bool {
	return slices.ContainsFunc(c.status.Cluster.Members, func(m joiner.Member) bool { return slices.Equal(m.PeerURLs, removed.PeerURLs) })
}

// CheckCluster returns the reason why a cluster with a quorum cannot run a rolling operation, or nil. acceptOutage is
// the operator's consent to a loss of the quorum.
func CheckCluster(s joiner.Status, acceptOutage bool) *Stop {
	switch alarms := s.Alarms(); {
	case slices.Contains(alarms, "NOSPACE"):
		return refused("the cluster has the alarm NOSPACE, so it cannot store the state of a rolling operation",
			advice.Of("run `elastic-etcd maintain --nospace`; or raise the quota: %s",
				advice.Line(clusterconf.RaiseCommand(s.Cluster.Members))))
	case len(alarms) > 0:
		return refused(fmt.Sprintf("the cluster has the alarm %s, so it cannot store the state of a rolling operation", alarms[0]),
			advice.Of("elastic-etcd status shows what to do"))
	case s.Voters < 3 && !acceptOutage:
		return refused(fmt.Sprintf("a cluster of %d has no quorum while a voter restarts", s.Voters),
			advice.Of("to accept that outage, pass --yes"))
	}
	return nil
}

// CheckMembers returns nil if all members are healthy. Otherwise it returns a Stop that names the unhealthy members.
func CheckMembers(s joiner.Status) *Stop {
	var all []string
	for _, m := range Sequence(s) {
		switch {
		case !m.Started() && !s.IsHealthy(m):
			all = append(all, Name(m)+" has never started its etcd")
		case !s.IsHealthy(m) && m.Health.Reached != "":
			all = append(all, "the etcd of "+Name(m)+" is not caught up with the leader")
		case !s.IsHealthy(m):
			all = append(all, "the etcd of "+Name(m)+" is down")
		}
	}

	if all == nil {
		return nil
	}

	return notNow(strings.Join(all, "; "), advice.Of("start it, or remove the member with elastic-etcd evict; %s",
		thenRetry))
}

func (c Coordinator) awaitMembers() (step Step, waits bool) {
	stop := CheckMembers(c.status)
	if stop == nil || !c.Order.Task.NeedsAllMembers() {
		return Step{}, false
	}
	// Before the first permit nothing has changed, so a member that is down ends the operation early. Later, it gets
	// longer to return, as it does if somebody else is restarting it.
	limit := max(c.reportTimeout(), downTolerance)
	if c.Order.Permit.Member == 0 && !c.hasSeenLock {
		limit = downTolerance
	}
	if slices.ContainsFunc(c.currentMembers(), func(t memberState) bool { return t.downFor > limit }) {
		return Step{Stop: stop}, true
	}
	return Step{}, true
}

// awaitReports waits for the reports of all hosts, even if one has already reported that it is unable, so that a
// single run names every host that needs fixing.
func (c Coordinator) awaitReports() (step Step, waits bool) {
	unable := c.membersInState(Unable)
	missing := slices.DeleteFunc(c.currentMembers(), func(t memberState) bool {
		return t.report.State == Ready || t.report.State == Unable || t.report.State.Finished()
	})
	if slices.ContainsFunc(missing, func(t memberState) bool { return t.noReportFor <= c.reportTimeout() }) {
		return Step{WaitingFor: describeWait(missing)}, true
	}
	if len(missing)+len(unable) == 0 {
		return Step{}, false
	}
	return Step{Stop: c.notReady(unable, missing)}, true
}

// notReady names the hosts that cannot do the task, and those that have not answered. If the timeout is too short for
// each host's timer to fire, it blames the timeout and not the hosts.
func (c Coordinator) notReady(unable, missing []memberState) *Stop {
	tooEarly := c.Timeout < ReportTimeout
	text := c.describeEach(slices.Concat(unable, missing), func(t memberState) string {
		switch {
		case t.report.State == Unable:
			return fmt.Sprintf("cannot %s: %s", c.Order.Task, t.report.Why)
		case tooEarly:
			return "has not answered yet"
		case c.HasHostInfo[t.ID]:
			return fmt.Sprintf("has not answered within %s: either its maintenance timer is stopped, maintain fails or is still busy there, "+
				"or its elastic-etcd was downgraded to a version without rolling operations", c.reportTimeout())
		}
		return fmt.Sprintf("has not answered within %s: "+
			"its maintenance timer has not run yet, or its elastic-etcd is too old for rolling operations", c.reportTimeout())
	})

	switch {
	case len(unable) > 0:
		return refused(text, advice.Of("fix that, %s", thenRetry))
	case tooEarly:
		return notNow(fmt.Sprintf("--timeout=%s is too short, because a host without elastic-etcd-wake.service "+
			"looks for a rolling operation only once a minute: %s", c.Timeout, text),
			advice.Of("run this command again with --timeout=%s or more", ReportTimeout))
	}

	return notNow(text, advice.Of("on that host, install this version of elastic-etcd, "+
		"and run `systemctl enable --now elastic-etcd-maintain.timer`; if the timer runs already, "+
		"journalctl -u elastic-etcd-maintain.service shows why it does not answer; if that host was never adopted, or has only a hook, "+
		"run `elastic-etcd adopt --all` there; %s", thenRetry).On(advice.ThoseHosts))
}

// NoHostInfo describes a host that has not published any host info in the cluster. Every new host is in that state, so
// it is no evidence of a fault until the host has also failed to answer.
const NoHostInfo = "it has not reported yet; unless it was set up just now, check its maintenance timer and its version"

func describeWait(missing []memberState) string {
	var names []string
	for _, t := range missing {
		names = append(names, Name(t.Member))
	}
	return "the next run of maintain on " + strings.Join(names, ", ") + ", which takes up to a minute"
}

// currentMembers returns the current members in the sequence in which they act, without those that are skipped.
func (c Coordinator) currentMembers() (all []memberState) {
	for _, m := range Sequence(c.status) {
		if !c.Skips(m.ID) {
			all = append(all, c.members[m.ID])
		}
	}
	return all
}

func (c Coordinator) membersInState(s State) []memberState {
	return slices.DeleteFunc(c.currentMembers(), func(t memberState) bool { return t.report.State != s })
}

func (c Coordinator) describeEach(all []memberState, says func(memberState) string) string {
	var parts []string
	for _, t := range all {
		parts = append(parts, Name(t.Member)+" "+says(t))
	}
	return strings.Join(parts, "; ")
}

// Sequence returns the members in the sequence in which they act. Learners come first, because a failure does the
// least harm there. The leader comes last, so that leadership is transferred only once.
func Sequence(s joiner.Status) []joiner.Member {
	rank := func(m joiner.Member) int {
		switch {
		case m.Learner:
			return 0
		case m.ID == s.Cluster.Leader:
			return 2
		}
		return 1
	}
	members := ByName(s.Cluster.Members)
	slices.SortStableFunc(members, func(a, b joiner.Member) int { return cmp.Compare(rank(a), rank(b)) })
	return members
}

// ByName returns a copy of members, sorted by name and then by ID.
func ByName(members []joiner.Member) []joiner.Member {
	return slices.SortedFunc(slices.Values(members), func(a, b joiner.Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
}

// Name returns the words by which a message refers to the host of a member.
func Name(m joiner.Member) string {
	if m.Name == "" {
		return fmt.Sprintf("the host at %q", m.PeerURLs)
	}
	return fmt.Sprintf("host %q", m.Name)
}

// CheckLock returns a Stop if some host has the restart lock and the task needs it, and otherwise nil. Even the host
// that has the lock gets no permit, because its restart would release a lock that its operator still relies on. A
// cluster of one or two voters restarts without the lock.
func CheckLock(s joiner.Status, t Task) *Stop {
	holder, held := s.Cluster.Holder()
	if !held || !t.Restarts() || s.Voters < 3 {
		return nil
	}
	text := Name(holder) + " has the restart lock, and no member restarts until the lock is released"
	hint := advice.Of("if the etcd of that host is not about to stop, run there: `elastic-etcd hold --release`").On(advice.ThoseHosts)
	if pid := s.Cluster.RestartLock.PID; pid != 0 {
		hint = advice.Of("wait for the restart on that host (process %d). If that process was killed, "+
			"the next run of maintain releases the lock. To release it now, run there: `elastic-etcd hold --release`",
			pid).On(advice.ThoseHosts)
	}
	return notNow(text, hint)
}
