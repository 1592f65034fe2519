package rollout

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

func (r *rollout) lockedBy(id joiner.ID) {
	r.member(id).Health.Reached = "https://holder"
	r.seen.Status.Cluster.RestartLock = &joiner.Lock{Member: id}
}

// bWaits grants host b the permit, and b reports that it cannot stop its etcd.
func (r *rollout) bWaits() {
	r.permitB(Acting)
	r.seen.Reports[2] = Report{Member: 2, Serial: "s", State: Acting, Why: "a defragmentation"}
}

// bSendsHeartbeats lets time pass while host b renews its report.
func (r *rollout) bSendsHeartbeats(d time.Duration) {
	r.after(d)
	report := r.seen.Reports[2]
	report.Heartbeat++
	r.seen.Reports[2] = report
}

// Each wait of the coordinator fails after its own timeout. None results in a permit.
func TestHowTheCommandWaits(t *testing.T) {
	const long, toB = 10 * time.Minute, "permit for 2 with nonce 2"
	for name, c := range map[string]struct {
		change func(*rollout)
		passes time.Duration
		want   string
	}{
		"c has the restart lock": {func(r *rollout) { r.lockedBy(3) }, time.Minute, "wait"},
		"b itself has it":        {func(r *rollout) { r.lockedBy(2) }, time.Minute, "wait"},
		"c keeps it":             {func(r *rollout) { r.lockedBy(3) }, long, `exit 75: gave up after 5m0s: host "c" has the restart lock`},
		"c has released it":      {func(r *rollout) { r.lockedBy(3); r.after(long); r.seen.Status.Cluster.RestartLock = nil }, 0, toB},
		"c takes it late":        {func(r *rollout) { r.after(long); r.lockedBy(3) }, time.Minute, "wait"},

		"b waits":           {func(r *rollout) { r.bWaits() }, time.Minute, "wait"},
		"b waits for long":  {func(r *rollout) { r.bWaits(); r.bSendsHeartbeats(long) }, 0, `exit 75: host "b" could not stop its etcd within 5m0s: a defragmentation`},
		"b waits, and dies": {func(r *rollout) { r.bWaits() }, 2 * time.Minute, `exit 75: host "b" began its step`},
		"b is only slow":    {func(r *rollout) { r.permitB(Acting); r.bSendsHeartbeats(long) }, 0, "wait"},
		"b has waited, and restarts": {func(r *rollout) {
			r.bWaits()
			r.after(long)
			r.reports(2, Acting)
		}, 0, "wait"},
		"b sent no report before its permit": {func(r *rollout) { r.after(long); r.Coordinator = r.Grant(r.Next().Permit) }, time.Minute, "wait"},
		"b acts, and the leader moves":       {func(r *rollout) { r.permitB(Ready); r.seen.Status.Cluster.Leader = 2 }, time.Minute, "wait"},
		"b acts, and c is removed": {func(r *rollout) {
			r.permitB(Acting)
			r.seen.Status.Cluster.Members = r.seen.Status.Cluster.Members[:2]
		}, time.Minute, "wait"},
		"b misses each permit": {func(r *rollout) {
			for n := range maxPermits {
				r.permitB(Ready)
				r.seen.Reports[2] = Report{State: Ready, Nonce: strings.Repeat("n", n+1)}
			}
		}, 0, `exit 75: host "b" was asked to proceed 5 times`},

		"c was healthy for long": {func(r *rollout) { r.after(long); r.member(3).Health = joiner.Health{} }, time.Second, "wait"},
		"the time without a quorum does not count": {func(r *rollout) {
			r.permitB(Acting)
			r.after(0)
			r.seen.Status.Quorum = false
			r.after(time.Minute)
			r.seen.Status.Quorum, r.seen.Elapsed = true, long
			r.Coordinator = r.Update(r.seen)
		}, 0, "wait"},
		"a host that joins late has its time": {func(r *rollout) {
			r.after(0)
			d := joiner.Member{ID: 4, Name: "d", ClientURLs: []string{"https://d"}, Health: joiner.Health{Following: true}}
			r.seen.Status.Cluster.Members, r.seen.Elapsed = append(r.seen.Status.Cluster.Members, d), long
			r.Coordinator = r.Update(r.seen)
		}, 0, "wait"},
		"the quorum is lost during a step": {func(r *rollout) { r.permitB(Acting); r.seen.Status.Quorum = false }, long, `exit 75: cluster 7 has had no quorum for 5m0s, which began when host "b" was asked to proceed`},
		"the own host acts without a quorum": {func(r *rollout) {
			r.after(0)
			r.seen.Status.Quorum, r.seen.OwnRecord = false, Record{Serial: "s", State: Acting}
		}, time.Minute, "wait"},
		"a short timeout": {func(r *rollout) { r.Timeout = time.Second; delete(r.seen.Reports, 3) }, time.Minute, "exit 75: --timeout=1s is too short"},
	} {
		r := newRollout()
		c.change(r)
		r.after(c.passes)
		if got := r.decision(); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// Anyone with write access can store an Order, or copy a report to another member's key.
func TestHostRejectsInvalidOrders(t *testing.T) {
	stranger := signed.Keys{"cccccccc": []byte("c")}
	for name, c := range map[string]struct {
		host   Host
		sealed []byte
		want   Action
		report State
	}{
		"no order":                        {Host{}, nil, Leave, ""},
		"no task yet":                     {Host{Report: Report{Serial: "earlier"}}, Order{Cluster: 7}.Sign(both), Wait, ""},
		"another secret, and no task yet": {Host{}, Order{Cluster: 7}.Sign(stranger), Wait, ""},
		"it stands still":                 {Host{UnchangedFor: time.Minute}, Order{Cluster: 7}.Sign(stranger), Reject, ""},
		"it beats without a task":         {Host{RunningFor: time.Minute}, Order{Cluster: 7}.Sign(stranger), Reject, ""},
		"another secret, and a task":      {Host{}, Order{Cluster: 7, Serial: "s"}.Sign(stranger), Reject, Unable},
		"a forged serial":                 {Host{}, Order{Cluster: 7, Serial: strings.Repeat("s", maxSerial+1)}.Sign(stranger), Reject, ""},
		"of another cluster":              {Host{}, Order{Cluster: 8, Serial: "s"}.Sign(stranger), Reject, ""},
		"no second check after its step":  {Host{Report: Report{Serial: "s", State: Done}, SinceLastRead: time.Minute}, Order{Cluster: 7, Serial: "s"}.Sign(both), Wait, ""},
	} {
		c.host.Cluster, c.host.Member = 7, 1
		if m := c.host.Next(both, c.sealed); m.Action != c.want || m.Report.State != c.report {
			t.Errorf("%s: %s with the report %q, want %s and %q", name, m.Action, m.Report.State, c.want, c.report)
		}
	}

	misplaced := map[string][]byte{ReportKey(2): Report{Member: 1, Serial: "s", State: Done}.Sign(both)}
	if got := VerifyReports(both, Order{Serial: "s"}, misplaced); len(got) > 0 {
		t.Errorf("a report under the key of another member is accepted: %v", got)
	}
}

func TestPermitIsRevokedWhenTheCoordinatorExits(t *testing.T) {
	given := Order{Cluster: 7, Serial: "s", Heartbeat: 4, Permit: Permit{1, "n"}}
	for unchanged, want := range map[time.Duration]bool{HeartbeatInterval: false, OrderTTL + HeartbeatInterval: true} {
		if got := (PermitCheck{given, unchanged}).IsRevoked(both, given.Sign(both)); got != want {
			t.Errorf("after %s without a heartbeat, the permit is revoked: %t", unchanged, got)
		}
	}
	if (PermitCheck{Order: given}).IsConfirmed(both, nil, given.Sign(both)) {
		t.Error("an Order that was deleted and put back is accepted as a heartbeat")
	}
}
