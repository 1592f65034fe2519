package snapshots

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// recentDaily is the age up to which the service saves no further daily snapshot when it was started for its queue. Each
// would replace the oldest one. It cannot just skip the snapshot, because its timer may have elapsed in the meantime.
const recentDaily = 12 * time.Hour

// uploadQueue uploads the snapshots that maintain has saved before a compaction, each with one attempt. maintain does not do
// that itself, because the database may be full again before a slow upload has ended. isDone reports that the queue was all
// that the service had to do.
func (j *Job) uploadQueue(ctx context.Context, h *host.Host, meter *progress.Meter) (isDone bool, failed error) {
	queue := statedir.UploadQueueOf(h.Settings().HistoryDir)
	names := queue.Names()
	if len(names) == 0 {
		return false, nil
	}

	s, o, err := host.AwaitStatus(ctx, h.Settings().Policy, h.Observe)
	if err != nil {
		return false, err
	}

	listing, unlisted := backup.CatalogOf(backup.Directory(j.Directory()), nil).ListReadable(ctx)
	for _, name := range names {
		// Newer snapshots may have replaced this one while it waited.
		if i := slices.IndexFunc(listing.Snapshots, func(stored backup.Stored) bool { return stored.Name == name }); i >= 0 {
			failed = errors.Join(failed, j.Upload(ctx, h, o, listing.Snapshots[i].AsSaved(), meter))
		}
		if ctx.Err() != nil {
			return true, failed
		}
		if err := queue.Remove(name); err != nil {
			return false, exit.WriteFailed(err)
		}
	}

	isRecentDaily := func(stored backup.Stored) bool {
		return stored.Kind == snapcatalog.Daily && stored.Cluster == s.Cluster.ID && time.Since(stored.Time).Abs() < recentDaily
	}
	return slices.ContainsFunc(listing.Snapshots, isRecentDaily), errors.Join(unlisted, failed)
}
