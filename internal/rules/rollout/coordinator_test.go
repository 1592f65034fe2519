package rollout

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// rollout is a coordinator in a healthy cluster of the hosts a, b and c. a is the leader, and all hosts are ready.
type rollout struct {
	Coordinator
	seen Poll
}

func newRollout() *rollout {
	r := &rollout{Order: Order{Cluster: 7, Serial: "s", Task: Task{Verb: Restart}}, Timeout: 5 * time.Minute}
	r.seen = Poll{Status: joiner.Status{Cluster: joiner.Cluster{ID: 7, Leader: 1}, Quorum: true, Voters: 3, Self: 1}, Reports: map[joiner.ID]Report{}}
	for i, name := range []string{"a", "b", "c"} {
		m := joiner.Member{ID: joiner.ID(i + 1), Name: name, ClientURLs: []string{"https://" + name}, Health: joiner.Health{Following: true}}
		m.PeerURLs = []string{"https://" + name + ":2380"}
		r.seen.Status.Cluster.Members = append(r.seen.Status.Cluster.Members, m)
		r.reports(m.ID, Ready)
	}
	return r
}

func (r *rollout) reports(id joiner.ID, s State) {
	r.seen.Reports[id] = Report{Member: id, Serial: "s", State: s, Nonce: fmt.Sprint("nonce ", id)}
}

func (r *rollout) member(id joiner.ID) *joiner.Member {
	members := &r.seen.Status.Cluster.Members
	*members = slices.Clone(*members) // the coordinator keeps the last status
	return &(*members)[id-1]
}

// after makes the coordinator poll the cluster now, and again after the given time.
func (r *rollout) after(d time.Duration) {
	for _, r.seen.Elapsed = range []time.Duration{0, d} {
		r.Coordinator = r.Update(r.seen)
	}
}

// permitB grants the first permit to host b, which responds with the given state.
func (r *rollout) permitB(s State) {
	r.after(0)
	r.Coordinator = r.Grant(r.Next().Permit)
	r.reports(2, s)
}

func (r *rollout) decision() string {
	switch step := r.Next(); {
	case step.Stop != nil:
		return fmt.Sprintf("exit %d: %s", step.Stop.Exit, step.Stop.Text)
	case step.Done:
		return "done"
	case step.Permit.Member != 0:
		return fmt.Sprintf("permit for %s with %s", step.Permit.Member, step.Permit.Nonce)
	}
	return "wait"
}

// A host without host info may be new, so its version is suspected only once it has failed to answer.
func TestWaitForTimers(t *testing.T) {
	r := newRollout()
	delete(r.seen.Reports, 3)
	r.after(time.Minute)
	if got := r.Next().WaitingFor; got != `the next run of maintain on host "c", which takes up to a minute` {
		t.Errorf("it waits for %s", got)
	}
	r.after(ReportTimeout)
	if got := r.decision(); !strings.Contains(got, "too old") {
		t.Errorf("after the timeout: %s", got)
	}
}

func TestSettingsAreStoredWithoutAMemberThatIsDown(t *testing.T) {
	const toC = "permit for 3 with nonce 3"
	lagging := joiner.Health{Reached: "https://b"}
	for name, c := range map[string]struct {
		verb      Verb
		health    joiner.Health // of b
		hasPermit bool
		passes    time.Duration
		want      string
	}{
		"b is down":              {verb: StoreSettings, want: toC},
		"b dies with its permit": {verb: StoreSettings, hasPermit: true, want: toC},
		"b may catch up":         {verb: StoreSettings, health: lagging, want: "wait"},
		"b does not catch up":    {verb: StoreSettings, health: lagging, passes: 2 * downTolerance, want: toC},
		"a restart needs b":      {verb: ApplySettings, want: "wait"},
		"a rotation needs b":     {verb: Prefer, want: "wait"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRollout()
			r.Order.Task.Verb = c.verb
			if c.hasPermit {
				r.permitB(Ready)
			}

			delete(r.seen.Reports, 2)
			r.member(2).Health = c.health

			r.after(c.passes)

			if got := r.decision(); got != c.want {
				t.Errorf("decision = %q, want %q", got, c.want)
			}
		})
	}
}

