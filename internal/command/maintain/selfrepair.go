package maintain

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/repair"
	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// restartToRepair restarts an outvoted member. Its start archives the data, because the timer's sandbox may not reach that.
func restartToRepair(ctx context.Context, r *Run) error {
	s, h := r.status(), r.Host
	record := statedir.ComparisonsOf(h.Settings().HistoryDir)
	if !record.HasDiverged(s.Self) && !r.DryRun && r.isOutvotedByHashes(ctx, s) {
		if err := record.SetDiverged(s.Self, true); err != nil {
			return exit.WriteFailed(fmt.Errorf("record the comparison: %w", err))
		}
	}
	if !record.HasDiverged(s.Self) {
		return nil
	}

	_, o, err := r.observe(ctx) // earlier tasks may have moved the leadership
	if err != nil {
		return err
	}
	o = h.Scanner().WithSelfRepair(ctx, o)
	job := repair.New(ctx, h, r.Unit, nil)
	why := joiner.WhyNotRestartToRepair(h.Settings().Policy, o)
	if !job.StartsEtcd() {
		why = "elastic-etcd does not decide the starts of its etcd"
	}
	if why != "" {
		h.Log().Warnf("this host does not repair itself, because %s", why) // the comparison fails the run
		return nil
	}

	return r.Change("restart etcd, so that this host replaces the data that the others have outvoted", func() error {
		r.hasHealed = true
		return job.Restart(ctx, o)
	})
}

// isOutvotedByHashes finds a difference beyond the few keys that each run compares. The last result may come from a key
// that nobody has signed, so this host confirms it.
func (r *Run) isOutvotedByHashes(ctx context.Context, s joiner.Status) bool {
	namesOnlyOwn := func(c Comparison) bool { return !c.Tied && len(c.Differing) == 1 && c.Differing[0].ID == s.Self }
	last := LastComparison(statedir.ComparisonsOf(r.Host.Settings().HistoryDir), s.Cluster.ID)
	isNews := time.Since(last.Compared).Abs() < confirmWithin
	if !namesOnlyOwn(last) || !isNews || whyNotCompare(s, false) != "" {
		return false
	}

	copies, err := comparer{Run: r, api: r.hashAPI}.confirmedHashes(ctx, s)
	now, compared := compareCopies(copies, time.Now())
	agrees := func(m joiner.Member) bool { return m.ID != s.Self && slices.Contains(compared, m.ID) }
	return err == nil && namesOnlyOwn(now) && joiner.QuorumOf(s.Cluster.Members, agrees)
}

// confirmWithin ends the confirmations on a host that cannot repair itself, because each reads all databases.
const confirmWithin = 10 * time.Minute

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
