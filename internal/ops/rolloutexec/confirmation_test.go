package rolloutexec

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
)

func TestRestartNeedsTheConfirmation(t *testing.T) {
	errDenied := errors.New("the coordinator has exited")
	denied := restart.ByCoordinator(func(context.Context) error { return errDenied })

	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		handler := ServingGuard{Handler: RestartHandler{Host: w.Host, Unit: w.Unit}, Host: w.Host, Unit: w.Unit}
		task := rollout.Task{Verb: rollout.Restart}

		err := handler.Do(t.Context(), task, denied)

		if !errors.Is(err, errDenied) {
			t.Errorf("error = %v, want %v", err, errDenied)
		}
		if got, want := w.Events(), "reload lock unlock"; got != want {
			t.Errorf("events = %q, want %q", got, want)
		}
	})
}
