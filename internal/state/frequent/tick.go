package frequent

import (
	"context"
	"errors"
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
	// followsUnreadable means that this host's last tick has failed on an unreadable file, which may therefore have rotted.
	followsUnreadable bool

	done  snapring.Action
	index *ringIndex
	state DatabaseState
	// newest is the manifest of the newest snapshot as it was read, or zero if the ring has no usable one.
	newest   backup.Manifest
	progress progress
	chain    *chain // nil if the ring has no changes and needs none, or if they cannot be read
	// damaged are the files that were read whole, and do not match their manifests.
	damaged []string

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
	if t.index, err = readIndex(ctx, t.Store, t.Timeline.ID); err != nil {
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
		case snapring.Repair:
			t.repair(ctx)
		case snapring.RenewClaim:
			t.unsaved = t.renewClaim(ctx)
		case snapring.Prune:
			t.unsaved = t.prune(ctx, step)
		case snapring.SaveChanges:
			t.unsaved = t.saveChanges(ctx)
		case snapring.SaveSnapshot:
			return Snapshotted, t.saveSnapshot(ctx, step)
		case snapring.Confirm:
			return t.outcome, t.confirm(ctx, step)
		}
	}

	if err == nil {
		err = t.unsaved
	}
	return StoodBy, err
}

// isFinal reports whether an error ends this member's work on the timeline.
func isFinal(err error) bool {
	hasOtherHistory := errors.Is(err, backup.ErrWentBack) || errors.Is(err, backup.ErrOtherHistory)
	return hasOtherHistory || errors.Is(err, bucket.ErrConflict)
}

func (r Ring) settings() snapring.Settings {
	return snapring.Settings{
		Member:         r.Member,
		Schedule:       r.Schedule,
		Delay:          r.Delay,
		Budget:         r.Budget,
		Compaction:     r.Compaction,
		AllReadChanges: r.AllReadChanges,
		AllReadBridges: r.AllReadBridges,
	}
}

// observation returns what the steps have found so far.
func (t *tick) observation() snapring.Observation {
	o := snapring.Observation{
		Now:        t.now(),
		Done:       t.done,
		HasReports: len(t.reports) > 0,
		Index:      t.index.Index,
		HasIndex:   t.index.Format != 0,
		ClaimAge:   t.index.age,
		Database:   snapring.Database{Revision: t.state.Revision, Size: t.state.Size},
		Newest: snapring.Newest{
			Revision:      t.newest.Revision,
			Size:          t.newest.Size,
			Time:          t.newest.Time,
			Saved:         max(t.newest.Revision, t.progress.changesUntil),
			Confirmed:     t.progress.confirmed,
			Seen:          t.newest.Checkpoints.Last().Revision,
			HasOtherUsers: t.newest.Fingerprint != t.state.Fingerprint,
			HasOtherBasis: t.newest.Basis != "" && t.newest.Basis != t.basis(t.state),
		},
		Chain: snapring.Chain{State: t.chainState()},
		Disk:  snapring.Disk{Free: t.Store.FreeSpace(), Needed: backup.SpaceToSave(t.state.Size)},
	}
	if t.chain != nil {
		o.HasChain, o.Segments = true, t.chain.list()
		o.Chain.Segments, o.Chain.IsBridged = t.chain.after(t.newest), t.chain.isBridged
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
