// Package frequent writes the frequent snapshots. Package backup reads them, together with the daily ones.
package frequent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// BacklogDir is the backup.Destination.BacklogDir of a ring in a bucket.
const BacklogDir = "/var/tmp"

// Ring is the frequent snapshots of a timeline, as one member writes them. Package snapring has the rules.
type Ring struct {
	backup.Destination
	Schedule   snapring.Schedule
	Budget     int64
	Compaction snapring.Compaction
	Member     joiner.ID

	// Warn is called when the ring begins to give up history early. It may be nil.
	Warn func(text string)

	clock func() time.Time // nil means time.Now
}

func (r Ring) now() time.Time {
	if r.clock == nil {
		return time.Now()
	}
	return r.clock()
}

// Database is the running etcd of a sound member.
type Database interface {
	// State fails without a quorum. A later Snapshot contains the revision that it returns.
	State(ctx context.Context) (DatabaseState, error)
	Snapshot(ctx context.Context) (Stream, error)
}

// DatabaseState is what decides whether a snapshot is needed.
type DatabaseState struct {
	Revision     int64
	Size         int64
	AuthRevision uint64
	// Fingerprint changes with all that needs a new snapshot but raises no revision, such as etcd's users.
	Fingerprint string
}

// Stream is a plain snapshot that a member has begun to send.
type Stream struct {
	io.WriterTo
	Size int64
	// Compacted is the revision of the last compaction, as read after the snapshot began.
	Compacted int64
	Close     func()
}

// Outcome is what Ring.Advance has done.
type Outcome int

// The outcomes.
const (
	StoodBy      Outcome = iota // another member writes to the ring
	Checkpointed                // the data is unchanged, or no snapshot is due
	Snapshotted
)

// Advance does the work of one tick of the timer. It writes nothing to etcd. After backup.ErrWentBack, the caller must start a new
// timeline.
func (r Ring) Advance(ctx context.Context, db Database) (Outcome, error) {
	if r.Store.NeedsSignature() && len(r.Recipients) == 0 {
		return StoodBy, backup.ErrPlain
	}
	outcome, err := r.advance(ctx, db)
	if errors.Is(err, bucket.ErrConflict) {
		return StoodBy, nil
	}
	return outcome, err
}

func (r Ring) advance(ctx context.Context, db Database) (Outcome, error) {
	index, err := readIndex(ctx, r.Store, r.Timeline.ID)
	if err != nil || !index.Claim.Allows(r.Member, index.age, r.Schedule) {
		return StoodBy, err
	}

	if err := index.rebuildIfNeeded(ctx); err != nil {
		return StoodBy, err
	}

	newest, err := index.newest(ctx, r.Keys)
	if err != nil {
		return StoodBy, err
	}

	state, err := db.State(ctx)
	if err != nil {
		return StoodBy, err
	}

	if state.Revision < newest.Checkpoints.Last().Revision {
		return StoodBy, backup.ErrWentBack
	}

	newest.Checkpoints = newest.Checkpoints.Add(snapcatalog.NewCheckpoint(state.Revision, r.now()))
	if state.Fingerprint == newest.Fingerprint {
		newest.AuthRevision = state.AuthRevision // an older release omits it, which would hide the next change of users
	}

	hasChanged := state.Revision != newest.Revision || state.Fingerprint != newest.Fingerprint
	backlog := snapring.Backlog{Saved: newest.Revision, Current: state.Revision, Age: r.now().Sub(newest.Time)}
	isDue := r.Schedule.IsDue(state.Size, backlog.Age) || r.Schedule.IsOvertaken(state.Size, backlog, r.Compaction)
	if hasChanged && isDue {
		err := r.snapshot(ctx, db, index, newest, state)
		if isStillWriter := !errors.Is(err, bucket.ErrConflict); err != nil && isStillWriter && newest.Name != "" {
			_ = r.Commit(ctx, newest) // with this checkpoint, the next snapshot can close the gap
		}
		return Snapshotted, err
	}

	if !hasChanged {
		newest.Confirmed = newest.Checkpoints.Last().Time
	}

	return Checkpointed, r.renew(ctx, index, newest)
}

