// Package frequent writes the frequent snapshots. Package backup reads them, together with the daily ones.
package frequent

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"filippo.io/age"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/rules/ring"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// Ring is the frequent snapshots of a timeline, as one member writes them. Package ring has the rules.
type Ring struct {
	Store      backup.Store
	Keys       signed.Keys
	Recipients []age.Recipient
	Schedule   ring.Schedule
	Budget     int64

	Timeline catalog.Timeline
	Cluster  joiner.Cluster // for the names of its members, and its version
	Origin   joiner.ID      // see backup.Manifest
	Member   joiner.ID
}

// Database is the running etcd of a sound member.
type Database interface {
	// State fails without a quorum. A later Snapshot contains the revision that it returns.
	State(ctx context.Context) (DatabaseState, error)
	Snapshot(ctx context.Context) (Stream, error)
}

// DatabaseState is what decides whether a snapshot is needed.
type DatabaseState struct {
	Revision int64
	Size     int64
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
	index, err := readIndex(ctx, storeOf(r.Store), r.Timeline.ID)
	if err != nil || !index.Claim.Allows(r.Member, index.age, r.Schedule) {
		return StoodBy, err
	}
	if err := index.rebuildIfLost(ctx); err != nil {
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
	newest.Checkpoints = newest.Checkpoints.Add(catalog.NewCheckpoint(state.Revision, time.Now()))
	hasChanged := state.Revision != newest.Revision || state.Fingerprint != newest.Fingerprint
	if hasChanged && r.Schedule.IsDue(state.Size, time.Since(newest.Time)) {
		return Snapshotted, r.snapshot(ctx, db, index, r.describe(state, newest.Checkpoints), state.Size)
	}
	if !hasChanged {
		newest.Confirmed = newest.Checkpoints.Last().Time
	}
	return Checkpointed, r.renew(ctx, index, newest)
}

// renew replaces the manifest of the newest snapshot.
func (r Ring) renew(ctx context.Context, index *ringIndex, m backup.Manifest) error {
	index.Claim = ring.Claim{Member: r.Member}
	index.Slots[slices.IndexFunc(index.Slots, func(s ring.Slot) bool { return s.Name == m.Name })] = slotOf(m)
	if err := index.write(ctx); err != nil {
		return err
	}
	return r.Store.Put(ctx, m.Name+backup.ManifestSuffix, m.Sign(r.Keys))
}

func (r Ring) describe(state DatabaseState, checkpoints catalog.Checkpoints) backup.Manifest {
	now := checkpoints.Last().Time
	return backup.Manifest{
		Format: backup.ManifestFormat, Directory: r.Store.SignedAs(), Cluster: r.Timeline.Cluster, Origin: r.Origin, Timeline: r.Timeline,
		Members: backup.MemberNames(r.Cluster.Members), Etcd: r.Cluster.Version, Quorum: true,
		Revision: state.Revision, Time: now.Truncate(time.Second), Confirmed: now, Checkpoints: checkpoints, Fingerprint: state.Fingerprint,
	}
}

// snapshot takes a slot out of the index, overwrites it, and puts it back. Wherever it is killed, only that slot is lost.
func (r Ring) snapshot(ctx context.Context, db Database, index *ringIndex, m backup.Manifest, size int64) error {
	budget := min(r.Budget, index.store.spaceForRing(ring.TotalSize(index.Slots)))
	kept, freed := ring.MakeRoom(index.Slots, ring.Demand{DatabaseSize: size, Budget: budget, Now: time.Now()})
	m.Name = nextSlot(r.Timeline.ID, len(r.Recipients) > 0, kept, freed)
	index.Claim, index.Slots = index.Claim.Begin(r.Member), slices.Concat(freed, kept)
	if err := index.write(ctx); err != nil {
		return err
	}
	var meanwhile []catalog.Checkpoint
	err := whileTicking(ctx, r.Schedule.Tick(),
		func(ctx context.Context) error { return r.overwrite(ctx, db, freed, &m) },
		func() error {
			if state, err := db.State(ctx); err == nil {
				meanwhile = append(meanwhile, catalog.NewCheckpoint(state.Revision, time.Now()))
			}
			return index.write(ctx)
		})
	if err != nil {
		return err
	}
	for _, c := range meanwhile {
		m.Checkpoints = m.Checkpoints.Add(c)
	}
	if err := r.Store.Put(ctx, m.Name+backup.ManifestSuffix, m.Sign(r.Keys)); err != nil {
		return err
	}
	index.Claim.Attempts, index.Slots = 0, append(kept, slotOf(m))
	return index.write(ctx)
}

// overwrite writes a snapshot to the slot that m names, and completes m. It empties the other freed slots.
func (r Ring) overwrite(ctx context.Context, db Database, freed []ring.Slot, m *backup.Manifest) error {
	for _, s := range freed {
		if s.Name == m.Name {
			continue
		}
		if err := storeOf(r.Store).emptySlot(ctx, s.Name); err != nil {
			return err
		}
	}
	plain, err := db.Snapshot(ctx)
	if err != nil {
		return err
	}
	defer plain.Close()
	if plain.Compacted > m.Revision { // it could not be rewound to the revision of its manifest
		return errors.New("the snapshot was not saved, because etcd was compacted just as it began")
	}
	packed := snapfile.Pack(snapfile.Compressed(plain), r.Recipients)
	defer packed.Close()
	if err := storeOf(r.Store).putSnapshot(ctx, m.Name, packed, plain.Size); err != nil {
		return fmt.Errorf("the snapshot was not saved: %w", err)
	}
	m.SetDigest(packed.Digest())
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
