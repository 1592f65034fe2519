package setup

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
)

const metricsTimer = "elastic-etcd-metrics.timer"

// updateMetrics enables the timer if --metrics-dir is given. If the daily snapshot is turned off, it removes the time of
// the last upload, which would otherwise raise an alert forever.
func (r *run) updateMetrics(ctx context.Context, u units) error {
	stopsUploads := r.DailySnapshot == "no" && r.report.hasAction(Disable)
	if stopsUploads && r.metricsDir != "" && !r.DryRun {
		err := os.Remove(filepath.Join(r.path(r.metricsDir), snapshots.MetricsFile))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			r.report.warn(err.Error())
		}
	}
	if r.Flags["metrics-dir"] == "" {
		return nil
	}
	state, err := r.systemd.State(ctx, metricsTimer)
	switch {
	case err != nil:
		return err
	case state.Load != "loaded":
		r.report.warnf("%s is %s: install the elastic-etcd package, or run elastic-etcd metrics every minute", metricsTimer, state.Load)
	case state.File != "enabled" || state.Active != "active":
		r.report.recordChange(Enable, metricsTimer)
		return u.switchTimer(ctx, metricsTimer, r.systemd.Enable, r.systemd.Restart)
	}
	return nil
}
