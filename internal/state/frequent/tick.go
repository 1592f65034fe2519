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
)

// tick is one call of Ring.Advance. It performs the steps that snapring.Decide returns, and collects what they find.
type tick struct {
	Ring
	db    Database
	began time.Time
	// earlier has the checkpoints of this host's last ticks, and reports has the files on which its commands have failed.
	earlier snapcatalog.Checkpoints
	reports []string
	// hasFailedBefore means that this host's last tick, or a command, has failed on the chain.
	hasFailedBefore bool
	// failingSince is the first of this host's ticks that have failed in a row for any reason, or else this one.
	failingSince time.Time

	done  snapring.Action
	index *ringIndex
	state DatabaseState
	// newest is the manifest of the newest snapshot as it was read, or zero if the ring has no usable one.
	newest   backup.Manifest
	progress progress
	// isNewestAsExpected means that it is in the slot that the index has named.
	isNewestAsExpected bool
	chain              *chain // nil before the step ReadRing
	damaged            []damage
	// neededSuspects are those that the latest revision depends on.
	neededSuspects []string

	// unsaved says why the chain lacks the database's revision. It does not end the tick, because a snapshot may help.
	unsaved error
	outcome Outcome
}

// progress is what a tick adds to the manifest of the newest snapshot. The fields are as in backup.Manifest.
type progress struct {
	checkpoints  snapcatalog.Checkpoints
	confirmed    time.Time
	changesUntil int64
}

// run returns a pauseError if nothing has failed, but some writes stay unsaved until the next snapshot.
func (t *tick) run(ctx context.Context) (_ Outcome, err error) {
	if t.index, err = t.readOrReplaceIndex(ctx); err != nil {
		return StoodBy, err
	}

	for err == nil && !isFinal(t.unsaved) {
		step := snapring.Decide(t.settings(), t.observation())
		t.done = step.Action
		switch step.Action {
		case snapring.ReportSuspects:
			err = t.reportSuspects(ctx)
		case snapring.StandBy:
			return StoodBy, nil
		case snapring.ReadNewest:
			err = t.readNewest(ctx)
		case snapring.Postpone:
			return Checkpointed, nil
		case snapring.ReadRing:
			err = t.readRing(ctx)
		case snapring.StartTimeline:
			return StoodBy, backup.ErrWentBack
		case snapring.RenewClaim:
			// After a failure, Decide skips Prune and SaveChanges, because another member may have the claim.
			t.unsaved = t.renewClaim(ctx)
		case snapring.Prune:
			t.prune(ctx, step)
		case snapring.SaveChanges:
			t.unsaved = t.saveChanges(ctx)
		case snapring.SaveSnapshot:
			return Snapshotted, t.saveSnapshot(ctx, step)
		case snapring.Fail:
			return StoodBy, t.unsaved
		case snapring.Confirm:
			return t.outcome, t.confirm(ctx, step)
		}
	}

	if err == nil {
		err = t.unsaved
	}
	return StoodBy, err
}

// indexPatience is how long an index may stay unreadable and unwritten. Any writer that can read it renews it at each
// tick.
const indexPatience = 10 * time.Minute

// readOrReplaceIndex empties an index that stays unreadable, as after rot in a store with checksums of its own. No tick
// could go on otherwise, and it is only a cache.
func (t *tick) readOrReplaceIndex(ctx context.Context) (*ringIndex, error) {
	index, err := readIndex(ctx, t.Store, t.Timeline.ID)
	if !backup.IsUnreadable(err) || t.began.Sub(t.failingSince) < indexPatience {
		return index, err
	}

	name := indexName(t.Timeline.ID)
	files, _ := t.Store.ListRings(ctx) // without a listing, the index stays
	isAbandoned := func(f backup.File) bool { return f.Name == name && t.began.Sub(f.Modified) > indexPatience+t.Delay }
	if !slices.ContainsFunc(files, isAbandoned) {
		return nil, err
	}
	if refusal := t.Store.Discard(ctx, name); refusal != nil {
		return nil, err
	}

	t.warn(fmt.Sprintf("deleted %s, which is built again from the manifests: %v", t.Store.Location(name), err))
	return readIndex(ctx, t.Store, t.Timeline.ID)
}

// isFinal reports whether an error ends this member's work on the timeline.
func isFinal(err error) bool {
	hasOtherHistory := errors.Is(err, backup.ErrWentBack) || errors.Is(err, backup.ErrOtherHistory)
	return hasOtherHistory || errors.Is(err, bucket.ErrConflict)
}

func (r Ring) settings() snapring.Settings {
	return snapring.Settings{
		Member:     r.Member,
		Schedule:   r.Schedule,
		Delay:      r.Delay,
		Budget:     r.Budget,
		Compaction: r.Compaction,
	}
}

// observation returns what the steps have found so far.
func (t *tick) observation() snapring.Observation {
	o := snapring.Observation{
		Now:             t.now(),
		Done:            t.done,
		HasReports:      len(t.reports) > 0,
		HasFailedBefore: t.hasFailedBefore,
		Index:           t.index.Index,
		IsIndexIntact:   t.index.isIntact,
		HasIndex:        t.index.Format != 0,
		ClaimAge:        t.index.age,
		Database:        snapring.Database{Revision: t.state.Revision, Size: t.state.Size},
		Newest: snapring.Newest{
			Revision:      t.newest.Revision,
			Size:          t.newest.Size,
			Time:          t.newest.Time,
			Saved:         max(t.newest.Revision, t.progress.changesUntil),
			Confirmed:     t.progress.confirmed,
			Seen:          t.newest.Checkpoints.Last().Revision,
			HasOtherUsers: t.newest.Fingerprint != t.state.Fingerprint,
			HasOtherBasis: t.newest.Basis != "" && t.newest.Basis != t.basis(t.state),
			LacksAuth:     t.state.HasAuth && !t.newest.HasAuth,
		},
		Chain: snapring.Chain{State: t.chainState()},
		Disk:  snapring.Disk{Free: t.Store.FreeSpace(), Needed: backup.SpaceToSave(t.state.Size)},
	}
	if c := t.chain; c != nil {
		o.Segments, o.HasDamaged = c.list(), len(t.damaged) > 0
		o.Chain.Segments, o.Chain.Revision, o.Chain.IsBridged = c.after(t.newest), c.revision, c.isBridged
		o.Chain.HasOpenSegment = c.canAppend() && c.conditions == t.conditions(t.state)
		o.Chain.HasSuspect = len(t.neededSuspects) > 0
	}
	return o
}

func (t *tick) chainState() snapring.ChainState {
	switch {
	case errors.Is(t.unsaved, errNewBasis):
		return snapring.OtherBasis
	case errors.Is(t.unsaved, errBreak):
		return snapring.Broken
	case t.unsaved != nil:
		return snapring.Failing
	case t.done == snapring.SaveChanges:
		return snapring.Saved
	}
	return snapring.Unsaved
}
