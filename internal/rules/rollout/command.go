package rollout

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// downTime is how long a member may be down before the first turn. It bridges an election.
const downTime = 5 * time.Second

// Command is what the command knows about one order. Note adds to it, and Next decides on it.
type Command struct {
	Order Order
	// AgreeOnly ends the order once all hosts could act.
	AgreeOnly bool
	// Timeout bounds each wait: for a quorum, for the restart lock, and for a host to answer or to stop its etcd.
	Timeout time.Duration
	// Noted has the members whose hosts have left a note that they follow orders. It only changes messages.
	Noted map[joiner.ID]bool

	status  joiner.Status
	members map[joiner.ID]tracked // all that were listed during this order
	blind   time.Duration         // for how long no quorum has answered
	locked  time.Duration         // for how long the restart lock has kept the next turn from being given
}

// tracked is a member with the last report of its host. Its times count only while a quorum answers.
type tracked struct {
	joiner.Member
	report       Report
	silent, down time.Duration
	blocked      time.Duration // for how long its host has waited during its turns
	turns        int           // how many it was given
}

// Seen is one look of the command at the cluster.
type Seen struct {
	Passed time.Duration // since the last one
	// Status has no quorum if the reports could not be read. Except during a turn, it must be observed
	// after the last change of the reports.
	Status  joiner.Status
	Reports map[joiner.ID]Report // from OpenReports
	// Own is the record of the command's own host. Without a quorum, it stands in for that host's report.
	Own Record
}

// Note returns the command after a look at the cluster.
func (c Command) Note(s Seen) Command {
	if !s.Status.Quorum || s.Status.Cluster.ID != c.Order.Cluster {
		c.blind += s.Passed
		failedHere := s.Own.Serial == c.Order.Serial && s.Own.State == Failed
		if own, listed := c.members[c.status.Self]; listed && failedHere {
			own.report, c.members = Host{Member: own.ID, Record: s.Own}.Recall(), c.cloneMembers()
			c.members[own.ID] = own
		}
		return c
	}
	if c.blind > 0 {
		s.Passed = 0
	}
	c.locked += s.Passed
	if c.lock() == nil {
		c.locked = 0
	}
	c.blind, c.status, c.members = 0, s.Status, c.cloneMembers()
	for _, m := range s.Status.Cluster.Members {
		t, known := c.members[m.ID]
		if known {
			t.silent, t.down = t.silent+s.Passed, t.down+s.Passed
		}
		if t.report.Waits() {
			t.blocked += s.Passed
		}
		t.Member = m
		if s.Status.Takes(m) {
			t.down = 0
		}
		if r, there := s.Reports[m.ID]; there && r != t.report && !t.report.State.Finished() {
			t.report, t.silent = r, 0
		}
		c.members[m.ID] = t
	}
	return c
}

// Give returns the command after it has given a turn.
func (c Command) Give(turn Turn) Command {
	c.Order.Turn, c.members = turn, c.cloneMembers()
	t := c.members[turn.Member]
	t.silent, t.turns = 0, t.turns+1
	c.members[turn.Member] = t
	return c
}

func (c Command) cloneMembers() map[joiner.ID]tracked {
	members := map[joiner.ID]tracked{}
	maps.Copy(members, c.members)
	return members
}

// Report returns the last report of a member's host.
func (c Command) Report(member joiner.ID) Report { return c.members[member].report }

// UnderWay returns the member whose host has the turn, and has not ended it.
func (c Command) UnderWay() (joiner.Member, bool) {
	t, given := c.members[c.Order.Turn.Member]
	return t.Member, given && (t.report.State == Ready || t.report.State == Acting)
}

// Step is what the command does next. The zero value waits.
type Step struct {
	Turn Turn  // to give, if it names a member
	Done bool  // all hosts have agreed, or finished
	Stop *Stop // the order ends before that
	// Waits says what for, if that is worth a line.
	Waits string
	// Locked is set between turns while a host has the restart lock, also if the command waits for more.
	Locked *Stop
}

// Stop is why an order ends early, or cannot begin.
type Stop struct {
	Exit       int
	Text, Hint string
}

const again = "then run this command again"

func notNow(text, hint string) *Stop  { return &Stop{joiner.ExitNotNow, text, hint} }
func refused(text, hint string) *Stop { return &Stop{joiner.ExitNeedsHuman, text, hint} }

// Next decides. It gives a turn only while every member is healthy, every host has agreed, no
// other turn is open, and no host has the restart lock.
func (c Command) Next() Step {
	if failed := c.inState(Failed); len(failed) > 0 {
		return Step{Stop: refused(c.each(failed, func(t tracked) string { return "has failed: " + t.report.Why }), "fix that host and start its etcd, "+again)}
	}
	if c.blind > 0 || !c.status.Quorum {
		return c.withoutQuorum()
	}
	if m, open := c.UnderWay(); open && !c.missedTurn() && lists(c.status.Cluster, m.ID) {
		return c.duringTurn(c.members[m.ID])
	}
	if stop := cmp.Or(c.memberGone(), Admit(c.status, c.Order.Task.Outage)); stop != nil {
		return Step{Stop: stop}
	}
	step := c.betweenTurns()
	step.Locked = c.lock()
	return step
}

