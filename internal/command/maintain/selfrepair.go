package maintain

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/repair"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// stopOutvotedMember restarts the unit. That start archives the data, which the timer's sandbox may not reach, or else keeps
// etcd down.
func stopOutvotedMember(ctx context.Context, r *Run) error {
	h := r.Host
	if self := r.status().Self; r.verdictFile().Read().Confirmed != self {
		if r.divergence().Outvotes(self) {
			h.Log().Warn("this host does not stop its outvoted member until it has compared the data itself, and has recorded that in its history")
		}
		return nil
	}

	_, o, err := r.observe(ctx) // earlier tasks may have moved the leadership
	if err != nil {
		return err
	}
	o = h.Scanner().WithSelfRepair(ctx, o)
	job := repair.New(ctx, h, r.Unit, nil)
	why := joiner.WhyNotStopOutvoted(h.Settings().Policy, o)
	if !job.StartsEtcd() {
		why = "elastic-etcd does not decide the starts of its etcd"
	}
	if why != "" {
		h.Log().Warnf("this host does not stop its outvoted member, because %s", why) // the task "differences" fails the run
		return nil
	}

	return r.Change("stop etcd, whose data the others have outvoted, and let its next start decide about a repair", func() error {
		r.hasHealed = true
		return job.Restart(ctx, o)
	})
}

// stopBesideRestore stops a member that has started only because it could not see the restored cluster.
func stopBesideRestore(ctx context.Context, r *Run) error {
	o, h := r.observed(), r.Host
	mark, isLeftBehind := o.RestoreBeside(h.Settings().Policy)
	if !isLeftBehind {
		return nil
	}

	up := joiner.Uptime{Started: map[joiner.ID]time.Time{}}
	up.IsUnconfirmed = statedir.StartFileOf(h.Settings().HistoryDir, r.Unit.Name).WasUnconfirmed()
	for _, m := range r.status().Cluster.Members {
		if m.Health.Reached == "" {
			continue
		}
		if sample, err := h.Client().HealthSample(ctx, m); err == nil && !sample.Started.IsZero() {
			up.Started[m.ID] = sample.Started
		}
	}
	if !o.MustStopBeside(mark, up) {
		return nil
	}

	return r.Change(fmt.Sprintf("stop etcd, because the restore of cluster %s has left its data behind", mark.Restored), func() error {
		r.hasHealed = true
		h.CloseIdleConnections()
		if err := r.Unit.Manager.StopAndWait(ctx, r.Unit.Name); err != nil {
			return exit.NotNow(err)
		}

		cause := fmt.Sprintf("it had started without seeing the restored cluster %s at %s", mark.Restored, mark.From.URL)
		h.RecordHealing(ctx, mark.Restored, healing.Event{Kind: healing.Stopped, Cause: cause, Archive: h.Settings().Policy.DataDir})
		return nil
	})
}