// renew replaces the manifest of the newest snapshot.
func (r Ring) renew(ctx context.Context, index *ringIndex, m backup.Manifest) error {
	index.Claim = snapring.Claim{Member: r.Member}
	i := indexOf(index.Slots, m.Name)
	renewed := slotOf(m)
	renewed.Extra = index.Slots[i].Extra
	index.Slots[i] = renewed

	if err := index.write(ctx); err != nil {
		return err
	}
	return r.Commit(ctx, m)
}

func (r Ring) describe(state DatabaseState, previous backup.Manifest) backup.Manifest {
	now := previous.Checkpoints.Last().Time
	m := r.Describe(state.Revision, now)
	m.Confirmed = now
	m.Checkpoints = previous.Checkpoints
	m.Fingerprint = state.Fingerprint

	m.AuthRevision, m.AuthChanged = state.AuthRevision, previous.AuthChanged
	if previous.AuthRevision != 0 && previous.AuthRevision != state.AuthRevision {
		m.AuthChanged = state.Revision
	}
	return m
}

// snapshot takes a slot out of the index, overwrites it, and puts it back. Wherever it fails or is killed, only that slot is
// lost, because the others that it gives up are deleted last, unless the disk needs their space.
func (r Ring) snapshot(ctx context.Context, db Database, index *ringIndex, previous backup.Manifest, state DatabaseState) error {
	defer r.warnOfLoss(index, index.Dropped)
	demand := index.measureRoom(r.Budget, state.Size, r.now())
	demand.Age = r.now().Sub(previous.Confirmed)
	kept, freed := snapring.MakeRoom(index.Slots, demand)
	if demand.Missing > 0 {
		if err := index.deleteAllBut(ctx, kept); err != nil {
			return err
		}
	}

	m := r.describe(state, previous)
	m.Name = nextSlot(r.Timeline.ID, len(r.Recipients) > 0, kept, freed)
	index.Claim = index.Claim.Begin(r.Member)
	index.beginOverwrite(m.Name)
	if err := index.write(ctx); err != nil {
		return err
	}

	var meanwhile []snapcatalog.Checkpoint
	err := whileTicking(ctx, r.Schedule.Tick(),
		func(ctx context.Context) error { return r.overwrite(ctx, db, &m) },
		func() error {
			if state, err := db.State(ctx); err == nil {
				meanwhile = append(meanwhile, snapcatalog.NewCheckpoint(state.Revision, r.now()))
			}
			return index.write(ctx)
		})
	if err != nil {
		return err
	}

	for _, c := range meanwhile {
		m.Checkpoints = m.Checkpoints.Add(c)
	}

	if err := r.Commit(ctx, m); err != nil {
		return err
	}

	slot := slotOf(m)
	index.Regular = cmp.Or(index.Regular, previous.Time)
	slot.Extra = !r.Schedule.IsDue(state.Size, r.now().Sub(index.Regular))
	if !slot.Extra {
		index.Regular = time.Time{}
	}

	if err := index.deleteAllBut(ctx, append(kept, slot)); err != nil {
		return err
	}

	index.Claim.Attempts = 0
	return index.write(ctx)
}

// warnOfLoss stays quiet if the window had shrunk already, because a large database loses a snapshot with each compaction.
func (r Ring) warnOfLoss(index *ringIndex, droppedBefore time.Time) {
	hasShrunk := func(dropped time.Time) bool { return snapring.WindowOf(index.Slots, dropped, r.now()).Shrunk }
	if isNews := hasShrunk(index.Dropped) && !hasShrunk(droppedBefore); isNews && r.Warn != nil {
		r.Warn(fmt.Sprintf("the frequent snapshots up to %s were given up early, because their budget or their disk is too small",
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