// maxTurns limits how often a host is given its turn anew, after it has missed it or given it up.
const maxTurns = 5

func (c Command) betweenTurns() Step {
	if step, waits := c.awaitMembers(); waits {
		return step
	}
	if step, waits := c.awaitReports(); waits {
		return step
	}
	ready := c.inState(Ready)
	switch lock := c.lock(); {
	case c.AgreeOnly || len(ready) == 0:
		return Step{Done: true}
	case lock != nil && c.locked > c.Timeout:
		return Step{Stop: notNow(fmt.Sprintf("gave up after %s: %s", c.Timeout, lock.Text), lock.Hint+"; "+again)}
	case lock != nil:
		return Step{}
	case ready[0].turns >= maxTurns:
		return Step{Stop: notNow(fmt.Sprintf("%s was asked to proceed %d times and never did, because it and this command did not hear from each other in time", Name(ready[0].Member), maxTurns),
			"elastic-etcd doctor shows whether a disk or the network is slow; correct that, "+again)}
	}
	return Step{Turn: Turn{ready[0].ID, ready[0].report.Nonce}}
}

func (c Command) lock() *Stop { return Locked(c.status, c.Order.Task) }

func (c Command) patience() time.Duration { return min(ReportTime, c.Timeout) }

func (c Command) withoutQuorum() Step {
	if c.blind <= downTime {
		return Step{}
	}
	if c.blind <= c.Timeout {
		return Step{Waits: "a quorum"}
	}
	text := fmt.Sprintf("cluster %s has had no quorum for %s", c.Order.Cluster, c.Timeout)
	if m, open := c.UnderWay(); open {
		return Step{Stop: notNow(text+", which began when "+Name(m)+" was asked to proceed", "journalctl -u elastic-etcd-maintain on that host shows why; start its etcd, "+again)}
	}
	return Step{Stop: notNow(text, "start the members that elastic-etcd status shows as down, "+again)}
}

// missedTurn reports whether the host has a new nonce, and so cannot take its turn any more. The next one
// needs all checks again, because the cluster may have been recovered meanwhile.
func (c Command) missedTurn() bool {
	r := c.Report(c.Order.Turn.Member)
	return r.State == Ready && r.Nonce != c.Order.Turn.Nonce
}

func (c Command) duringTurn(t tracked) Step {
	patience := max(c.patience(), LapseTime) // the host checks its next start before it reports
	switch {
	case t.report.Waits() && t.blocked > c.Timeout:
		return Step{Stop: notNow(fmt.Sprintf("%s could not stop its etcd within %s: %s", Name(t.Member), c.Timeout, t.report.Why),
			"remove that cause or pass a longer --timeout, "+again)}
	case t.silent <= patience && t.report.Waits():
		return Step{Waits: fmt.Sprintf("%s, which cannot stop its etcd yet: %s", Name(t.Member), t.report.Why)}
	case t.silent <= patience:
		return Step{}
	case t.report.State == Ready:
		return Step{Stop: notNow(fmt.Sprintf("%s was ready, but did not begin within %s of being asked to proceed", Name(t.Member), patience),
			"check that the host is up, and that elastic-etcd-maintain.timer runs there; "+again)}
	}
	return Step{Stop: notNow(fmt.Sprintf("%s began its step, and then sent no report for %s: it may have lost power or its network connection", Name(t.Member), patience),
		"bring that host and its etcd up, "+again)}
}

// memberGone ends an order that has lived through a removal, and so through a recovery.
func (c Command) memberGone() *Stop {
	for _, id := range slices.Sorted(maps.Keys(c.members)) {
		if !lists(c.status.Cluster, id) {
			return notNow(Name(c.members[id].Member)+" left the cluster during this rolling operation", "wait until the cluster has the members that it should have, "+again)
		}
	}
	return nil
}

// Admit returns why a cluster with a quorum can take no order, or nil.
func Admit(s joiner.Status, outage bool) *Stop {
	switch alarms := s.Alarms(); {
	case slices.Contains(alarms, "NOSPACE"):
		return refused("the cluster has the alarm NOSPACE, so it cannot store the state of a rolling operation",
			"run elastic-etcd maintain --nospace; or raise the quota, and run elastic-etcd restart on one host after the other")
	case len(alarms) > 0:
		return refused(fmt.Sprintf("the cluster has the alarm %s, so it cannot store the state of a rolling operation", alarms[0]), "elastic-etcd status shows what to do")
	case s.Voters < 3 && !outage:
		return refused(fmt.Sprintf("a cluster of %d has no quorum while a voter restarts", s.Voters), "to accept that outage, pass --yes")
	}
	return nil
}

