package restart

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

var errDenied = errors.New("the command has exited")

var denied = ByCoordinator(func(context.Context) error { return errDenied })

func TestMissingConfirmationChangesNothing(t *testing.T) {
	for name, o := range map[string]Options{
		"omitted":              {},
		"omitted in a dry run": {DryRun: true},
		"no coordinator":       {Confirmation: ByCoordinator(nil)},
	} {
		simulated(t, name, 3, func(t *testing.T, w *hosttest.World) {
			_, err := Run(t.Context(), w.Host, w.Unit, o)
			outcome{"", 1, "no coordinator to confirm it"}.check(t, w, err)
		})
	}
}

// The confirmation is the last step before the stop. By then, the lock names the process, so that maintain can release the
// lock if that process is killed.
func TestDeniedConfirmationKeepsEtcdRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		w.Cluster.Leader = 1
		confirmation := ByCoordinator(func(context.Context) error {
			if lock := w.Cluster.RestartLock; lock == nil || lock.PID != os.Getpid() {
				t.Errorf("the lock at the confirmation is %+v, want one of this process", lock)
			}
			return errDenied
		})

		undone := false
		_, err := Run(t.Context(), w.Host, w.Unit, Options{
			Confirmation: confirmation,
			Before:       func(context.Context) error { return nil },
			Undo:         func(_ context.Context, stopped bool) (bool, error) { undone = !stopped; return false, nil },
		})
		if want := "lock move-leader reload unlock"; !errors.Is(err, errDenied) || !undone || w.Events() != want {
			t.Errorf("%v after %q, want %q; undone: %v", err, w.Events(), want, undone)
		}
	})
}

func TestLockOfHoldOutlastsARestartThatGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		if plan, _, err := w.Host.Run(t.Context(), joiner.RunHold); err != nil || plan.Step != joiner.StepDone {
			t.Fatalf("%s: %v", plan.Text, err)
		}

		_, err := Run(t.Context(), w.Host, w.Unit, Options{Confirmation: denied})
		if !errors.Is(err, errDenied) || strings.Contains(w.Events(), "unlock") {
			t.Errorf("%v after %q", err, w.Events())
		}
	})
}

func TestEtcdThatStartsDuringTheConfirmationKeepsRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		w.Stopped()
		confirmation := ByCoordinator(func(context.Context) error { w.Started(); return nil })
		_, err := Run(t.Context(), w.Host, w.Unit, Options{Confirmation: confirmation})
		outcome{"reload", 75, "has started meanwhile"}.check(t, w, err)
	})
}
