package frequent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

// saveSnapshot ends a tick with a snapshot.
func (t *tick) saveSnapshot(ctx context.Context, step snapring.Step) error {
	if t.chainState() == snapring.Failing {
		t.warn(fmt.Sprintf("saving a new snapshot, because of this error: %v", t.unsaved))
	}

	err := t.replaceSlot(ctx, step)
	if err == nil {
		return nil
	}

	// With this tick's checkpoint, the next snapshot can close the gap.
	if isStillWriter := !errors.Is(err, bucket.ErrConflict); isStillWriter && indexOf(step.Kept, t.newest.Name) >= 0 {
		_ = t.Commit(ctx, t.renewedManifest())
	}
	return snapshotError{err}
}

// snapshotError marks the failure of a snapshot, as opposed to one of the changes.
type snapshotError struct{ error }

func (e snapshotError) Unwrap() error { return e.error }

// replaceSlot takes a slot out of the index, overwrites it, and puts it back. Wherever it fails or is killed, only that
// slot is lost, because the other freed ones are deleted last, unless the disk needs their space.
func (t *tick) replaceSlot(ctx context.Context, step snapring.Step) error {
	x, plan := t.index, step.Snapshot
	defer t.warnOfLoss(x, x.Dropped)
	x.Share = plan.Share
	if plan.DeletesFirst { // the disk may be too full even for the index
		t.discardSlots(ctx, x.Slots, step.Kept)
		x.setSlots(step.Kept)
	}

	m := t.describe(t.state, t.renewedManifest())
	m.Name = nextSlot(t.Timeline.ID, len(t.Recipients) > 0, step.Kept, plan.Freed)
	x.Claim = x.Claim.Begin(t.Member)
	x.beginOverwrite(m.Name)
	if err := x.write(ctx); err != nil {
		return err
	}

	t.chain.writeIndexIfStale(ctx)
	if err := t.writeAndCommit(ctx, &m, step.IsPause); err != nil {
		return err
	}

	slot := slotOf(m)
	slot.Extra = plan.IsExtra
	if t.savesChanges() { // any other snapshot is soon followed by the next
		files, _ := t.Store.ListRings(ctx) // without a stamp, the next listing records one
		slot.Stamp = stampsOf(files)[m.Name]
	}

	before := x.Slots
	x.setSlots(append(slices.Clip(step.Kept), slot))
	t.recordSegments()
	x.Index = x.AfterSnapshot(plan, t.began)
	if err := x.write(ctx); err != nil {
		return err
	}

	t.discardSlots(ctx, before, x.Slots)
	return nil
}

// writeAndCommit goes on with the work of the ticks for as long as the snapshot takes.
func (t *tick) writeAndCommit(ctx context.Context, m *backup.Manifest, isPause bool) error {
	savesChanges := t.savesChanges()
	if savesChanges {
		savesChanges = t.chain.beginAt(ctx, t.db, t.state, m) == nil // the snapshot matters more
		t.chain.awaitsSnapshot = isPause || t.newest.Basis != m.Basis
	}

	var meanwhile snapcatalog.Checkpoints
	err := whileTicking(ctx, t.Schedule.Tick(),
		func(ctx context.Context) error { return t.overwrite(ctx, t.db, m) },
		func() error {
			state, unknown := t.db.State(ctx)
			checkpoint := snapcatalog.NewCheckpoint(state.Revision, t.now())
			err := t.index.write(ctx)
			// etcd has not answered, as during an election. That costs a checkpoint, but not the snapshot.
			if unknown != nil {
				return err
			}

			meanwhile = append(meanwhile, checkpoint)
			t.progress.checkpoints = t.progress.checkpoints.Add(checkpoint)
			if err == nil && savesChanges && !t.chain.areUnknown {
				t.saveMeanwhile(ctx, state)
			}
			return err
		})
	if err != nil {
		return err
	}

	for _, c := range meanwhile {
		m.Checkpoints = m.Checkpoints.Add(c)
		if savesChanges && c.Revision <= t.chain.revision {
			m.Confirmed = c.Time
		}
	}
	return t.Commit(ctx, *m)
}

var errSlowSnapshot = errors.New("the changes need a new snapshot, which is still being saved")

// saveMeanwhile saves the changes during a snapshot. After a failure, the next tick catches up.
func (t *tick) saveMeanwhile(ctx context.Context, state DatabaseState) {
	err := t.chain.extend(ctx, t.db, state, t.progress.checkpoints)
	if t.chain.awaitsSnapshot {
		// No restore can use these changes until their snapshot is complete, so they are not confirmed yet.
		err = errSlowSnapshot
	}

	now := t.progress.checkpoints.Last().Time
	if err == nil {
		t.progress.confirmed = now
		err = t.Commit(ctx, t.renewedManifest())
	}
	if err != nil {
		t.Local.RecordPause(now, err)
	}
}

func (r Ring) describe(state DatabaseState, previous backup.Manifest) backup.Manifest {
	now := previous.Checkpoints.Last().Time
	m := r.Describe(state.Revision, now)
	m.Confirmed = now
	m.Checkpoints = previous.Checkpoints
	m.Fingerprint, m.HasAuth = state.Fingerprint, state.HasAuth

	m.AuthRevision, m.AuthChanged = state.AuthRevision, previous.AuthChanged
	if previous.AuthRevision != 0 && previous.AuthRevision != state.AuthRevision {
		m.AuthChanged = state.Revision
	}
	return m
}

// warnOfLoss stays quiet if the window had shrunk already, because a large database loses a snapshot with each compaction.
func (r Ring) warnOfLoss(index *ringIndex, droppedBefore time.Time) {
	hasShrunk := func(dropped time.Time) bool { return snapring.WindowOf(index.Slots, dropped, r.now()).Shrunk }
	if isNews := hasShrunk(index.Dropped) && !hasShrunk(droppedBefore); isNews {
		r.warn(fmt.Sprintf("the frequent snapshots up to %s were deleted early, because their budget or disk is too small",
			index.Dropped.Local().Format(time.DateTime+" MST")))
	}
}

// overwrite writes a snapshot to the slot that m names, and completes m.
func (r Ring) overwrite(ctx context.Context, db Database, m *backup.Manifest) error {
	plain, err := db.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer plain.Close()

	if plain.Compacted > m.Revision { // it could not be rewound to the revision of its manifest
		return errors.New("the snapshot was not saved, because etcd was compacted just as it began")
	}

	if err := r.Write(ctx, m, snapfile.Compressed(plain), plain.Size); err != nil {
		return fmt.Errorf("the snapshot was not saved: %w", err)
	}

	m.Oldest, m.Checkpoints = max(plain.Compacted, 1), m.Checkpoints.From(plain.Compacted)
	return nil
}

// whileTicking runs work, and calls renewClaim at each interval. It cancels the work if another member has taken over.
func whileTicking(ctx context.Context, interval time.Duration, work func(context.Context) error, renewClaim func() error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	done := make(chan error)
	go func() { done <- work(ctx) }()
	for ticks := time.Tick(interval); ; {
		select {
		case err := <-done:
			return err
		case <-ticks:
		}
		if err := renewClaim(); errors.Is(err, bucket.ErrConflict) {
			cancel()
			<-done //nolint:errcheck // the work was cancelled
			return err
		}
	}
}
