package restart

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// outcome is what a run must do to the cluster and to systemd, and its expected result.
type outcome struct {
	events string
	code   int
	err    string
}

func (want outcome) check(t *testing.T, w *hosttest.World, err error) {
	t.Helper()
	if w.Events() != want.events || exit.Code(err) != want.code || !strings.Contains(fmt.Sprint(err), want.err) {
		t.Errorf("got %+v\nwant %+v\n%s", outcome{w.Events(), exit.Code(err), fmt.Sprint(err)}, want, &w.Log)
	}
}

// simulated runs a subtest on a host of a healthy cluster.
func simulated(t *testing.T, name string, voters int, test func(*testing.T, *hosttest.World)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, hosttest.New(t, voters)) })
	})
}

// runLocal restarts the host's etcd outside a rolling operation.
func runLocal(ctx context.Context, w *hosttest.World, o Options) (Result, error) {
	o.Confirmation = Local()
	return Run(ctx, w.Host, w.Unit, o)
}

var errInjected = errors.New("injected failure")

func unchanged(*hosttest.World) {}

func leads(w *hosttest.World) { w.Cluster.Leader = 1 }

func otherIsDown(w *hosttest.World) { w.Down(2) }

func lacksProgram(w *hosttest.World) {
	w.Next.Etcd = etcdbin.Source{Binary: w.Unit.HostRoot + "/etcd", Unit: w.Unit.Name}
}

func fails(e hosttest.Event, err error) func(*hosttest.World) {
	return func(w *hosttest.World) { w.Fail(e, err) }
}

func TestWhenEtcdMayStop(t *testing.T) {
	const restarted = "reload lock restart unlock"
	for name, c := range map[string]struct {
		voters  int
		options Options
		prepare func(*hosttest.World)
		want    outcome
	}{
		"a follower":                {3, Options{}, unchanged, outcome{events: restarted}},
		"the leader":                {3, Options{}, leads, outcome{events: "reload lock move-leader restart unlock"}},
		"a member is down":          {3, Options{}, otherIsDown, outcome{"reload", 75, "must not stop"}},
		"also with --yes":           {3, Options{Yes: true}, otherIsDown, outcome{"reload", 75, "must not stop"}},
		"no quorum":                 {3, Options{Yes: true}, func(w *hosttest.World) { w.NoQuorum = true }, outcome{"reload", 75, "quorum"}},
		"one of five is down":       {5, Options{}, otherIsDown, outcome{"reload", 75, "4 of 5 voters"}},
		"two voters":                {2, Options{}, unchanged, outcome{"reload", 78, "--yes"}},
		"two voters, with --yes":    {2, Options{Yes: true}, unchanged, outcome{events: "reload restart"}},
		"nobody depends on it":      {2, Options{WithoutHold: true}, unchanged, outcome{events: "reload restart"}},
		"etcd is down":              {3, Options{}, (*hosttest.World).Stopped, outcome{events: "reload restart"}},
		"another host has the lock": {3, Options{}, func(w *hosttest.World) { w.Cluster.RestartLock = &joiner.Lock{Member: 2} }, outcome{"reload", 75, `"n2"`}},
		"the lock is not granted":   {3, Options{}, fails(hosttest.Lock, errInjected), outcome{"reload", 75, ""}},
		"the cluster is unknown": {3, Options{}, func(w *hosttest.World) {
			w.Loaded.Wired = false
			w.Fail(hosttest.Observe, errInjected)
		}, outcome{"reload", 1, "injected"}},
		"a member fails during the handover": {3, Options{}, func(w *hosttest.World) {
			leads(w)
			w.On[hosttest.Observe] = func() error {
				if w.Cluster.Leader != 1 {
					w.Down(3)
				}
				return nil
			}
		}, outcome{"reload lock move-leader unlock", 75, "must not stop"}},
		"a member fails after the handover": {3, Options{}, func(w *hosttest.World) {
			leads(w)
			began := time.Now()
			w.On[hosttest.Observe] = func() error {
				if time.Since(began) >= host.TransferPause {
					w.Down(3)
				}
				return nil
			}
		}, outcome{"reload lock move-leader unlock", 75, "must not stop"}},

		"no unit":                  {3, Options{}, func(w *hosttest.World) { w.Unit.Manager = nil }, outcome{"", exit.Code(ErrNoUnit), "--unit"}},
		"the unit is masked":       {3, Options{}, func(w *hosttest.World) { w.Loaded.Loaded = false }, outcome{"reload", 78, "is masked"}},
		"the unit is unknown":      {3, Options{}, fails(hosttest.ReadUnit, errInjected), outcome{"", 1, "injected"}},
		"its state is unknown":     {3, Options{}, fails(hosttest.ReadState, errInjected), outcome{"reload lock unlock", 1, "injected"}},
		"systemd does not reload":  {3, Options{}, fails(hosttest.Reload, errInjected), outcome{"", 1, "injected"}},
		"systemd does not restart": {3, Options{}, fails(hosttest.Restart, errInjected), outcome{"reload lock unlock", 1, "injected"}},

		"mistakes in the configuration": {3, Options{}, fails(hosttest.NextStart, confload.ErrMistakes), outcome{"", 78, "has mistakes"}},
		"invalid settings":              {3, Options{}, fails(hosttest.NextStart, errInjected), outcome{"reload", 78, "would fail: injected"}},
		"settings that may come back":   {3, Options{}, fails(hosttest.NextStart, exit.NotNow(errInjected)), outcome{"reload", 75, "would fail: injected"}},
		"the program is missing":        {3, Options{}, lacksProgram, outcome{"reload", 78, "would fail"}},
		"the program is too old":        {3, Options{}, func(w *hosttest.World) { w.Next.Etcd.Version.Minor = 4 }, outcome{"reload", 78, "would fail"}},

		"a dry run":                      {3, Options{DryRun: true}, func(w *hosttest.World) { leads(w); w.Loaded.Stale = true }, outcome{}},
		"a dry run checks the quorum":    {3, Options{DryRun: true}, otherIsDown, outcome{"", 75, "must not stop"}},
		"a dry run checks the next etcd": {3, Options{DryRun: true}, lacksProgram, outcome{"", 78, "would fail"}},
	} {
		simulated(t, name, c.voters, func(t *testing.T, w *hosttest.World) {
			c.prepare(w)
			_, err := runLocal(t.Context(), w, c.options)
			c.want.check(t, w, err)
		})
	}
}

