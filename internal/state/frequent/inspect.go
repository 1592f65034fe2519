package frequent

import (
	"cmp"
	"context"
	"slices"
	"sort"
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

	slots []snapring.Slot // the complete ones, the oldest first
}

// CurrentFrom returns where the window begins for today's secrets and recipients, if its oldest snapshots need a former
// secret or private key, and otherwise zero. That takes one request, and in the week after a change about eight more.
func (s Summary) CurrentFrom(ctx context.Context, store backup.Store, keys signed.Keys) (from time.Time, err error) {
	isCurrent := func(i int) bool {
		stored, failure := backup.CatalogOf(store, keys).Describe(ctx, store, backup.File{Name: s.slots[i].Name})
		err = cmp.Or(err, failure)
		needsOtherSecret := len(keys) > 0 && stored.Unverified != nil
		isFormer := needsOtherSecret || stored.NeedsOtherKey(s.Newest.Recipients)
		return !stored.IsFrequent() || !isFormer // damage is no matter of secrets
	}
	if len(s.slots) == 0 || isCurrent(0) {
		return from, err
	}

	first := sort.Search(len(s.slots), isCurrent)
	if err != nil {
		return from, err
	}
	return snapring.WindowOf(s.slots[first:], time.Time{}, time.Now()).From, nil
}

// Inspect reads the ring of a timeline. In a bucket, that usually takes four requests, and no listing.
func Inspect(ctx context.Context, s backup.Store, keys signed.Keys, t snapcatalog.TimelineID) (_ Summary, err error) {
	index, err := readIndex(ctx, s, t)
	if err != nil {
		return Summary{}, err
	}

	newest, err := index.newest(ctx, keys)
	if err != nil || newest.Name == "" {
		return Summary{}, err
	}

	if err := index.forgetDeleted(ctx); err != nil {
		return Summary{}, err
	}
	index.Slots = filter.Drop(index.Slots, func(s snapring.Slot) bool { return s.Unreadable && s.Name != newest.Name })

	w := snapring.WindowOf(index.Slots, index.Dropped, time.Now())
	gaps := snapring.GapsOf(index.Slots, index.pauseReader(ctx))
	if !w.LastLoss.IsZero() {
		// A restore also uses the snapshots outside of the ring. maintain --nospace saves one before it compacts.
		slots := snapring.Complete(index.Slots)
		mayBridge := func(revision int64) bool { return isAroundLoss(slots, revision) }
		outside, _ := backup.DailySince(ctx, s, keys, newest.Timeline, w.From, mayBridge)
		for _, d := range outside { // if they cannot be read, the loss is reported
			if d.Oldest > 0 {
				gaps = snapring.WithoutRevisions(gaps, d.Oldest, d.Revision)
			}
		}
	}

	w = w.WithGaps(gaps)
	w.Until = newest.Confirmed.Add(time.Second - 1).Truncate(time.Second)
	return Summary{Newest: newest, Window: w, slots: snapring.Complete(index.Slots)}, nil
}

// isAroundLoss reports whether a revision lies between those of two slots that lack some revisions between them.
func isAroundLoss(slots []snapring.Slot, revision int64) bool {
	i := slices.IndexFunc(slots, func(s snapring.Slot) bool { return s.Revision >= revision })
	return i > 0 && slots[i].Oldest > slots[i-1].Last()+1
}

// maxPausedSlots is how many manifests pauseReader reads, because each host inspects its ring every minute.
const maxPausedSlots = 32

// pauseReader returns a function that finds the pauses within a slot. In a directory, it reads their exact times from
// the manifests, so that hosts which have paused in turn cover each other. In a bucket, all hosts share one ring.
func (ri *ringIndex) pauseReader(ctx context.Context) func(snapring.Slot) []snapring.Gap {
	if _, isBucket := ri.store.(backup.Bucket); isBucket {
		return snapring.Slot.RoughPauses
	}

	paused := filter.Keep(ri.Slots, func(s snapring.Slot) bool { return !s.Resumed.IsZero() })
	paused = paused[max(0, len(paused)-maxPausedSlots):]
	return func(slot snapring.Slot) []snapring.Gap {
		if indexOf(paused, slot.Name) < 0 {
			return slot.RoughPauses()
		}

		s, err := backup.Catalog{}.Describe(ctx, ri.store, backup.File{Name: slot.Name})
		if err != nil || !s.Checkpoints.EndOfLastPause().Equal(slot.Resumed) {
			return slot.RoughPauses()
		}
		return s.Checkpoints.Pauses()
	}
}

// forgetDeleted drops the slots that someone else has deleted. In a bucket, that is usually a rule that expires objects, so
// it is listed only if the oldest slot is gone.
func (ri *ringIndex) forgetDeleted(ctx context.Context) error {
	if _, isBucket := ri.store.(backup.Bucket); isBucket {
		oldest := snapring.Complete(ri.Slots)[0].Name
		switch size, err := ri.store.Size(ctx, oldest); {
		case backup.IsUnreadable(err): // an old file must not hide the newer ones
			ri.slot(oldest).Unreadable = true
			return nil
		case err != nil || size > 0:
			return err
		}
	}

	files, err := ri.store.List(ctx)
	exists := map[string]bool{}
	for _, f := range files {
		exists[f.Name] = f.Size > 0
	}

	ri.forget(func(s snapring.Slot) bool { return !exists[s.Name] })
	return err
}
