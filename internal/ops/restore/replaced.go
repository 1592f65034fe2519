package restore

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
)

// SaveReplaced adds the revisions that only the archive of the old data has to the backups, so that the operator can
// still try another moment. It follows the restore, takes a limited time, and only warns of a failure.
func (p *Prepared) SaveReplaced(ctx context.Context, unit *etcdunit.Target) {
	policy := p.Host.Settings().Policy
	hasReplacedData := p.placed.HasReplaced(p.old.Timeline.ID)
	hasRestoredAll := p.placed.Parent == p.old.Timeline.ID && p.placed.Base.Revision >= p.old.Revision
	isCopy := len(policy.Unrelated) > 0 // it leaves the stores of the original alone
	if !hasReplacedData || hasRestoredAll || isCopy {
		return
	}

	old := snapshots.Replaced{Host: p.Host, Unit: unit, Observed: p.Observation, Restored: p.placed}
	old.Observed.Disk = datadir.LastArchive(policy.DataDir, policy.WALDir, time.Time{})
	old.Dir, old.LastWrite = datadir.LastArchiveDir(policy.DataDir, policy.WALDir, time.Time{})
	old.Save(ctx)
}
