package frequent

// These steps of a tick only read the store.

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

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

	t.progress = progress{t.newest.Checkpoints, t.newest.Confirmed, t.newest.ChangesUntil}
	t.state, err = t.db.State(ctx)
	return err
}

// readRing reads the chain, and records this tick's checkpoint.
func (t *tick) readRing(ctx context.Context) (err error) {
	// The revision is read last, because it must not be lower than one that another writer has saved.
	if t.savesChanges() || t.index.HasSegments {
		t.chain, t.unsaved = t.readChain(ctx)
		if t.state, err = t.db.State(ctx); err != nil {
			return err
		}
	}

	t.index.Suspects = nil
	t.newest = t.withOmittedFields(t.newest)
	t.progress = progress{t.checkpointsUntilNow(), t.newest.Confirmed, t.newest.ChangesUntil}
	if t.state.Revision == t.newest.Revision && t.state.Fingerprint == t.newest.Fingerprint {
		t.progress.confirmed = t.progress.checkpoints.Last().Time
	}
	return nil
}

// withOmittedFields adds to a manifest what an older release has dropped, if the database still has the same values.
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
		newest := slots[len(slots)-1] // only a former secret has signed it
		last = snapcatalog.Checkpoint{Time: newest.Until, Revision: newest.Last()}
	}

	// The checkpoint of a tick that has written is there already, and the clocks of two hosts may differ a little.
	isMissing := func(c snapcatalog.Checkpoint) bool { return last.Revision != 0 && c.Time.Sub(last.Time) > time.Second }
	all := t.newest.Checkpoints.Extended(filter.Keep(t.earlier, isMissing), last.Revision, t.state.Revision)
	return all.Add(snapcatalog.NewCheckpoint(t.state.Revision, t.now()))
}

func (t *tick) savesChanges() bool { return t.Schedule.SavesChanges(t.state.Size, t.newest.Size) }

func (t *tick) readChain(ctx context.Context) (*chain, error) {
	hasSuspects := len(t.index.Suspects) > 0
	all := &segments{ring: t.Ring, read: map[string]openSegment{}, rereadsManifests: hasSuspects}
	cache := t.takeCache()
	if cache != nil && cache.Listing.isRecent(t.now()) && !hasSuspects {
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
	for i, f := range files {
		if slices.Contains(t.damaged, f.Name) {
			files[i] = backup.File{Name: f.Name}
		}
	}
	if err := all.load(ctx, files, cache, t.newest); err != nil {
		return nil, err
	}
	return all.chainAfter(ctx, t.newest)
}