func TestFormerLeaderServesAfterTheHandover(t *testing.T) {
	simulated(t, "leader", 3, func(t *testing.T, w *hosttest.World) {
		leads(w)
		var moved, stopped time.Time
		w.On[hosttest.MoveLeader] = func() error { moved = time.Now(); return nil }
		w.On[hosttest.Restart] = func() error { stopped = time.Now(); return nil }
		if _, err := runLocal(t.Context(), w, Options{}); err != nil || stopped.Sub(moved) < host.TransferPause {
			t.Errorf("etcd stops %s after the handover: %v", stopped.Sub(moved), err)
		}
	})
}

// An etcd that is slow may still be stopping, so its lock stays.
func TestSuccessNeedsTheMemberBack(t *testing.T) {
	const underWay = "reload lock restart"
	for name, c := range map[string]struct {
		boot func(*hosttest.World)
		want outcome
	}{
		"the old etcd still runs": {unchanged, outcome{underWay, 75, "has not started it yet"}},
		"etcd is not ready":       {func(w *hosttest.World) { w.Started(); w.State.Active, w.State.Sub = "activating", "start" }, outcome{underWay, 75, "is not ready"}},
		"it does not replicate": {func(w *hosttest.World) {
			w.Started()
			w.Member(1).Health.Following = false
		}, outcome{underWay, 75, "has not caught up"}},
		"it does not answer":      {func(w *hosttest.World) { w.Started(); w.Member(1).Health.QuorumConfirmed = false }, outcome{underWay, 75, "does not answer"}},
		"the cluster is unknown":  {func(w *hosttest.World) { w.Started(); w.Fail(hosttest.Observe, errInjected) }, outcome{underWay, 75, "injected"}},
		"systemd does not answer": {func(w *hosttest.World) { w.Started(); w.Fail(hosttest.ReadState, errInjected) }, outcome{underWay, 75, "is not back"}},
		"etcd crashes":            {(*hosttest.World).Crashed, outcome{underWay + " unlock", 78, "did not start"}},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			w.Boot = func() { c.boot(w) }
			_, err := runLocal(t.Context(), w, Options{})
			c.want.check(t, w, err)
		})
	}
}

