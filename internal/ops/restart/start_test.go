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

var errGateClosed = errors.New("the command has ended")

// The gate is the last step before the stop. By then, the lock names the process, so that maintain can release the
// lock if that process is killed.
func TestClosedGateKeepsEtcdRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		w.Cluster.Leader = 1
		ctx := WithGate(t.Context(), func(context.Context) error {
			if lock := w.Cluster.Hold; lock == nil || lock.PID != os.Getpid() {
				t.Errorf("the lock at the gate is %+v", lock)
			}
			return errGateClosed
		})
		undone := false
		_, err := Run(ctx, w.Host, w.Unit, Options{
			Before: func(context.Context) error { return nil },
			Undo:   func(_ context.Context, stopped bool) (bool, error) { undone = !stopped; return false, nil },
		})
		if want := "lock move-leader reload unlock"; !errors.Is(err, errGateClosed) || !undone || w.Events() != want {
			t.Errorf("%v after %q, want %q; undone: %v", err, w.Events(), want, undone)
		}
	})
}

func TestLockOfHoldOutlastsARestartThatGivesUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		if plan, err := w.Host.Run(t.Context(), joiner.RunHold); err != nil || plan.Step != joiner.StepDone {
			t.Fatalf("%s: %v", plan.Text, err)
		}
		ctx := WithGate(t.Context(), func(context.Context) error { return errGateClosed })
		_, err := Run(ctx, w.Host, w.Unit, Options{})
		if !errors.Is(err, errGateClosed) || strings.Contains(w.Events(), "unlock") {
			t.Errorf("%v after %q", err, w.Events())
		}
	})
}

func TestEtcdThatStartsDuringTheGateKeepsRunning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		w.Stopped()
		ctx := WithGate(t.Context(), func(context.Context) error { w.Started(); return nil })
		_, err := Run(ctx, w.Host, w.Unit, Options{})
		outcome{"reload", 75, "has started meanwhile"}.check(t, w, err)
	})
}
