package frequent

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
)

// tick is one call of Ring.Advance.
type tick struct {
	Ring
	db     Database
	index  *ringIndex
	newest backup.Manifest // zero if the ring has no usable snapshot
	state  DatabaseState
	// chain is nil if the ring has no changes and needs none, or if chainErr says why it cannot be read.
	chain    *chain
	chainErr error
}

func (t *tick) run(ctx context.Context) (outcome Outcome, err error) {
	t.index, err = readIndex(ctx, t.Store, t.Timeline.ID)
	if err != nil || !t.index.Claim.Allows(t.Member, t.index.age, t.Schedule) {
		return StoodBy, err
	}

	if err := t.observe(ctx); err != nil {
		return StoodBy, err
	}

	outcome, unsaved := t.saveChanges(ctx)
	if isFinal(unsaved) {
		return StoodBy, unsaved
	}

	hasChanged := t.state.Revision != t.newest.Revision || t.state.Fingerprint != t.newest.Fingerprint
	hasFailed := unsaved != nil && !errors.Is(unsaved, errNoChain) && !errors.Is(unsaved, errBreak)
	if t.needsSnapshot(hasChanged, unsaved) {
		if hasFailed {
			t.warn(fmt.Sprintf("saving a snapshot, because the changes were not saved: %v", unsaved))
		}
		return Snapshotted, t.snapshot(ctx)
	}

	if !hasChanged {
		t.newest.Confirmed = t.newest.Checkpoints.Last().Time
	}

	switch err := t.renew(ctx); {
	case err != nil || !hasChanged:
		return outcome, err
	case hasFailed:
		return outcome, fmt.Errorf("the changes were not saved: %w", unsaved)
	case errors.Is(unsaved, errBreak):
		t.warn(unsaved.Error())
	}
	return outcome, nil
}

// isFinal reports whether an error ends this member's work on the timeline.
func isFinal(err error) bool {
	return errors.Is(err, bucket.ErrConflict) || errors.Is(err, backup.ErrWentBack) || errors.Is(err, backup.ErrOtherHistory)
}

// observe reads the ring and then the database, and adds a checkpoint to the newest manifest.
func (t *tick) observe(ctx context.Context) (err error) {
	if err := t.index.rebuildIfNeeded(ctx); err != nil {
		return err
	}
	if t.newest, err = t.index.newest(ctx, t.Keys); err != nil {
		return err
	}
	if t.state, err = t.db.State(ctx); err != nil {
		return err
	}

	// The revision is read last, because it must not be lower than one that another writer has saved.
	if t.savesChanges() || t.index.HasSegments {
		t.chain, t.chainErr = t.readChain(ctx)
		if t.state, err = t.db.State(ctx); err != nil {
			return err
		}
	}

	if t.state.Revision < t.newest.Checkpoints.Last().Revision {
		return backup.ErrWentBack
	}

	t.newest.Checkpoints = t.newest.Checkpoints.Add(snapcatalog.NewCheckpoint(t.state.Revision, t.now()))
	if t.state.Fingerprint == t.newest.Fingerprint {
		t.newest.AuthRevision = t.state.AuthRevision // an older release omits it, which would hide the next change of users
	}
	return nil
}

func (t *tick) savesChanges() bool { return t.Schedule.SavesChanges(t.state.Size, t.newest.Size) }

// readChain turns to the snapshot before the newest one if that is damaged.
func (t *tick) readChain(ctx context.Context) (*chain, error) {
	files, err := t.Store.ListRings(ctx)
	if err != nil {
		return nil, err
	}

	for stamps := stampsOf(files); t.newest.Name != ""; {
		isIntact, err := t.index.checkStamp(ctx, t.newest, stamps[t.newest.Name])
		if err != nil {
			return nil, err
		}
		if isIntact {
			break
		}

		t.warn(t.Store.Location(t.newest.Name) + " is given up, because it does not match its manifest")
		if t.newest, err = t.index.newest(ctx, t.Keys); err != nil {
			return nil, err
		}
	}

	all, err := t.readSegments(ctx, files, t.newest)
	if err != nil {
		return nil, err
	}
	return all.chainAfter(ctx, t.newest)
}

// saveChanges returns nil if the newest snapshot and its changes have the current revision.
func (t *tick) saveChanges(ctx context.Context) (Outcome, error) {
	if t.chain == nil {
		return Checkpointed, cmp.Or(t.chainErr, errNoChain)
	}
	defer func() { t.index.setSegments(t.chain.list()) }()

	if t.index.Claim.Member != t.Member { // two members must not choose the same name for a segment
		t.index.Claim = snapring.Claim{Member: t.Member}
		if err := t.index.write(ctx); err != nil {
			return StoodBy, err
		}
	}

	if err := t.chain.discardSurplus(ctx, t.index.Slots, t.index.limit(t.Budget)); err != nil {
		return Checkpointed, err
	}
	if !t.savesChanges() {
		return Checkpointed, errNoChain
	}

	before := t.chain.revision
	if err := t.chain.extend(ctx, t.db, t.state, t.newest.Checkpoints); err != nil {
		return Checkpointed, err
	}

	t.newest.Confirmed = t.newest.Checkpoints.Last().Time
	if t.chain.revision > t.newest.Revision {
		t.newest.ChangesUntil = t.chain.revision
	}
	if t.chain.revision == before {
		return Checkpointed, nil
	}
	return SavedChanges, nil
}

// needsSnapshot never asks for more snapshots than the schedule does. If the changes are saved, it asks for far fewer.
func (t *tick) needsSnapshot(hasChanged bool, unsaved error) bool {
	backlog := snapring.Backlog{Saved: t.newest.Revision, Current: t.state.Revision, Age: t.now().Sub(t.newest.Time)}
	isDue := t.Schedule.IsDue(t.state.Size, backlog.Age) || t.Schedule.IsOvertaken(t.state.Size, backlog, t.Compaction)
	if !hasChanged || !isDue {
		return false
	}
	if unsaved != nil || !t.AllReadChanges {
		return true
	}

	chain := snapring.Chain{SnapshotSize: t.newest.Size, Age: backlog.Age, Segments: t.chain.after(t.newest)}
	return chain.NeedsSnapshot(t.index.limit(t.Budget))
}

// renew replaces the manifest of the newest snapshot.
func (t *tick) renew(ctx context.Context) error {
	t.index.Claim = snapring.Claim{Member: t.Member}
	t.index.renewSlot(t.newest)
	if err := t.index.write(ctx); err != nil {
		return err
	}
	return t.Commit(ctx, t.newest)
}
