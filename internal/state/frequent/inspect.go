package frequent

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Summary is the state of a ring. It is zero if the ring is empty.
type Summary struct {
	Newest backup.Manifest
	Window snapring.Window
}

// Inspect reads the ring of a timeline. In a bucket, that usually takes four requests, and no listing.
func Inspect(ctx context.Context, s backup.Store, keys signed.Keys, t snapcatalog.TimelineID) (none Summary, err error) {
	index, err := readIndex(ctx, s, t)
	if err != nil {
		return none, err
	}

	newest, err := index.newest(ctx, keys)
	if err != nil || newest.Name == "" {
		return none, err
	}

	if err := index.forgetDeleted(ctx, newest); err != nil {
		return none, err
	}

	w := snapring.WindowOf(index.Slots, index.Dropped, time.Now())
	if !w.LastLoss.IsZero() {
		slots := snapring.Complete(index.Slots)
		mayBridge := func(revision int64) bool { return isAroundLoss(slots, revision) }
		daily, _ := backup.DailySince(ctx, s, keys, newest.Timeline, w.From, mayBridge) // without them, the loss is reported
		w = snapring.WindowOf(bridged(slots, daily), index.Dropped, time.Now())
	}

	w.Until = newest.Confirmed.Add(time.Second - 1).Truncate(time.Second)
	return Summary{Newest: newest, Window: w}, nil
}

// isAroundLoss reports whether a revision lies between those of two slots that lack some revisions between them.
func isAroundLoss(slots []snapring.Slot, revision int64) bool {
	i := slices.IndexFunc(slots, func(s snapring.Slot) bool { return s.Revision >= revision })
	return i > 0 && slots[i].Oldest > slots[i-1].Last()+1
}

// bridged extends each slot back over the revisions of adjoining snapshots outside of the ring, because a restore uses those too.
// maintain --nospace saves one before it compacts. They must be ordered with the newest first.
func bridged(slots []snapring.Slot, daily []backup.Stored) []snapring.Slot {
	slots = slices.Clone(slots)
	for i := range slots {
		for _, d := range daily {
			if adjoins := d.Oldest > 0 && d.Revision+1 >= slots[i].Oldest; adjoins {
				slots[i].Oldest = min(slots[i].Oldest, d.Oldest)
			}
		}
	}
	return slots
}

// forgetDeleted drops the slots that someone else has deleted. In a bucket, that is usually a rule that expires objects, so
// it is listed only if the oldest slot is gone.
func (x *ringIndex) forgetDeleted(ctx context.Context, newest backup.Manifest) error {
	if _, isBucket := x.store.(backup.Bucket); isBucket {
		if size, err := x.store.Size(ctx, snapring.Complete(x.Slots)[0].Name); err != nil || size > 0 {
			return err
		}
	}

	files, err := x.store.List(ctx)
	exists := map[string]bool{}
	for _, f := range files {
		exists[f.Name] = f.Size > 0
	}

	// Once there is encryption, the operator is asked to delete the plain snapshots, so that is not reported as a loss.
	x.Slots = slices.DeleteFunc(x.Slots, func(s snapring.Slot) bool {
		return !exists[s.Name] && backup.IsPlain(s.Name) && !backup.IsPlain(newest.Name)
	})

	x.setSlots(filter.Keep(x.Slots, func(s snapring.Slot) bool { return exists[s.Name] }))
	return err
}