// Down returns why an order cannot go on while members are down, or nil if all are healthy.
func Down(s joiner.Status) *Stop {
	var all []string
	for _, m := range Sequence(s) {
		switch {
		case !m.Started():
			all = append(all, Name(m)+" has never started its etcd")
		case !s.Takes(m) && m.Health.Reached != "":
			all = append(all, "the etcd of "+Name(m)+" is not caught up with the leader")
		case !s.Takes(m):
			all = append(all, "the etcd of "+Name(m)+" is down")
		}
	}
	if all == nil {
		return nil
	}
	return notNow(strings.Join(all, "; "), "start it, or remove the member with elastic-etcd evict; "+again)
}

func (c Command) awaitMembers() (step Step, waits bool) {
	stop := Down(c.status)
	if stop == nil {
		return Step{}, false
	}
	limit := max(c.patience(), downTime)
	if c.Order.Turn.Member == 0 {
		limit = downTime
	}
	if slices.ContainsFunc(c.listed(), func(t tracked) bool { return t.down > limit }) {
		return Step{Stop: stop}, true
	}
	return Step{}, true
}

// awaitReports waits for all hosts even if one is unable, so that one run names all that need mending.
func (c Command) awaitReports() (step Step, waits bool) {
	unable := c.inState(Unable)
	missing := slices.DeleteFunc(c.listed(), func(t tracked) bool {
		return t.report.State == Ready || t.report.State == Unable || t.report.State.Finished()
	})
	if slices.ContainsFunc(missing, func(t tracked) bool { return t.silent <= c.patience() }) {
		return Step{Waits: c.waitsFor(missing)}, true
	}
	if len(missing)+len(unable) == 0 {
		return Step{}, false
	}
	return Step{Stop: c.withoutAgreement(unable, missing)}, true
}

// withoutAgreement names the hosts that cannot do the task, and those that have not answered. Silence is
// no fault of a host before its timer was due.
func (c Command) withoutAgreement(unable, missing []tracked) *Stop {
	tooEarly := c.Timeout < ReportTime
	text := c.each(slices.Concat(unable, missing), func(t tracked) string {
		switch {
		case t.report.State == Unable:
			return fmt.Sprintf("cannot %s: %s", c.Order.Task, t.report.Why)
		case tooEarly:
			return "has not answered yet"
		case c.Noted[t.ID]:
			return fmt.Sprintf("has not answered within %s: either its maintenance timer is stopped, maintain fails or is still busy there, or its elastic-etcd was downgraded to a version without rolling operations", c.patience())
		}
		return fmt.Sprintf("has not answered within %s: %s", c.patience(), NoNote)
	})
	switch {
	case len(unable) > 0:
		return refused(text, "fix that, "+again)
	case tooEarly:
		return notNow(fmt.Sprintf("--timeout=%s is too short, because each host looks for a rolling operation only once a minute: %s", c.Timeout, text),
			fmt.Sprintf("run this command again with --timeout=%s or more", ReportTime))
	}
	return notNow(text, "on that host, install this version of elastic-etcd, and run systemctl enable --now elastic-etcd-maintain.timer; "+
		"if the timer runs already, journalctl -u elastic-etcd-maintain.service shows why it does not answer; "+again)
}

// NoNote is what is known about a host that has left no note in the cluster.
const NoNote = "its elastic-etcd is too old for rolling operations, or its maintenance timer has never run"

func (c Command) waitsFor(missing []tracked) string {
	var names []string
	for _, t := range missing {
		if c.Noted[t.ID] {
			names = append(names, Name(t.Member))
		} else {
			names = append(names, Name(t.Member)+" ("+NoNote+")")
		}
	}
	return "the next run of maintain on " + strings.Join(names, ", ")
}

// listed returns the present members in the order of their turns.
func (c Command) listed() (all []tracked) {
	for _, m := range Sequence(c.status) {
		all = append(all, c.members[m.ID])
	}
	return all
}

func (c Command) inState(s State) []tracked {
	return slices.DeleteFunc(c.listed(), func(t tracked) bool { return t.report.State != s })
}

func (c Command) each(all []tracked, says func(tracked) string) string {
	var parts []string
	for _, t := range all {
		parts = append(parts, Name(t.Member)+" "+says(t))
	}
	return strings.Join(parts, "; ")
}

// Sequence returns the members in the order of their turns. Learners come first, because a fault costs
// least there. The leader comes last, so that the leadership moves once.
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

// ByName returns a sorted copy.
func ByName(members []joiner.Member) []joiner.Member {
	return slices.SortedFunc(slices.Values(members), func(a, b joiner.Member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
}

// Name names the host of a member in a message.
func Name(m joiner.Member) string {
	if m.Name == "" {
		return fmt.Sprintf("the host at %q", m.PeerURLs)
	}
	return fmt.Sprintf("host %q", m.Name)
}
