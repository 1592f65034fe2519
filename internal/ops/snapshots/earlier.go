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

// earlierWindows returns the windows of the ancestors of the current timeline that reach into the last week, the latest
// first. It returns none unless this machine has just read the destination. It ignores a failure, because the current
// timeline matters more.
func (o Observer) earlierWindows(ctx context.Context, to backup.Config, f snapcatalog.BackupFacts,
) (all []snapcatalog.EarlierWindow) {
	if !o.IsThorough || f.Direct.Kind == "" || f.Direct.Error != "" {
		return nil
	}

	// RecentlyEnded returns the IDs of the parent and of the replaced timelines, unless they ended over a week ago. The
	// loop appends their own ancestors, which it learns from the newest manifest of each ring.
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
		if !ring.currentFrom.IsZero() {
			w = snapcatalog.WindowSince(w, ring.currentFrom)
		}
		if f.Now.Sub(w.Until) < snapring.Retention {
			all = append(all, snapcatalog.EarlierWindow{Timeline: ancestors[i], Window: w})
		}
	}

	// The order of the ancestors need not be that of their ends. If the cluster ran on timeline B, and a snapshot of
	// the older timeline A was restored, the parent A comes first in the list, although B has ended later.
	slices.SortStableFunc(all, func(a, b snapcatalog.EarlierWindow) int { return b.Window.Until.Compare(a.Window.Until) })
	return all
}

// withLastRevisions returns the window of the ring of a timeline that has ended, extended to the newest later snapshot
// outside of the ring. The ring lacks the writes after its last tick, so a recovery or a restore saves those in such a
// snapshot: see Replaced.
func (o Observer) withLastRevisions(ctx context.Context, to backup.Config, ring inspectedRing) snapring.Window {
	newest := ring.Newest
	last := max(newest.Revision, newest.ChangesUntil)
	later, _ := inTime(ctx, o.Timeout, func(ctx context.Context) ([]backup.Stored, error) {
		store, err := backup.OpenStore(to.WriteTo(), o.Settings.Bucket)
		if err != nil {
			return nil, err
		}
		isLater := func(revision int64) bool { return revision > last }
		// Confirmed is the last time at which the ring was current, so the search can begin there. The result has the
		// newest snapshot first.
		return backup.DailySince(ctx, store, o.Settings.SigningKeys(), newest.Timeline, newest.Confirmed, isLater)
	})

	if len(later) == 0 {
		return ring.Window
	}
	return snapcatalog.WindowWith(ring.Window, last, later[0].Entry())
}