func TestWhenAPermitIsGranted(t *testing.T) {
	const long, toB, toC = 10 * time.Minute, "permit for 2 with nonce 2", "permit for 3 with nonce 3"
	down := func(r *rollout, id joiner.ID) { r.member(id).Health = joiner.Health{} }
	for name, c := range map[string]struct {
		change func(*rollout)
		passes time.Duration
		want   string
	}{
		"all are ready":           {func(*rollout) {}, 0, toB},
		"only to agree":           {func(r *rollout) { r.CheckOnly = true }, 0, "done"},
		"a learner is first":      {func(r *rollout) { r.member(3).Learner = true }, 0, toC},
		"b has nothing to do":     {func(r *rollout) { r.reports(2, Unchanged) }, 0, toC},
		"c has not answered":      {func(r *rollout) { delete(r.seen.Reports, 3) }, time.Minute, "wait"},
		"c never answers":         {func(r *rollout) { delete(r.seen.Reports, 3) }, long, `exit 75: host "c" has not answered`},
		"c is unable":             {func(r *rollout) { r.reports(3, Unable) }, 0, `exit 78: host "c" cannot restart`},
		"c acts without a permit": {func(r *rollout) { r.reports(3, Acting) }, 0, "wait"},
		"c is down":               {func(r *rollout) { down(r, 3) }, time.Second, "wait"},
		"c stays down":            {func(r *rollout) { down(r, 3) }, 2 * downTolerance, `exit 75: the etcd of host "c" is down`},
		"c does not replicate":    {func(r *rollout) { r.member(3).Health = joiner.Health{Reached: "https://c"} }, long, `exit 75: the etcd of host "c" is not caught up`},
		"c has never started":     {func(r *rollout) { *r.member(3) = joiner.Member{ID: 3} }, long, "exit 75: the host at [] has never started"},
		"the alarm NOSPACE":       {func(r *rollout) { r.seen.Status.Cluster.Alarms = []string{"NOSPACE"} }, 0, "exit 78: the cluster has the alarm NOSPACE"},
		"the alarm CORRUPT":       {func(r *rollout) { r.seen.Status.Cluster.Alarms = []string{"CORRUPT"} }, 0, "exit 78: the cluster has the alarm CORRUPT"},
		"two voters":              {func(r *rollout) { r.seen.Status.Voters = 2 }, 0, "exit 78: a cluster of 2"},
		"two, with consent":       {func(r *rollout) { r.seen.Status.Voters, r.Order.Task.Outage = 2, true }, 0, toB},
		"no quorum":               {func(r *rollout) { r.after(0); r.seen.Status.Quorum = false }, time.Minute, "wait"},
		"no quorum from the top":  {func(r *rollout) { r.seen.Status.Quorum = false }, 0, "wait"},
		"no quorum for long":      {func(r *rollout) { r.seen.Status.Quorum = false }, long, "exit 75: cluster 7 has had no quorum"},
		"another cluster":         {func(r *rollout) { r.after(0); r.seen.Status.Cluster.ID = 8 }, time.Minute, "wait"},
		"c was removed": {func(r *rollout) {
			r.after(0)
			r.seen.Status.Cluster.Members = r.seen.Status.Cluster.Members[:2]
		}, time.Minute, `exit 75: host "c" left the cluster`},
		"c may be repairing itself": {func(r *rollout) {
			r.after(0)
			r.seen.Status.Cluster.Members = r.seen.Status.Cluster.Members[:2]
		}, rejoinTime, "wait"},
		"c has repaired itself": {func(r *rollout) {
			r.after(0)
			r.member(3).ID = 4
			r.reports(4, Ready)
		}, time.Minute, toB},
		"a recovery has left a alone": {func(r *rollout) {
			r.after(0)
			r.seen.Status.Cluster.Members = r.seen.Status.Cluster.Members[:1]
		}, 0, `exit 75: host "b" left the cluster`},
		"b has left during its step": {func(r *rollout) {
			r.permitB(Acting)
			r.after(0)
			r.seen.Status.Cluster.Members = slices.Delete(slices.Clone(r.seen.Status.Cluster.Members), 1, 2)
		}, time.Minute, `exit 75: host "b" left the cluster`},

		"b has not begun":    {func(r *rollout) { r.permitB(Ready) }, time.Minute, "wait"},
		"b never begins":     {func(r *rollout) { r.permitB(Ready) }, long, `exit 75: host "b" was ready, but`},
		"b has a new nonce":  {func(r *rollout) { r.permitB(Ready); r.seen.Reports[2] = Report{State: Ready, Nonce: "new"} }, 0, "permit for 2 with new"},
		"b acts":             {func(r *rollout) { r.permitB(Acting); down(r, 2) }, time.Minute, "wait"},
		"b stops reporting":  {func(r *rollout) { r.permitB(Acting) }, long, `exit 75: host "b" began its step`},
		"b has failed":       {func(r *rollout) { r.permitB(Failed) }, 0, `exit 78: host "b" has failed`},
		"b is done":          {func(r *rollout) { r.permitB(Done) }, 0, toC},
		"b is done and down": {func(r *rollout) { r.permitB(Done); down(r, 2) }, time.Minute, "wait"},
		"b stays down":       {func(r *rollout) { r.permitB(Done); down(r, 2) }, long, `exit 75: the etcd of host "b" is down`},
		"b agrees once more": {func(r *rollout) { r.permitB(Done); r.after(0); r.reports(2, Ready) }, 0, toC},
		"all are done":       {func(r *rollout) { r.permitB(Done); r.reports(1, Done); r.reports(3, Done) }, 0, "done"},
		"the own host fails with the quorum": {func(r *rollout) {
			r.after(0)
			r.seen.Status.Quorum, r.seen.OwnRecord = false, Record{Serial: "s", State: Failed}
		}, 0, `exit 78: host "a" has failed`},
		"it has failed in an earlier run": {func(r *rollout) {
			r.after(0)
			r.seen.Status.Quorum, r.seen.OwnRecord = false, Record{Serial: "earlier", State: Failed}
		}, time.Second, "wait"},
	} {
		r := newRollout()
		c.change(r)
		r.after(c.passes)
		if got := r.decision(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlySignedReportsOfThisTaskAreUsed(t *testing.T) {
	ready := Report{Member: 1, Serial: "s", State: Ready, Nonce: "n"}
	for name, c := range map[string]struct {
		serial string
		sealed []byte
		want   State
	}{
		"signed":               {"s", ready.Sign(both), Ready},
		"with the old secret":  {"s", ready.Sign(old), Unable},
		"of another order":     {"t", ready.Sign(both), ""},
		"before the first one": {"", Report{Member: 1, State: Ready}.Sign(both), ""},
	} {
		if got := VerifyReports(both, Order{Serial: c.serial}, map[string][]byte{ReportKey(1): c.sealed})[1].State; got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// A resumed operation skips the hosts that were already done. So if an operation were resumed by mistake, the etcd of
// such a host would be left unchanged.
func TestWhenAnOperationIsResumed(t *testing.T) {
	now, task, cluster := time.Now(), Task{Verb: Restart}, newRollout().seen.Status.Cluster
	for name, c := range map[string]struct {
		change func(*Unfinished)
		keys   signed.Keys
		want   bool
	}{
		"the same task":       {func(*Unfinished) {}, both, true},
		"with other consent":  {func(u *Unfinished) { u.Task.Outage = true }, both, true},
		"with the old secret": {func(*Unfinished) {}, old, false},
		"another task":        {func(u *Unfinished) { u.Task.IfChanged = true }, both, false},
		"another cluster":     {func(u *Unfinished) { u.Cluster++ }, both, false},
		"a member has gone":   {func(u *Unfinished) { u.Members = append(u.Members, 4) }, both, false},
		"two days ago":        {func(u *Unfinished) { u.Since = now.Add(-48 * time.Hour) }, both, false},
	} {
		u := Unfinished{Cluster: 7, Members: []joiner.ID{1, 2, 3}, Task: task, Since: now}
		c.change(&u)
		if got := VerifyUnfinished(both, u.Sign(c.keys)).IsResumedBy(task, cluster, now); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestWhatAHostReports(t *testing.T) {
	o := Order{Cluster: 7, Serial: "s", Series: "first", Task: Task{Verb: Restart}}
	h, failure := Host{Cluster: 7, Member: 1}, fmt.Errorf("no room")
	recalled := func(r Record) Report { return Host{Record: r}.RecordedReport() }
	for name, c := range map[string]struct {
		report Report
		want   State
	}{
		"a check finds work":     {h.ReportOfCheck(o, "n", true, nil), Ready},
		"a check finds none":     {h.ReportOfCheck(o, "n", false, nil), Unchanged},
		"a check fails":          {h.ReportOfCheck(o, "n", true, failure), Unable},
		"a step has succeeded":   {recalled(h.StartRecord(o).WithResult(nil)), Done},
		"a step has failed":      {recalled(h.StartRecord(o).WithResult(failure)), Failed},
		"a step was interrupted": {recalled(h.StartRecord(o)), Failed},
	} {
		if c.report.State != c.want {
			t.Errorf("%s: %s, want %s", name, c.report.State, c.want)
		}
	}

	for record, skips := range map[Record]bool{
		{Cluster: 7, Series: "first", State: Done}:   true,
		{Cluster: 7, Series: "first", State: Failed}: false,
		{Cluster: 7, Series: "other", State: Done}:   false,
		{Cluster: 8, Series: "first", State: Done}:   false,
		{Cluster: 8, Serial: "s", State: Done}:       false,
	} {
		h.Record = record
		if m := h.Next(both, o.Sign(both)); m.Action != Check || m.Task.IfChanged != skips {
			t.Errorf("after %+v: %+v", record, m)
		}
	}
}

func TestWaitsForAMemberThatSomebodyElseRestarts(t *testing.T) {
	r := newRollout()
	r.seen.Status.Cluster.RestartLock = &joiner.Lock{Member: 3}
	r.after(0)

	r.seen.Status.Cluster.RestartLock, r.member(3).Health = nil, joiner.Health{Reached: "https://c"}
	r.after(2 * downTolerance)
	if got := r.decision(); got != "wait" {
		t.Errorf("got %q, want wait", got)
	}
}
