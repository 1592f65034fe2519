package clusterconfexec

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
)

func TestNewSettingsNeedTheConfirmation(t *testing.T) {
	errDenied := errors.New("the coordinator has exited")
	denied := restart.ByCoordinator(func(context.Context) error { return errDenied })

	synctest.Test(t, func(t *testing.T) {
		m := newMember(t)
		task := rollout.Task{Verb: rollout.ApplySettings, Settings: "ETCD_QUOTA_BACKEND_BYTES=4000000000\n"}

		err := m.Do(t.Context(), task, denied)

		if !errors.Is(err, errDenied) {
			t.Errorf("error = %v, want %v", err, errDenied)
		}
		if got, want := m.Events(), "lock reload reload unlock"; got != want {
			t.Errorf("events = %q, want %q", got, want)
		}
	})
}
