// Package keptoff writes and removes joiner.KeptOff, the record that keeps a host's etcd from starting.
package keptoff

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// timers work for a member, and would only fail on a host that has left.
var timers = []string{
	"elastic-etcd-maintain.timer", "elastic-etcd-snapshot.timer", "elastic-etcd-frequent.timer", "elastic-etcd-metrics.timer",
}

// AfterLeave keeps a host off that is no member any more. It also stops the timers, if they work for its unit.
func AfterLeave(ctx context.Context, s settings.Settings, t *etcdunit.Target, log *logrus.Logger) error {
	record := joiner.KeptOff{Time: time.Now().UTC().Truncate(time.Second)}
	if earlier := datadir.ReadKeptOff(s.Policy.DataDir); earlier.HasLeft() {
		record.Time, record.Timers = earlier.Time, earlier.Timers
	}

	var active []string
	if ownsTimers := t.Manager != nil && s.Config != nil && s.Config.TimersOwner() == ""; ownsTimers {
		for _, timer := range timers {
			state, _ := t.Manager.State(ctx, timer) // a host may lack some of them
			if state.File == "enabled" && !slices.Contains(record.Timers, timer) {
				record.Timers = append(record.Timers, timer)
			}
			if state.Active == "active" {
				active = append(active, timer)
			}
		}
	}

	err := datadir.MakeDir(s.Policy.DataDir) // a spare host may have none
	if err == nil {
		err = datadir.KeepOff(s.Policy.DataDir, record)
	}
	if err != nil {
		return exit.WriteFailed(advice.Errorf("this host is not a member, but would join again at its next start: %w", err))
	}

	if err := stopTimers(ctx, t.Manager, ownTimers(&record), active); err != nil {
		log.Warnf("the timers of elastic-etcd may go on running: %v", err)
	}
	return nil
}

func stopTimers(ctx context.Context, m etcdunit.Manager, enabled, active []string) (err error) {
	if len(enabled) > 0 {
		err = errors.Join(m.Disable(ctx, enabled...), m.Reload(ctx))
	}
	for _, timer := range active {
		err = errors.Join(err, m.StopAndWait(ctx, timer))
	}
	return err
}

// ownTimers ignores other names, because etcd's user can write the record.
func ownTimers(r *joiner.KeptOff) []string {
	return filter.Keep(r.Timers, func(name string) bool { return slices.Contains(timers, name) })
}

// End lets etcd start again, and enables the timers that AfterLeave has disabled. m may be nil.
func End(ctx context.Context, dataDir string, m etcdunit.Manager, warn func(advice.Advice)) error {
	record := datadir.ReadKeptOff(dataDir)
	if record == nil {
		return nil
	}

	// This comes first, because a repeated command would not know the timers without the record.
	if disabled := ownTimers(record); len(disabled) > 0 && m != nil {
		err := errors.Join(m.Enable(ctx, disabled...), m.Reload(ctx))
		for _, timer := range disabled {
			err = errors.Join(err, m.RequestStart(ctx, timer))
		}
		if err != nil {
			warn(advice.Of("the timers may not run (%v): run `systemctl enable --now %s`", err, advice.Args(disabled...)))
		}
	}

	if err := datadir.EndKeptOff(dataDir); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// EndOn is End for the data directory of a host.
func EndOn(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	return End(ctx, h.Settings().Policy.DataDir, t.Manager, func(text advice.Advice) { logrole.Warnf(h.Log(), "%s", text) })
}
