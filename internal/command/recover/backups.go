package recover

import (
	"context"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// IgnoreBackupsFlag is the flag for Recovery.IgnoresBackups.
const IgnoreBackupsFlag = "ignore-backups"

// checkBackups refuses to recover from a survivor that lacks writes which the cluster has backed up.
func (r *Recovery) checkBackups(ctx context.Context, s recovery.Survivor) error {
	if r.IgnoresBackups || s.Member != r.plan.Chosen.Member {
		return nil
	}
	if r.backups == nil {
		r.backups = new(snapshots.CompareWithBackups(ctx, r.Settings(), r.latest.Disk))
	}

	c := *r.backups
	if !c.Lacks(datadir.Unapplied(r.Settings().Policy.DataDir, s.LastIndex)) {
		return nil
	}

	text := "the backups have changes of users or roles that this host's data lacks, such as the removal of a client"
	if later := c.Later.State().Revision; later > c.Own.Revision {
		text = fmt.Sprintf("this host's data ends at revision %d, but the backups have writes up to revision %d", c.Own.Revision, later)
	}

	refusal := recovery.Refusal{Reason: recovery.BackupAhead, Text: text + ": nothing was changed"}
	return refusal.WithHint(advice.Of("%s; or, if you cannot restore it, give up those writes: run this command again with --%s",
		risk.RestoreLater(r.Settings(), c, r.Settings().Policy.HasHook), IgnoreBackupsFlag))
}

// inspectBackups adds that a place with backups could not be searched. That must not prevent a recovery.
func (r *Recovery) inspectBackups(f *findings) {
	if r.backups == nil || r.backups.Unread == nil || !r.plan.MayLoseWrites() {
		return
	}
	w := advice.Warning{Text: fmt.Sprintf("the backups may have writes that this host lacks, but cannot be read: %v", r.backups.Unread)}
	f.Warnings = append(f.Warnings, w)
}
