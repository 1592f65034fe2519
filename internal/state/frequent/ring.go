package frequent

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/joiner"
)

// BacklogDir is the backup.Destination.BacklogDir of a ring in a bucket.
const BacklogDir = "/var/tmp"

// Ring is the frequent snapshots of a timeline, as one member writes them. Package snapring has the rules.
type Ring struct {
	backup.Destination
	Schedule   snapring.Schedule
	Delay      time.Duration // see snapring.Schedule.Delay
	Budget     int64
	Compaction snapring.Compaction
	Member     joiner.ID
	Outvoted   []joiner.ID // sorted
	IsFull     bool        // the cluster has the alarm NOSPACE
	Local      LocalState

	// Warn is called when the ring loses history early, or finds a file damaged or unreadable. It may be nil.
	Warn func(text string)

	clock func() time.Time // nil means time.Now
}

func (r Ring) now() time.Time {
	if r.clock == nil {
		return time.Now()
	}
	return r.clock()
}

func (r Ring) warn(text string) {
	if r.Warn != nil {
		r.Warn(text)
	}
}

// Database is the running etcd of a sound member.
type Database interface {
	// State fails without a quorum. A later Snapshot contains the revision that it returns.
	State(ctx context.Context) (DatabaseState, error)
	Snapshot(ctx context.Context) (Stream, error)
	// Changes returns the next piece after a revision, up to one that State has returned.
	Changes(ctx context.Context, after, until int64) (changes.Reading, error)
}

// DatabaseState is what decides whether a snapshot is needed.
type DatabaseState struct {
	Revision     int64
	Size         int64
	AuthRevision uint64
	HasAuth      bool
	Versions     string // see keyspace.Versions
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
	SavedChanges
)

// Advance does the work of one tick of the timer. It writes nothing to etcd. After backup.ErrWentBack or
// backup.ErrOtherHistory, the caller must start a new timeline.
func (r Ring) Advance(ctx context.Context, db Database) (Outcome, error) {
	if r.Store.NeedsSignature() && len(r.Recipients) == 0 {
		return StoodBy, backup.ErrPlain
	}

	t := &tick{Ring: r, db: db, began: r.now(), reports: r.Local.damaged(), outcome: Checkpointed}
	if err := t.recordCheckpoint(ctx); err != nil {
		r.Local.RecordPause(t.began, err)
		return StoodBy, err
	}

	before := r.Local.Pause()
	t.failingSince = cmp.Or(before.Since, t.began)
	t.hasFailedBefore = before.IsOfChain || !r.Local.exists() // without a record, no tick would be the second
	if r.Schedule == 0 {                                      // a set interval leaves more time for a snapshot
		// A tick that hangs or is killed cannot record that, so the pause is recorded in advance.
		r.Local.writePause(r.Local.pauseUntil(t.began))
	}

	outcome, err := t.run(ctx)
	switch {
	case ctx.Err() != nil || errors.Is(err, errDefragmenting): // neither lasts until the next tick
		r.Local.writePause(before)
	case err == nil || isFinal(err):
		r.Local.writePause(snapcatalog.Pause{})
	default:
		r.Local.recordPause(t.began, err, t.chainState() == snapring.Failing)
	}

	switch _, isPause := errors.AsType[pauseError](err); {
	case errors.Is(err, bucket.ErrConflict):
		// Another member has written the index during this tick, as when it takes the claim over.
		return StoodBy, nil
	case isPause:
		r.warn(err.Error())
	case err != nil:
		return outcome, err
	}

	t.saveCache()
	return outcome, nil
}

// recordCheckpoint comes first, because the store may be down, or have another writer.
func (t *tick) recordCheckpoint(ctx context.Context) error {
	if t.Local == "" {
		return nil
	}

	state, err := t.db.State(ctx)
	if err == nil {
		t.earlier = t.Local.addCheckpoint(t.Timeline.ID, snapcatalog.NewCheckpoint(state.Revision, t.now()))
	}
	return err
}
