package snapshots

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

// withFrequent returns f.Direct with the state of the frequent snapshots at a destination. If that cannot be read, the last
// report stays.
func (o Observer) withFrequent(ctx context.Context, to backup.Destination, f catalog.BackupFacts, s joiner.Status) catalog.BackupReport {
	r, ring := f.Direct, o.Settings.Frequent
	isOnHere := ring.IsOn && s.Data == joiner.OwnMember && !s.Own().Learner
	isOnSomewhere := slices.ContainsFunc(slices.Collect(maps.Values(f.Hosts)), func(r catalog.BackupReport) bool { return !r.Frequent.Since.IsZero() })
	isOffEverywhere := !isOnHere && !isOnSomewhere && len(f.Hosts) > 0
	if isOnHere {
		r.Frequent = f.Hosts[s.Self].Frequent
	}
	isReadable := r.Kind != "" && r.Error == "" && f.Timeline.ID != ""
	if !isReadable || isOffEverywhere {
		return r
	}
	newest, err := inTime(ctx, o.Timeout, func(ctx context.Context) (none backup.Manifest, err error) {
		store, err := backup.OpenStore(cmp.Or(to.URL(), o.Settings.SnapshotDir()), o.Settings.Bucket)
		if err != nil {
			return none, err
		}
		return backup.NewestFrequent(ctx, store, o.Settings.CAs.RolloutKeys(), f.Timeline.ID)
	})
	r.Confirmed = newest.Confirmed
	if isOnHere && err == nil {
		r.Frequent = r.Frequent.After(f.Timeline.ID, r.Confirmed, f.Now, ring.Schedule.MaxAge(largestDatabase(s.Cluster)))
	}
	return r
}

// largestDatabase decides the longest interval, because any member may be the one that saves.
func largestDatabase(c joiner.Cluster) (size int64) {
	for _, m := range c.Members {
		size = max(size, m.Details.DBSize)
	}
	return size
}
