package snapshots

import (
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// These limit the earlier timelines that are shown, and those that are read. Each costs some requests, and one that was
// replaced before its first tick has no window.
const maxEarlierWindows, maxAncestors = 3, 8

// earlierWindows ignores a failure, because the current timeline matters more.
func (o Observer) earlierWindows(ctx context.Context, to backup.Config, f snapcatalog.BackupFacts,
) (all []snapcatalog.EarlierWindow) {
	if !o.IsThorough || f.Direct.Kind == "" || f.Direct.Error != "" {
		return nil
	}

	ancestors := f.Timeline.RecentlyEnded(f.Now)
	for i := 0; i < min(len(ancestors), maxAncestors) && len(all) < maxEarlierWindows; i++ {
		ring, err := o.inspectRing(ctx, to, ancestors[i])
		if err != nil {
			break
		}
		if ring.Newest.Name == "" {
			continue
		}

		for _, id := range ring.Newest.Timeline.RecentlyEnded(f.Now) {
			if !slices.Contains(ancestors, id) {
				ancestors = append(ancestors, id)
			}
		}

		w := o.withLastRevisions(ctx, to, ring)
		if !ring.verifiedFrom.IsZero() {
			w = snapcatalog.WindowSince(w, ring.verifiedFrom)
		}
		if f.Now.Sub(w.Until) < snapring.Retention {
			all = append(all, snapcatalog.EarlierWindow{Timeline: ancestors[i], Window: w})
		}
	}

	// After a restore of an older timeline, the parent has ended before the timeline that was replaced.
	slices.SortStableFunc(all, func(a, b snapcatalog.EarlierWindow) int { return b.Window.Until.Compare(a.Window.Until) })
	return all
}

// withLastRevisions returns the window of a ring, extended by what Replaced has saved after its last tick.
func (o Observer) withLastRevisions(ctx context.Context, to backup.Config, ring inspectedRing) snapring.Window {
	newest := ring.Newest
	last := max(newest.Revision, newest.ChangesUntil)
	later, _ := inTime(ctx, o.Timeout, func(ctx context.Context) ([]backup.Stored, error) {
		store, err := backup.OpenStore(to.WriteTo(), o.Settings.Bucket)
		if err != nil {
			return nil, err
		}
		isLater := func(revision int64) bool { return revision > last }
		return backup.DailySince(ctx, store, o.Settings.SigningKeys(), newest.Timeline, newest.Confirmed, isLater)
	})

	if len(later) == 0 {
		return ring.Window
	}
	return snapcatalog.WindowWith(ring.Window, last, later[0].Entry())
}
