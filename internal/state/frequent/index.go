package frequent

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
)

const indexFormat = 1

// indexName does not end in .json, because hosts that have lost their token take the newest such object for a manifest.
func indexName(t snapcatalog.TimelineID) string {
	return path.Join(backup.RingDir, string(t)+records.RingIndex.Name)
}

func isSlotOf(t snapcatalog.TimelineID, name string) bool {
	return backup.TimelineOfSlot(name) == t && path.Dir(name) == backup.RingDir
}

// nextSlot returns the name of a freed slot, or else the first name that is not in use.
func nextSlot(t snapcatalog.TimelineID, encrypted bool, kept, freed []snapring.Slot) string {
	suffix := ".db.zst"
	if encrypted {
		suffix += ".age"
	}

	if i := slices.IndexFunc(freed, func(s snapring.Slot) bool { return strings.HasSuffix(s.Name, suffix) }); i >= 0 {
		return freed[i].Name
	}

	for number := 1; ; number++ {
		name := fmt.Sprintf("%s/%s-%04d%s", backup.RingDir, t, number, suffix)
		if indexOf(kept, name) < 0 {
			return name
		}
	}
}

func slotOf(m backup.Manifest) snapring.Slot {
	byTime := func(a, b snapcatalog.Checkpoint) int { return a.Time.Compare(b.Time) }
	s := snapring.Slot{
		Name:        m.Name,
		Size:        m.Size,
		From:        max(m.Oldest, m.Checkpoints[0].Revision),
		Revision:    m.Revision,
		Since:       m.Checkpoints[0].Time,
		Until:       slices.MaxFunc(m.Checkpoints, byTime).Time, // a clock that is set back must not make it expire
		Resumed:     m.Checkpoints.EndOfLastPause(),
		Oldest:      m.Oldest,
		Fingerprint: m.Fingerprint,
		Basis:       m.Basis,
		HasAuth:     m.HasAuth,
	}
	if s.From > m.Revision { // only the segments have kept its first checkpoints
		s.From, s.Since = m.Revision, m.Time
	}
	return s
}

// ringIndex spares the writer of a ring a listing at each tick, and its conditional writes keep out other writers. It is not
// signed, because no restore reads it, and whoever can forge it can also overwrite the snapshots.
//
// It is a stored format.
type ringIndex struct {
	Format int   `json:"format"`
	Writes int64 `json:"writes"` // see bucket.Version
	snapring.Index

	store    backup.Store
	timeline snapcatalog.TimelineID
	version  bucket.Version
	age      time.Duration // by the store's clock, so that the hosts' clocks need not agree
	// unconfirmed is a failed write that may have arrived, as on a link that an upload saturates. It is no other member's.
	unconfirmed []byte
}

// readIndex returns an index without a format if the stored one is missing or damaged.
func readIndex(ctx context.Context, s backup.Store, t snapcatalog.TimelineID) (*ringIndex, error) {
	stored, err := s.GetVersioned(ctx, indexName(t))
	if err != nil {
		return nil, err
	}

	index := &ringIndex{}
	err = json.Unmarshal(stored.Data, index)
	isForeign := func(s snapring.Slot) bool { return !isSlotOf(t, s.Name) }
	if err != nil || index.Format != indexFormat || slices.ContainsFunc(index.Slots, isForeign) {
		index = &ringIndex{}
	}

	index.store = s
	index.timeline = t
	index.version = stored.Version
	index.age = stored.Age
	return index, nil
}

// write returns bucket.ErrConflict if another member has written the index since it was read.
func (x *ringIndex) write(ctx context.Context) error {
	x.Format = indexFormat
	x.Writes++
	content, err := json.Marshal(x)
	if err != nil {
		return err
	}

	if x.unconfirmed != nil {
		stored, err := x.store.GetVersioned(ctx, indexName(x.timeline))
		if err != nil {
			return err
		}
		if bytes.Equal(stored.Data, x.unconfirmed) {
			x.version = stored.Version
		}
	}

	x.unconfirmed = content
	version, err := x.store.PutVersioned(ctx, indexName(x.timeline), content, x.version)
	if err == nil {
		x.version = version
		x.unconfirmed = nil
	}

	return err
}

