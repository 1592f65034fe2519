package frequent

// These steps of a tick only read the store.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// readNewest reads the manifest of the newest snapshot, and then the state of the database. If the manifest cannot be
// read, the step ReadRing tries again.
func (t *tick) readNewest(ctx context.Context) (err error) {
	expected := t.index.newestName()
	t.newest, _ = t.index.newest(ctx, t.Keys)
	t.isNewestAsExpected = t.newest.Name != "" && t.newest.Name == expected
	t.progress = progress{t.newest.Checkpoints, t.newest.Confirmed, t.newest.ChangesUntil}
	if t.state, err = t.db.State(ctx); err != nil {
		return err
	}

	t.newest = t.withOmittedFields(t.newest)
	return nil
}

// readRing finds out which files the ring has and where its chain ends, and records this tick's checkpoint.
func (t *tick) readRing(ctx context.Context) (err error) {
	all := newSegments(t.Ring, t.index.Suspects)
	if cache := t.takeCache(); t.maySkipListing(cache) {
		all.known, all.listing = cache.Segments, cache.Listing
	} else if err := t.readListing(ctx, all, cache); err != nil {
		return err
	}

	if t.chain, err = all.chainAfter(ctx, t.newest); err != nil {
		// The store has not delivered the last segment. The tick goes on, because a snapshot may help.
		t.chain, t.unsaved = &chain{segments: all}, err
	}
	t.recordSegments()
	t.settleSuspects()

	// The revision is read again, because it must not be lower than one that another writer has saved meanwhile.
	if t.state, err = t.db.State(ctx); err != nil {
		return err
	}

	t.newest = t.withOmittedFields(t.newest)
	t.progress = progress{t.checkpointsUntilNow(), t.newest.Confirmed, t.newest.ChangesUntil}
	if t.state.Revision == t.newest.Revision && t.state.Fingerprint == t.newest.Fingerprint {
		t.progress.confirmed = t.progress.checkpoints.Last().Time
	}
	return nil
}

// maySkipListing reports whether the ring is as this host's last tick has left it, as far as anything shows.
func (t *tick) maySkipListing(cache *segmentCache) bool {
	isQuiet := t.index.isIntact && len(t.index.Suspects) == 0 && t.isNewestAsExpected
	return isQuiet && cache != nil && cache.Listing.isRecent(t.now())
}

// readListing brings both indexes into line with the files of the ring.
func (t *tick) readListing(ctx context.Context, all *segments, cache *segmentCache) error {
	files, err := t.Store.ListRings(ctx)
	if err != nil {
		return t.doWithoutListing(ctx, all, err)
	}

	stamps := stampsOf(files)
	t.readSlots(ctx, files, stamps)
	known, err := t.knownSegments(ctx, files, cache)
	if err != nil && !t.hasFailedBefore { // without that index, each segment has to be read again
		t.unsaved = err
		return err
	}

	all.load(ctx, files, stamps, known, t.newest, t.state.Revision)
	all.listing.HasUnreadable = all.hasUnreadableAfter(0) || slices.ContainsFunc(t.index.Slots, isUnreadable)
	return nil
}

func (t *tick) readSlots(ctx context.Context, files []backup.File, stamps map[string]string) {
	t.reconcile(ctx, files)
	t.checkSnapshots(ctx)

	var err error
	if t.newest, err = t.findNewest(ctx, stamps); err != nil {
		t.markUnreadableNewest(ctx)
		t.unsaved = fmt.Errorf("the newest snapshot cannot be read, and is kept in case the error passes: %w", err)
	}
	t.index.isIntact = true
}

// doWithoutListing lets the snapshots go on if the store refuses a listing, because the index has all of their slots.
// Only a listing shows the names of the latest segments, so no segment is written or deleted.
func (t *tick) doWithoutListing(ctx context.Context, all *segments, cause error) error {
	if t.index.isLost || t.index.newestName() == "" {
		return cause
	}

	var indexed []backup.File
	for _, s := range snapring.Complete(t.index.Slots) {
		indexed = append(indexed, backup.File{Name: s.Name, Size: s.Size})
	}
	t.readSlots(ctx, indexed, nil)

	all.areUnknown, all.isUncertain = true, true
	if t.unsaved == nil && t.savesChanges() {
		t.unsaved = cause
	}
	return nil
}

// recordSegments updates how far the changes extend each snapshot.
func (t *tick) recordSegments() {
	if !t.chain.areUnknown {
		t.index.Slots = snapring.WithChanges(t.index.Slots, t.chain.list())
	}
}

func isUnreadable(s snapring.Slot) bool { return s.Unreadable }

// settleSuspects removes the suspects that have turned out intact from the index. The damaged ones stay, so that the
// next tick checks them again if this one does not delete them. If the latest revision depends on one of those, it asks
// for a new chain.
func (t *tick) settleSuspects() {
	x := t.index
	t.hasFailedBefore = t.hasFailedBefore || len(x.Suspects) > 0
	t.neededSuspects = append(t.neededSuspects, t.chain.neededSuspects...)
	t.damaged = append(t.damaged, t.chain.damaged...)

	var pending []string
	for _, d := range t.damaged {
		if slices.Contains(x.Suspects, d.name) || isSlotOf(x.timeline, d.name) { // the next listing finds any other again
			pending = append(pending, d.name)
		}
		x.NeedsNewChain = x.NeedsNewChain || slices.Contains(t.neededSuspects, d.name)
	}
	x.Suspects = pending
}

// withOmittedFields adds to a manifest the fields that it may lack, if the database still has the same values.
// Their absence would hide the next change of users, and keep the changes from bridging it.
func (t *tick) withOmittedFields(m backup.Manifest) backup.Manifest {
	if m.Fingerprint == t.state.Fingerprint {
		m.AuthRevision, m.HasAuth = t.state.AuthRevision, t.state.HasAuth
	}
	if m.Conditions == t.conditions(t.state) {
		m.Basis = t.basis(t.state)
	}
	return m
}

// checkpointsUntilNow returns the checkpoints of the newest snapshot, those of this host's ticks that have not written
// since, and a new one.
func (t *tick) checkpointsUntilNow() snapcatalog.Checkpoints {
	last := t.newest.Checkpoints.Last()
	if slots := snapring.Complete(t.index.Slots); last.Revision == 0 && len(slots) > 0 {
		newest := slots[len(slots)-1] // it is unreadable, or only a former secret has signed it
		last = snapcatalog.Checkpoint{Time: newest.Until, Revision: newest.Last()}
	}

	// The checkpoint of a tick that has written is there already, and the clocks of two hosts may differ a little.
	isMissing := func(c snapcatalog.Checkpoint) bool { return last.Revision != 0 && c.Time.Sub(last.Time) > time.Second }
	all := t.newest.Checkpoints.Extended(filter.Keep(t.earlier, isMissing), last.Revision, t.state.Revision)
	return all.Add(snapcatalog.NewCheckpoint(t.state.Revision, t.now()))
}

func (t *tick) savesChanges() bool { return t.Schedule.SavesChanges(t.state.Size, t.newest.Size) }
