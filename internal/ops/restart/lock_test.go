package restart

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/etcd/serving"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// Another member may stop as soon as the restart lock is released. So the lock is held until this member is back,
// unless the new start is itself waiting for that lock.
func TestLockStaysDuringTheStart(t *testing.T) {
	const kept, old = "reload lock restart", "start-1"
	waits := func(invocation string, reason joiner.Reason) generator.State {
		return generator.State{Invocation: invocation, Active: "activating", Sub: "condition", Status: logging.Wait{Reason: reason}.String()}
	}
	inHook := func(s generator.State) generator.State {
		s.Sub = "start-pre"
		return s
	}

	for name, c := range map[string]struct {
		state   generator.State
		options Options
		events  string
	}{
		"the old etcd is stopping":       {generator.State{Invocation: old, Active: "deactivating", Sub: "stop-sigterm", Queued: true}, Options{}, kept},
		"the start is queued":            {generator.State{Invocation: old, Active: "inactive", Sub: "dead", Queued: true}, Options{}, kept},
		"another restart is queued":      {generator.State{Invocation: "new", Active: "active", Sub: "running", Queued: true}, Options{}, kept},
		"the start waits for a quorum":   {waits("new", joiner.ClusterNoQuorum), Options{}, kept},
		"an earlier start still waits":   {waits(old, joiner.JoinInFlight), Options{}, kept},
		"the start waits for the lock":   {waits("new", joiner.JoinInFlight), Options{}, kept + " unlock"},
		"a hook waits for a quorum":      {inHook(waits("new", joiner.ClusterNoQuorum)), Options{}, kept},
		"a hook waits for the lock":      {inHook(waits("new", joiner.JoinInFlight)), Options{}, kept + " unlock"},
		"it waits for a lock of another": {waits("new", joiner.JoinInFlight), Options{WithoutHold: true}, "reload restart"},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			w.Boot = func() {
				w.State = c.state
				if c.options.WithoutHold {
					w.Cluster.RestartLock = &joiner.Lock{Member: 1}
				}
			}
			_, err := runLocal(t.Context(), w, c.options)
			outcome{c.events, 75, "is not back"}.check(t, w, err)
		})
	}
}

// Each call before the stop fails once, while all others succeed.
func TestNoFailureBeforeTheStopIsDropped(t *testing.T) {
	for event, failure := range map[hosttest.Event]error{hosttest.ReadUnit: errInjected, hosttest.Reload: errInjected, hosttest.NextStart: confload.ErrMistakes} {
		for n, reached := 1, true; reached; n++ {
			reached = false
			simulated(t, fmt.Sprint(event, " ", n), 3, func(t *testing.T, w *hosttest.World) {
				if err := RecordStart(w.Host.Settings(), w.Unit); err != nil {
					t.Fatal(err)
				}

				calls, stopped := 0, false
				w.Loaded.Stale = true
				w.On[hosttest.Restart] = func() error { stopped = true; return nil }
				w.On[event] = func() error {
					if calls++; calls != n || stopped {
						return nil
					}
					reached = true
					return failure
				}

				_, err := runLocal(t.Context(), w, Options{Before: func(context.Context) error { return nil }})
				if reached != strings.Contains(fmt.Sprint(err), failure.Error()) || reached == stopped || w.Cluster.RestartLock != nil {
					t.Errorf("%v after %q", err, w.Events())
				}
			})
		}
	}
}

func TestRestartWithoutTheLockReleasesNone(t *testing.T) {
	simulated(t, "of the command hold", 3, func(t *testing.T, w *hosttest.World) {
		if plan, _, err := w.Host.Run(t.Context(), joiner.RunHold); err != nil || plan.Step != joiner.StepDone {
			t.Fatalf("%s: %v", plan.Text, err)
		}
		w.Boot = w.Crashed
		_, err := runLocal(t.Context(), w, Options{WithoutHold: true})
		outcome{"lock reload restart", 78, "did not start"}.check(t, w, err)
	})
}

// Other hosts wait as long as the record of this member's endpoints has not been confirmed by its restart. So a restart
// that gives up must not leave a record behind.
func TestRestartThatGivesUpLeavesNoRecord(t *testing.T) {
	simulated(t, "not confirmed", 3, func(t *testing.T, w *hosttest.World) {
		_, err := Run(t.Context(), w.Host, w.Unit, Options{Confirmation: denied})
		if left, _ := w.Keys.List(t.Context(), serving.Prefix); err == nil || len(left) > 0 {
			t.Errorf("%d records are left: %v", len(left), err)
		}
	})
}

// systemd drops requests while it reloads. That must not count as a failed start, which would release the lock.
func TestUnansweredRequestDoesNotEndTheStart(t *testing.T) {
	simulated(t, "during the start", 3, func(t *testing.T, w *hosttest.World) {
		w.Boot = func() {
			w.State = generator.State{Invocation: "start-2", Active: "activating", Sub: "start", MainStarted: 1}
			reads := 0
			w.On[hosttest.ReadState] = func() error {
				switch reads++; reads {
				case 2:
					return errInjected
				case 3:
					w.Started()
				}
				return nil
			}
		}

		_, err := runLocal(t.Context(), w, Options{})
		outcome{events: "reload lock restart unlock"}.check(t, w, err)
	})
}