func TestInterruptedRestart(t *testing.T) {
	for at, want := range map[hosttest.Event]outcome{
		hosttest.Reload:    {"reload", 75, "etcd was not restarted"},
		hosttest.ReadState: {"reload lock unlock", 75, "etcd was not restarted"},
		hosttest.Restart:   {"reload lock restart", 75, "systemd continues"},
	} {
		simulated(t, string(at), 3, func(t *testing.T, w *hosttest.World) {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			w.On[at] = func() error { interrupt(); return nil }
			_, err := runLocal(ctx, w, Options{})
			want.check(t, w, err)
		})
	}
}

func TestOnlyAChangeRestarts(t *testing.T) {
	const restarted = "reload lock restart unlock"
	for name, c := range map[string]struct {
		change func(*hosttest.World)
		want   outcome
	}{
		"nothing":           {unchanged, outcome{}},
		"a setting":         {func(w *hosttest.World) { w.Next.Prioritized = true }, outcome{events: restarted}},
		"an unknown start":  {(*hosttest.World).Started, outcome{events: restarted}},
		"etcd is down":      {(*hosttest.World).Stopped, outcome{events: "reload restart"}},
		"invalid settings":  {fails(hosttest.NextStart, errInjected), outcome{"", 78, "would fail"}},
		"the unit is stale": {func(w *hosttest.World) { w.Loaded.Stale = true }, outcome{events: "reload"}},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			gate := *w.Unit
			gate.IsGate = true
			if err := RecordStart(w.Host.Settings(), &gate); err != nil {
				t.Fatal(err)
			}
			c.change(w)
			_, err := runLocal(t.Context(), w, Options{IfChanged: true})
			c.want.check(t, w, err)
		})
	}
}

func TestBeforeAndUndo(t *testing.T) {
	crashes := func(w *hosttest.World) { w.Boot = w.Crashed }
	for name, c := range map[string]struct {
		prepare, before func(*hosttest.World) // before is the effect of Options.Before
		beforeErr       error
		kept            bool // Undo does not revert Before
		undoErr         error
		calls           string
		want            outcome
	}{
		"all is well":         {calls: "before", want: outcome{events: "lock reload restart unlock"}},
		"a member is down":    {prepare: otherIsDown, want: outcome{"", 75, "must not stop"}},
		"Before fails":        {beforeErr: exit.Refused(errInjected), calls: "before", want: outcome{"lock unlock", 78, "injected"}},
		"a member goes down":  {before: otherIsDown, calls: "before, undo while it runs", want: outcome{"lock reload unlock reload", 75, "must not stop"}},
		"the start is broken": {before: lacksProgram, calls: "before, undo while it runs", want: outcome{"lock reload reload unlock", 78, "would fail"}},
		"etcd is slow":        {before: func(w *hosttest.World) { w.Boot = func() {} }, calls: "before", want: outcome{"lock reload restart", 75, "is not back"}},
		"etcd crashes":        {before: crashes, calls: "before, undo", want: outcome{"lock reload restart reload restart unlock", 78, "runs again as it did before"}},
		"nothing is undone":   {before: crashes, kept: true, calls: "before, undo", want: outcome{"lock reload restart unlock", 78, "did not start"}},
		"Undo fails":          {before: crashes, undoErr: errInjected, calls: "before, undo", want: outcome{"lock reload restart unlock", 78, "failed, too: injected"}},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			if c.prepare != nil {
				c.prepare(w)
			}

			var calls []string
			_, err := runLocal(t.Context(), w, Options{
				Before: func(context.Context) error {
					calls = append(calls, "before")
					if w.Cluster.RestartLock == nil {
						t.Error("Before runs without the restart lock")
					}
					if c.before != nil {
						c.before(w)
					}
					return c.beforeErr
				},
				Undo: func(_ context.Context, stopped bool) (bool, error) {
					calls = append(calls, map[bool]string{true: "undo", false: "undo while it runs"}[stopped])
					w.Boot = w.Started
					return !c.kept, c.undoErr
				},
			})

			c.want.check(t, w, err)
			if got := strings.Join(calls, ", "); got != c.calls {
				t.Errorf("the calls are %q, want %q", got, c.calls)
			}
		})
	}
}
