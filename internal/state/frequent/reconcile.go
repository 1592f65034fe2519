package frequent

// The index of a ring is a cache of its manifests. This file brings it into line with a listing.

import (
	"cmp"
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// reconcile reads the manifest of each snapshot about which the index and the listing disagree, or that was unreadable.
// If the index lacks its checksum, it reads them all.
func (t *tick) reconcile(ctx context.Context, files []backup.File) {
	x := t.index
	doubtful := x.doubtfulSlots(files)
	if len(doubtful) == 0 {
		return
	}

	// It does not verify the manifests, because a former secret may have signed them.
	found, failures := readEach(ctx, doubtful, func(ctx context.Context, f backup.File) (backup.Stored, error) {
		return x.describe(ctx, nil, f)
	})

	var absent []string
	for i, f := range doubtful {
		switch {
		case failures[i] != nil:
			t.keepUnreadable(f, failures[i])
		case found[i].Size == 0:
			absent = append(absent, f.Name)
		case found[i].IsFrequent():
			t.takeBack(ctx, found[i].Manifest, files)
		default:
			// The manifest is missing or does not fit, as after a tick that was killed while it overwrote the slot.
			x.free(f)
		}
	}

	x.sort()
	x.forget(func(s snapring.Slot) bool { return slices.Contains(absent, s.Name) })

	if x.isLost { // it may have recorded damage, because of which some segments have to stay
		x.Damaged = t.now()
	}
}

// takeBack puts a snapshot into the index. If a tick has begun to overwrite that slot, the manifest may be that of the
// former snapshot, and only happen to state the same size.
func (t *tick) takeBack(ctx context.Context, m backup.Manifest, files []backup.File) {
	i := indexOf(t.index.Slots, m.Name)
	wasIncomplete := i >= 0 && !t.index.Slots[i].IsComplete()
	t.index.renewSlot(m)

	modified := func(name string) time.Time {
		if i := slices.IndexFunc(files, func(f backup.File) bool { return f.Name == name }); i >= 0 {
			return files[i].Modified
		}
		return time.Time{}
	}
	if wasIncomplete && !modified(m.Name).Before(modified(backup.ManifestName(m.Name))) {
		_ = t.checkSnapshot(ctx, m.Name) // it frees or marks the slot
	}
}

// needsManifest reports whether a slot is readable again as soon as its size and its manifest are.
func needsManifest(s snapring.Slot) bool { return s.Unreadable && s.Retry.IsZero() }

// doubtfulSlots returns files without a size if the store has to be asked for that too. The listing of some stores
// lags, so that a file is missing from it does not prove that it is absent.
func (ri *ringIndex) doubtfulSlots(files []backup.File) (doubtful []backup.File) {
	sizes := map[string]int64{}
	for _, f := range files {
		if isSlotOf(ri.timeline, f.Name) && f.Size > 0 {
			sizes[f.Name] = f.Size
		}
	}

	for _, s := range ri.Slots {
		switch size := sizes[s.Name]; {
		case needsManifest(s):
			doubtful = append(doubtful, backup.File{Name: s.Name})
		case !ri.isIntact || !s.IsComplete() || s.Size != size:
			doubtful = append(doubtful, backup.File{Name: s.Name, Size: size})
		}
		delete(sizes, s.Name)
	}

	return append(doubtful, filter.Keep(files, func(f backup.File) bool { return sizes[f.Name] > 0 })...)
}

// keepUnreadable marks a slot whose file or manifest the store has not delivered. If the index does not describe that
// file, it may be the newest snapshot, or the one that the oldest segments follow, and it is treated as both.
func (t *tick) keepUnreadable(f backup.File, cause error) {
	x := t.index
	s := x.slot(f.Name)
	if !s.Unreadable {
		t.warnOfUnreadable(f.Name, cause)
	}

	if isDescribed := s.IsComplete() && cmp.Or(f.Size, s.Size) == s.Size; !isDescribed {
		now := t.now().UTC()
		*s = snapring.Slot{Name: f.Name, Size: cmp.Or(f.Size, s.Size), Since: now, Until: now}
		s.From, s.Revision = t.state.Revision, t.state.Revision
		x.Damaged = now
	}
	s.Unreadable = true
}

// forget drops the slots whose files are absent, and records the history that is lost with them.
func (ri *ringIndex) forget(isAbsent func(snapring.Slot) bool) {
	for _, s := range filter.Keep(ri.Slots, isAbsent) {
		ri.recordDamage(s)
	}

	// Once there is encryption, the operator is asked to delete the plain snapshots, so that is not reported as a loss.
	if newest := ri.newestName(); newest != "" && !backup.IsPlain(newest) {
		ri.Slots = filter.Drop(ri.Slots, func(s snapring.Slot) bool { return isAbsent(s) && backup.IsPlain(s.Name) })
	}
	ri.setSlots(filter.Drop(ri.Slots, isAbsent))
}

// rereadTimeout bounds the reading of thousands of manifests from a failing store. The rest then count as unreadable.
const rereadTimeout = 5 * time.Minute

// readEach makes a request for each file, in parallel. Unlike a command, it goes on after any number of failures,
// because the backups must continue even if all old files are archived.
func readEach[T backup.Stored | backup.StoredSegment](
	ctx context.Context, files []backup.File, read func(context.Context, backup.File) (T, error),
) (found []T, failures []error) {
	ctx, cancel := context.WithTimeout(ctx, rereadTimeout)
	defer cancel()

	found, failures = make([]T, len(files)), make([]error, len(files))
	var requests errgroup.Group
	requests.SetLimit(bucket.Connections)
	for i, f := range files {
		requests.Go(func() error {
			found[i], failures[i] = read(ctx, f)
			return nil
		})
	}
	_ = requests.Wait() // each has returned nil
	return found, failures
}
