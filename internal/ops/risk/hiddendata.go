package risk

import (
	"context"
	"errors"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// FindHiddenData returns the error with which an active timer fails because it cannot see the member's data, or nil.
func FindHiddenData(ctx context.Context, t *etcdunit.Target, s settings.Settings) *exit.Error {
	if areForOtherUnit := s.Config.TimersOwner() != ""; areForOtherUnit || t.Manager == nil {
		return nil
	}

	for _, unit := range [][2]string{{maintainTimer, maintainService}, {frequentTimer, frequentService}} {
		if timer, err := t.Manager.State(ctx, unit[0]); err != nil || timer.Active != "active" {
			continue
		}
		if hidden, isHidden := errors.AsType[*exit.Error](t.CheckDataVisible(ctx, unit[1], s.Policy)); isHidden {
			return hidden
		}
	}
	return nil
}
