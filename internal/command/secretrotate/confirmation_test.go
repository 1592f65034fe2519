package secretrotate

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
)

func TestDropNeedsTheConfirmation(t *testing.T) {
	errDenied := errors.New("the coordinator has exited")
	denied := restart.ByCoordinator(func(context.Context) error { return errDenied })

	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		old, next := newSecrets(t)
		h := newTestHost(t, "n1", next, old)
		handler := NewHandler(w.Host, w.Unit, h.file)
		handler.Machine = restartingHost{h, handler.Machine}
		task := rollout.Task{Verb: rollout.Drop, Secret: old.ID}

		err := handler.Do(t.Context(), task, denied)

		if !errors.Is(err, errDenied) {
			t.Errorf("error = %v, want %v", err, errDenied)
		}

		if got, want := w.Events(), "reload lock unlock"; got != want {
			t.Errorf("events = %q, want %q", got, want)
		}
	})
}
