package frequent

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// tick is one call of Ring.Advance.
type tick struct {
	Ring
	db      Database
	began   time.Time
	earlier snapcatalog.Checkpoints // of this host's last ticks
	index   *ringIndex
	newest  backup.Manifest // zero if the ring has no usable snapshot
	state   DatabaseState
	// chain is nil if the ring has no changes and needs none, or if chainErr says why it cannot be read.
	chain    *chain
	chainErr error
	// distrustsCaches means that a command has found the chain shorter than the writer has left it.
	distrustsCaches bool
	// followsUnreadable means that this host's last tick has failed on an unreadable file, which may therefore have rotted.
	followsUnreadable bool
	// pause says why a ring that saves changes lacks some writes.
	pause error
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

func (t *tick) run(ctx context.Context) (none Outcome, err error) {
	if t.index, err = readIndex(ctx, t.Store, t.Timeline.ID); err != nil {
		return none, err
	}

	isWriter := t.index.Claim.Allows(t.Member, t.index.age-t.Delay, t.Schedule)
	if err := t.reportDamage(ctx, isWriter); err != nil || !isWriter {
		return StoodBy, err
	}

	mayPostpone := len(t.index.Suspects) == 0
	if err := t.readNewest(ctx); err != nil {
		return none, err
	}

	backlog := snapring.Backlog{Saved: max(t.newest.Revision, t.newest.ChangesUntil), Current: t.state.Revision, Age: t.now().Sub(t.newest.Confirmed)}
	hasSameBasis := t.newest.Basis == "" || t.newest.Basis == t.basis(t.state)
	if mayPostpone && hasSameBasis && t.Schedule.MayPostpone(t.Delay, backlog, t.Compaction) {
		return Checkpointed, nil
	}

	if err := t.observe(ctx); err != nil {
		return none, err
	}
	return t.save(ctx)
}

// save saves the changes, and a snapshot if one is due.
func (t *tick) save(ctx context.Context) (Outcome, error) {
	outcome, unsaved := t.saveChanges(ctx)
	if isFinal(unsaved) {
		return StoodBy, unsaved
	}

	if !t.hasChanged() {
		t.newest.Confirmed = t.newest.Checkpoints.Last().Time
	} else if t.savesChanges() {
		t.pause = unsaved
	}

	hasFailed := unsaved != nil && !errors.Is(unsaved, errBreak)
	if need := t.needForSnapshot(unsaved); t.isDue(need) {
		if hasFailed {
			t.warn(fmt.Sprintf("saving a snapshot, because the changes were not saved: %v", unsaved))
		}
		return Snapshotted, t.snapshot(ctx, need)
	}

	switch err := t.renew(ctx); {
	case err != nil || !t.hasChanged():
		return outcome, err
	case hasFailed:
		return outcome, fmt.Errorf("the changes were not saved: %w", unsaved)
	case t.pause != nil:
		due := t.newest.Time.Add(t.Schedule.Interval(t.state.Size)).UTC().Format("15:04 MST")
		t.pause = fmt.Errorf("%w. The snapshot is due by %s, and until then only a manual one saves the writes", t.pause, due)
		t.warn(t.pause.Error())
	}
	return outcome, nil
}

func (t *tick) hasChanged() bool {
	return t.state.Revision != t.newest.Revision || t.state.Fingerprint != t.newest.Fingerprint
}

// isFinal reports whether an error ends this member's work on the timeline.
func isFinal(err error) bool {
	return errors.Is(err, bucket.ErrConflict) || errors.Is(err, backup.ErrWentBack) || errors.Is(err, backup.ErrOtherHistory)
}

// readNewest reads the newest intact snapshot, and then the state of the database.
func (t *tick) readNewest(ctx context.Context) (err error) {
	if err := t.index.rebuildIfNeeded(ctx); err != nil {
		return err
	}

	t.checkSuspects(ctx)
	t.newest, err = t.index.newest(ctx, t.Keys)
	if backup.IsUnreadable(err) && t.followsUnreadable {
		t.newest, err = t.giveUpNewest(ctx, err)
	}
	if err != nil {
		return err
	}

	t.state, err = t.db.State(ctx)
	return err
}

// observe reads the chain, and adds the checkpoints since the last write to the newest manifest.
func (t *tick) observe(ctx context.Context) (err error) {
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

	t.addCheckpoints()

	// An older release omits these, which would hide the next change of users, and keep the changes from bridging it.
	if t.state.Fingerprint == t.newest.Fingerprint {
		t.newest.AuthRevision, t.newest.HasAuth = t.state.AuthRevision, t.state.HasAuth
	}
	t.newest.HasOlderUsers = t.newest.AuthRevision != t.state.AuthRevision || t.newest.HasAuth != t.state.HasAuth

	if t.newest.Conditions == t.conditions(t.state) {
		t.newest.Basis = t.basis(t.state)
	}
	return nil
}

func (t *tick) addCheckpoints() {
	last := t.newest.Checkpoints.Last()
	if slots := snapring.Complete(t.index.Slots); last.Revision == 0 && len(slots) > 0 { // only a former secret has signed them
		last = snapcatalog.Checkpoint{Time: slots[len(slots)-1].Until, Revision: slots[len(slots)-1].Last()}
	}

	// The checkpoint of a tick that has written is there already, and the clocks of two hosts may differ a little.
	isMissing := func(c snapcatalog.Checkpoint) bool { return last.Revision != 0 && c.Time.Sub(last.Time) > time.Second }
	all := t.newest.Checkpoints.Extended(filter.Keep(t.earlier, isMissing), last.Revision, t.state.Revision)
	t.newest.Checkpoints = all.Add(snapcatalog.NewCheckpoint(t.state.Revision, t.now()))
}

func (t *tick) savesChanges() bool { return t.Schedule.SavesChanges(t.state.Size, t.newest.Size) }

func (t *tick) readChain(ctx context.Context) (*chain, error) {
	all := &segments{ring: t.Ring, read: map[string]openSegment{}, rereadsManifests: t.distrustsCaches}
	cache := t.takeCache()
	if cache != nil && cache.Listing.isRecent(t.now()) && !t.distrustsCaches {
		all.known, all.listing = cache.Segments, cache.Listing
		return all.chainAfter(ctx, t.newest)
	}

	files, err := t.Store.ListRings(ctx)
	if err != nil {
		return nil, err
	}
	if err := t.checkNewest(ctx, stampsOf(files)); err != nil {
		return nil, err
	}
	if err := all.load(ctx, files, cache, t.newest); err != nil {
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

	if err := t.shrink(ctx); err != nil {
		return Checkpointed, err
	}
	if !t.savesChanges() {
		return Checkpointed, errNoChain
	}

	before := t.chain.revision
	if err := t.extendChain(ctx); err != nil {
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

// shrink gives up what has expired or no longer fits.
func (t *tick) shrink(ctx context.Context) error {
	x, budget := t.index, t.index.limit(t.Budget)
	if t.savesChanges() { // otherwise each snapshot does this
		defer t.warnOfLoss(x, x.Dropped)
		x.setSegments(t.chain.list())
		demand := snapring.Demand{Budget: budget, Now: t.now(), AllReadBridges: t.AllReadBridges}
		incomplete := filter.Drop(x.Slots, snapring.Slot.IsComplete) // a former writer may still be at work on one
		if err := x.deleteAllBut(ctx, append(incomplete, snapring.Shrink(x.Slots, t.chain.list(), demand, maxDiscards)...)); err != nil {
			return err
		}
	}

	hadDamage := t.now().Sub(x.Damaged) < snapring.Retention
	return t.chain.discard(ctx, snapring.SurplusSegments(t.chain.list(), x.Slots, budget, hadDamage))
}

// changesTimeout makes a tick start again if its store hangs. What it has saved until then stays.
const changesTimeout = 10 * time.Minute

// extendChain keeps the claim while it works off a backlog.
func (t *tick) extendChain(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, changesTimeout, fmt.Errorf("it took longer than %s", changesTimeout))
	defer cancel()

	return whileTicking(ctx, t.Schedule.Tick(),
		func(ctx context.Context) error { return t.chain.extend(ctx, t.db, t.state, t.newest.Checkpoints) },
		func() error { return t.index.write(ctx) })
}

// needForSnapshot takes the result of saveChanges.
func (t *tick) needForSnapshot(unsaved error) snapring.Need {
	switch {
	case t.index.NeedsNewChain || t.newest.Name == "" || errors.Is(unsaved, errNewBasis):
		return snapring.Replaced
	case unsaved == nil && t.chain.isBridged:
		return snapring.Bridged
	case !t.hasChanged():
		return snapring.NoNeed
	case t.savesChanges() && errors.Is(unsaved, errBreak):
		return snapring.Interrupted
	case unsaved != nil || !t.AllReadChanges:
		return snapring.Routine
	}

	chain := snapring.Chain{SnapshotSize: t.newest.Size, Age: t.now().Sub(t.newest.Time), Segments: t.chain.after(t.newest)}
	if chain.NeedsSnapshot(t.index.limit(t.Budget)) {
		return snapring.Routine
	}
	return snapring.NoNeed
}

func (t *tick) isDue(need snapring.Need) bool {
	s, size := t.Schedule, t.state.Size
	backlog := snapring.Backlog{Saved: t.newest.Revision, Current: t.state.Revision, Age: t.now().Sub(t.newest.Time)}
	isOnSchedule := s.IsDue(size, backlog.Age) || s.IsOvertaken(size, backlog, t.Compaction)
	return (need != snapring.NoNeed && isOnSchedule) || s.IsDueEarly(size, need, t.index.Early, t.now())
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