// setSegments records how far the changes extend each snapshot.
func (x *ringIndex) setSegments(sorted []snapring.Segment) {
	x.Slots = snapring.WithChanges(x.Slots, sorted)
	x.HasSegments = len(sorted) > 0
}

// giveUp frees the slot of a snapshot that is damaged or gone.
func (x *ringIndex) giveUp(i int) {
	lost := x.Slots[i]
	x.Slots[i] = snapring.Slot{Name: lost.Name, Size: lost.Size}
	if lost.Until.After(x.Damaged) {
		x.Damaged = lost.Until
	}
}

// setSlots records any history that is lost with the change.
func (x *ringIndex) setSlots(slots []snapring.Slot) {
	x.Dropped = cmp.Or(snapring.DroppedUntil(x.Slots, slots), x.Dropped)
	x.Slots = slots
}

// renewSlot keeps what only the index knows. With changes, that includes the early checkpoints, which the manifest has
// dropped.
func (x *ringIndex) renewSlot(m backup.Manifest) {
	i := indexOf(x.Slots, m.Name)
	before, renewed := x.Slots[i], slotOf(m)
	renewed.Extra, renewed.Stamp = before.Extra, before.Stamp
	renewed.ChangesUntil, renewed.ChangesSize = before.ChangesUntil, before.ChangesSize
	if m.ChangesUntil != 0 {
		renewed.From, renewed.Since = before.From, before.Since
		renewed.Resumed = cmp.Or(renewed.Resumed, before.Resumed)
	}
	x.Slots[i] = renewed
}

func (x *ringIndex) beginOverwrite(name string) {
	slots := slices.Clone(x.Slots)
	if i := indexOf(slots, name); i >= 0 {
		slots[i] = snapring.Slot{Name: name, Size: slots[i].Size}
	}
	x.setSlots(slots)
}

func (x *ringIndex) deleteAllBut(ctx context.Context, kept []snapring.Slot) error {
	for _, s := range x.Slots {
		if indexOf(kept, s.Name) >= 0 {
			continue
		}
		if err := x.store.Discard(ctx, s.Name); err != nil {
			return err
		}
	}
	x.setSlots(kept)
	return nil
}

func indexOf(slots []snapring.Slot, name string) int {
	return slices.IndexFunc(slots, func(s snapring.Slot) bool { return s.Name == name })
}

// rebuildIfNeeded reads the slots from their manifests if the index is lost, or if an older release has written it, which omits
// what shows gaps and changes of users. It does not verify them, because a former secret may have signed them.
func (x *ringIndex) rebuildIfNeeded(ctx context.Context) error {
	isOfOlderRelease := func(s snapring.Slot) bool { return s.IsComplete() && s.Since.IsZero() }
	if x.Format != 0 && !slices.ContainsFunc(x.Slots, isOfOlderRelease) {
		return nil
	}

	x.Slots = nil
	files, err := x.store.List(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	files = slices.DeleteFunc(files, func(f backup.File) bool { return !isSlotOf(x.timeline, f.Name) })
	all, err := backup.Catalog{}.Slots(ctx, x.store, files)
	if err != nil {
		return err
	}

	for _, s := range all {
		slot := snapring.Slot{Name: s.Name, Size: s.Size}
		if s.IsFrequent() {
			slot = slotOf(s.Manifest)
		}
		x.Slots = append(x.Slots, slot)
	}

	slices.SortFunc(x.Slots, func(a, b snapring.Slot) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.Until.Compare(b.Until))
	})
	return nil
}

// newest returns the manifest of the newest snapshot that really is in the store, or the zero value if the keys have not
// signed it. It frees the slots of later ones.
func (x *ringIndex) newest(ctx context.Context, keys signed.Keys) (none backup.Manifest, err error) {
	for i, slot := range slices.Backward(x.Slots) {
		if !slot.IsComplete() {
			continue
		}
		size, err := x.store.Size(ctx, slot.Name)
		if err != nil {
			return none, err
		}
		s, err := backup.Catalog{Keys: keys}.Describe(ctx, x.store, backup.File{Name: slot.Name, Size: size})
		if err != nil {
			return none, err
		}
		switch {
		case size == 0 || !s.IsFrequent():
			x.giveUp(i)
		case s.Unverified != nil && len(keys) > 0:
			return none, nil
		default:
			return s.Manifest, nil
		}
	}

	return none, nil
}
