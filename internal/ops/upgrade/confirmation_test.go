package upgrade

import (
	"context"
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

func TestUpgradeNeedsTheConfirmation(t *testing.T) {
	errDenied := errors.New("the coordinator has exited")
	denied := restart.ByCoordinator(func(context.Context) error { return errDenied })

	onHost(t, "three voters", 3, func(u *upgrading) {
		task := rollout.Task{Verb: rollout.Upgrade, Version: "3.7", Goal: "3.7"}

		err := u.run.Do(u.Context(), task, denied)

		if !errors.Is(err, errDenied) {
			u.Errorf("error = %v, want %v", err, errDenied)
		}
		if got, want := u.Events(), "lock reload reload unlock"; got != want {
			u.Errorf("events = %q, want %q", got, want)
		}
	})
}
