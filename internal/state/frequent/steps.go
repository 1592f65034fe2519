package frequent

// These steps of a tick write to the store. snapshot.go has the one that saves a snapshot.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

func (t *tick) renewClaim(ctx context.Context) error {
	t.index.Claim = t.index.Claim.For(t.Member)
	return t.index.write(ctx)
}

// prune goes on if a file cannot be deleted, because saving the changes matters more. The next tick tries again.
func (t *tick) prune(ctx context.Context, step snapring.Step) {
	x := t.index
	defer t.warnOfLoss(x, x.Dropped)
	for _, d := range t.damaged[:min(len(t.damaged), snapring.MaxDiscards)] {
		if t.discard(ctx, d.name) {
			t.warn(fmt.Sprintf("deleted %s, which was damaged: it %v", t.Store.Location(d.name), d.fault))
			x.Suspects = slices.DeleteFunc(x.Suspects, func(name string) bool { return name == d.name })
		}
	}

	t.discardSlots(ctx, x.Slots, step.Kept)
	x.setSlots(step.Kept)

	for _, s := range step.Surplus[:min(len(step.Surplus), snapring.MaxDiscards)] {
		if t.discard(ctx, s.Name) {
			t.chain.forget(s.Name)
		}
	}
	t.recordSegments()
}

// discardSlots deletes the snapshots that are not kept. If one stays, the next listing puts it back into the index.
func (t *tick) discardSlots(ctx context.Context, all, kept []snapring.Slot) {
	for _, s := range all {
		if indexOf(kept, s.Name) < 0 {
			t.discard(ctx, s.Name)
		}
	}
}

// discard deletes a file, or warns.
func (t *tick) discard(ctx context.Context, name string) (isGone bool) {
	err := t.Store.Discard(ctx, name)
	if err != nil {
		t.warn(fmt.Sprintf("%s is no longer needed, but was not deleted: %v", t.Store.Location(name), err))
		t.chain.isUncertain = true
	}
	return err == nil
}

// changesTimeout makes a tick start again if its store hangs. What it has saved until then stays.
const changesTimeout = 10 * time.Minute

// saveChanges extends the chain to the database's revision. It renews the claim while it works off a backlog.
func (t *tick) saveChanges(ctx context.Context) error {
	if t.chain.areUnknown { // the database has become large during this tick
		return errors.New("the files with changes cannot be listed")
	}

	ctx, cancel := context.WithTimeoutCause(ctx, changesTimeout, fmt.Errorf("it took longer than %s", changesTimeout))
	defer cancel()

	before := t.chain.revision
	err := whileTicking(ctx, t.Schedule.Tick(),
		func(ctx context.Context) error { return t.chain.extend(ctx, t.db, t.state, t.progress.checkpoints) },
		func() error { return t.index.write(ctx) })
	t.recordSegments()
	switch {
	case errors.Is(err, errCompacted) && t.chain.hasUnreadableAfter(t.chain.revision):
		// This is no break yet, because the store may deliver that segment again.
		return fmt.Errorf("the file with the changes after revision %d cannot be read, and etcd has compacted them",
			t.chain.revision)
	case err != nil:
		return err
	}

	t.progress.confirmed = t.progress.checkpoints.Last().Time
	if t.chain.revision > t.newest.Revision {
		t.progress.changesUntil = t.chain.revision
	}
	if t.chain.revision > before {
		t.outcome = SavedChanges
	}
	return nil
}

// pauseError says why writes stay unsaved until the next snapshot, although nothing has failed.
type pauseError struct{ error }

func (e pauseError) Unwrap() error { return e.error }

// confirm ends a tick without a snapshot. It renews the claim, and then the manifest of the newest snapshot.
func (t *tick) confirm(ctx context.Context, step snapring.Step) error {
	t.chain.writeIndexIfStale(ctx)
	m := t.renewedManifest()
	t.index.renewSlot(m)
	t.index.Claim = snapring.Claim{Member: t.Member}
	if err := t.index.write(ctx); err != nil {
		return err
	}
	if err := t.Commit(ctx, m); err != nil {
		return err
	}

	switch {
	case step.HasFailed:
		return fmt.Errorf("the changes were not saved: %w", t.unsaved)
	case step.IsPause:
		due := m.Time.Add(t.Schedule.Interval(t.state.Size)).UTC().Format("15:04 MST")
		return pauseError{fmt.Errorf("%w. The snapshot is due by %s, and until then only a manual one saves the writes",
			cmp.Or(t.unsaved, errNoChain), due)}
	}
	return nil
}

// renewedManifest returns the manifest of the newest snapshot with the progress of this tick.
func (t *tick) renewedManifest() backup.Manifest {
	m := t.newest
	m.Checkpoints, m.Confirmed, m.ChangesUntil = t.progress.checkpoints, t.progress.confirmed, t.progress.changesUntil
	m.HasOlderUsers = m.AuthRevision != t.state.AuthRevision || m.HasAuth != t.state.HasAuth
	return m
}
