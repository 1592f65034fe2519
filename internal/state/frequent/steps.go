package frequent

// These steps of a tick write to the store. snapshot.go has the one that saves a snapshot.

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

func (t *tick) repair(ctx context.Context) {
	for _, name := range t.damaged {
		if err := t.Store.Discard(ctx, name); err != nil {
			t.warn(fmt.Sprintf("%s cannot be deleted: %v", t.Store.Location(name), err))
		}
	}
	if t.chain != nil && t.chain.isIndexStale {
		t.unsaved = t.chain.writeIndex(ctx)
	}
}

func (t *tick) renewClaim(ctx context.Context) error {
	t.index.Claim = snapring.Claim{Member: t.Member}
	return t.index.write(ctx)
}

func (t *tick) prune(ctx context.Context, step snapring.Step) error {
	defer func() { t.index.setSegments(t.chain.list()) }()
	defer t.warnOfLoss(t.index, t.index.Dropped)
	t.index.setSegments(t.chain.list())
	if err := t.index.deleteAllBut(ctx, step.Kept); err != nil {
		return err
	}
	return t.chain.discard(ctx, step.Surplus)
}

// changesTimeout makes a tick start again if its store hangs. What it has saved until then stays.
const changesTimeout = 10 * time.Minute

// saveChanges extends the chain to the database's revision. It renews the claim while it works off a backlog.
func (t *tick) saveChanges(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, changesTimeout, fmt.Errorf("it took longer than %s", changesTimeout))
	defer cancel()

	before := t.chain.revision
	err := whileTicking(ctx, t.Schedule.Tick(),
		func(ctx context.Context) error { return t.chain.extend(ctx, t.db, t.state, t.progress.checkpoints) },
		func() error { return t.index.write(ctx) })
	t.index.setSegments(t.chain.list())
	if err != nil {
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
	m := t.renewedManifest()
	t.index.renewSlot(m)
	if err := t.renewClaim(ctx); err != nil {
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
