package snapshot

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// Pruning is the plan and the output of snapshot prune.
type Pruning struct {
	Snapshots  []Snapshot `json:"snapshots"` // to delete
	Size       int64      `json:"size"`
	Kept       int        `json:"kept"`
	Unverified int        `json:"unverified"` // among the kept ones
	DryRun     bool       `json:"dry_run"`

	now      time.Time
	segments []backup.StoredSegment // that only these snapshots need
}

// PlanPruning plans to delete those of the prunable snapshots that the query selects.
func PlanPruning(l backup.Listing, prunable []backup.Stored, q snapcatalog.Query) Pruning {
	p := Pruning{Snapshots: []Snapshot{}, now: q.Now}
	prunable = filter.Keep(prunable, func(s backup.Stored) bool { return q.Timeline == "" || s.Timeline.ID == q.Timeline })
	for _, s := range prunable {
		p.Snapshots = append(p.Snapshots, rowOf(s))
		p.Size += s.Size
	}

	p.segments = l.SegmentsFreedBy(prunable)
	for _, s := range p.segments {
		p.Size += s.Size
	}

	for _, s := range l.Snapshots {
		// The summary advises a secret for these. That would not help if the store has failed to deliver the manifest,
		// so such snapshots are not counted.
		if s.Unverified != nil && !s.HasUnreadableManifest() {
			p.Unverified++
		}
	}

	p.Kept = len(l.Snapshots) - len(p.Snapshots)
	return p
}

func (p Pruning) summary() []string {
	lines := []string{fmt.Sprintf("%s to delete (%s), and %d to keep.", format.Count(len(p.Snapshots), "snapshot", "snapshots"), format.Bytes(p.Size), p.Kept)}
	if p.Unverified > 0 {
		lines = append(lines, fmt.Sprintf("Unverified snapshots (%d) are never deleted. To verify them, pass --secret-file or --former-secret-file.", p.Unverified))
	}
	if p.DryRun {
		lines = append(lines, "Nothing was changed.")
	}
	return lines
}

// Delete carries out the plan. It is safe to interrupt it.
func (p Pruning) Delete(ctx context.Context, meter *progress.Meter) error {
	var freed atomic.Int64
	defer meter.Start(progress.Task{What: "deleting snapshots", Size: p.Size, Done: freed.Load})()
	errAfter := func(deleted int, cause error) error {
		return exit.NotNow(fmt.Errorf("only %d of %d snapshots were deleted: %w", deleted, len(p.Snapshots), cause)).
			WithHintf("run the command again, with credentials that may delete, which hosts usually lack")
	}

	// The segments are deleted first, because a second run finds them only through the snapshots that they belong to.
	for _, s := range p.segments {
		if err := s.Delete(ctx); err != nil {
			return errAfter(0, err)
		}
		freed.Add(s.Size)
	}

	for i, s := range p.Snapshots {
		if err := s.stored.Delete(ctx); err != nil {
			return errAfter(i, err)
		}
		freed.Add(s.Size)
	}
	return nil
}
