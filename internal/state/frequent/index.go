package frequent

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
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

// ringIndex spares the writer of a ring from reading each manifest at each tick, and its conditional writes keep out
// other writers. It is not signed, because no restore reads it, and whoever can forge it can also overwrite the
// snapshots.
//
// It is a stored format, which ends with a checksum.
type ringIndex struct {
	Format int   `json:"format"`
	Writes int64 `json:"writes"` // see bucket.Version
	snapring.Index

	// isIntact means that the slots can be trusted: the stored index has the right checksum, or this tick has checked
	// them against their manifests. isLost means that the index was missing or damaged. If neither is set, the index
	// has no checksum.
	isIntact, isLost bool

	store    backup.Store
	timeline snapcatalog.TimelineID
	version  bucket.Version
	age      time.Duration // by the store's clock, so that the hosts' clocks need not agree
	// unconfirmed is the content of a write that has failed, but may have arrived, as on a link that an upload
	// saturates. If the store has exactly that, its new version must not be taken for the write of another member.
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

	index.isIntact = index.Format != 0 && hasRightChecksum(stored.Data)
	// A stored index may have no checksum at all, whereas a wrong one means damage.
	index.isLost = index.Format == 0 || (!index.isIntact && bytes.Contains(stored.Data, []byte(checksumKey)))
	if !index.isIntact {
		index.Share = snapring.DiskShare{} // the next snapshot measures it again
	}

	index.store = s
	index.timeline = t
	index.version = stored.Version
	index.age = stored.Age
	return index, nil
}

// write returns bucket.ErrConflict if another member has written the index since it was read.
func (ri *ringIndex) write(ctx context.Context) error {
	ri.Format = indexFormat
	ri.Writes++
	content, err := json.Marshal(ri)
	if err != nil {
		return err
	}

	if ri.isIntact { // a member that only reports suspects must not vouch for the slots
		content = withChecksum(content)
	}

	if ri.unconfirmed != nil {
		stored, err := ri.store.GetVersioned(ctx, indexName(ri.timeline))
		if err != nil {
			return err
		}
		if bytes.Equal(stored.Data, ri.unconfirmed) {
			// Only the reply to the last write was lost, so the new version is not that of another writer.
			ri.version = stored.Version
		}
	}

	ri.unconfirmed = content
	version, err := ri.store.PutVersioned(ctx, indexName(ri.timeline), content, ri.version)
	if err == nil {
		ri.version = version
		ri.unconfirmed = nil
	}

	return err
}

// slot returns the slot with a name. It adds an incomplete one if there is none.
func (ri *ringIndex) slot(name string) *snapring.Slot {
	if i := indexOf(ri.Slots, name); i >= 0 {
		return &ri.Slots[i]
	}
	ri.Slots = append(ri.Slots, snapring.Slot{Name: name})
	return &ri.Slots[len(ri.Slots)-1]
}

// newestName returns "" if no slot is complete.
func (ri *ringIndex) newestName() string {
	for _, s := range slices.Backward(ri.Slots) {
		if s.IsComplete() {
			return s.Name
		}
	}
	return ""
}

// free lets the next snapshot overwrite one that is damaged.
func (ri *ringIndex) free(f backup.File) {
	s := ri.slot(f.Name)
	ri.recordDamage(*s)
	*s = snapring.Slot{Name: f.Name, Size: cmp.Or(f.Size, s.Size)}
}

func (ri *ringIndex) recordDamage(lost snapring.Slot) {
	if lost.Until.After(ri.Damaged) {
		ri.Damaged = lost.Until
	}
}

// setSlots records any history that is lost with the change.
func (ri *ringIndex) setSlots(slots []snapring.Slot) {
	ri.Dropped = cmp.Or(snapring.DroppedUntil(ri.Slots, slots), ri.Dropped)
	ri.Slots = slots
}

// renewSlot describes a slot by its manifest. It keeps what only the index knows about the same snapshot. With changes,
// that includes the early checkpoints, which the manifest has dropped.
func (ri *ringIndex) renewSlot(m backup.Manifest) {
	s, renewed := ri.slot(m.Name), slotOf(m)
	// A slot without Since has none of the fields that are kept here. One that
	// keepUnreadable has only guessed has no Oldest, and so differs from the manifest.
	if isSame := s.Revision == m.Revision && s.Size == m.Size && s.Oldest == m.Oldest && !s.Since.IsZero(); isSame {
		renewed.Extra, renewed.Stamp = s.Extra, s.Stamp
		renewed.ChangesUntil, renewed.ChangesSize = s.ChangesUntil, s.ChangesSize
		renewed.Unreadable, renewed.Retry = !s.Retry.IsZero(), s.Retry
		if m.ChangesUntil != 0 && !ri.isLost {
			renewed.From, renewed.Since = max(s.From, m.Oldest), s.Since
			renewed.Resumed = cmp.Or(renewed.Resumed, s.Resumed)
		}
	}
	*s = renewed
}

// beginOverwrite marks a slot as incomplete, so that the tick after a crash examines it.
func (ri *ringIndex) beginOverwrite(name string) {
	ri.Suspects = slices.DeleteFunc(ri.Suspects, func(suspect string) bool { return suspect == name })
	slots := slices.Clone(ri.Slots)
	if i := indexOf(slots, name); i >= 0 {
		slots[i] = snapring.Slot{Name: name, Size: slots[i].Size}
	} else {
		slots = slices.Insert(slots, 0, snapring.Slot{Name: name})
	}
	ri.setSlots(slots)
}

func indexOf(slots []snapring.Slot, name string) int {
	return slices.IndexFunc(slots, func(s snapring.Slot) bool { return s.Name == name })
}

// describe reads the manifest of a slot, and asks for the size of its file unless that is known. The size of the result
// is zero if the file is absent, and IsFrequent is false if it is damaged in any way that shows without reading it.
func (ri *ringIndex) describe(ctx context.Context, keys signed.Keys, f backup.File) (_ backup.Stored, err error) {
	if f.Size == 0 {
		if f.Size, err = ri.sizeOf(ctx, f.Name); err != nil || f.Size == 0 {
			return backup.Stored{}, err
		}
	}

	s, err := backup.Catalog{Keys: keys}.Describe(ctx, ri.store, f)
	s.Size = f.Size
	return s, err
}

// sizeOf returns zero only if the store says that the file is absent or empty. The answer 404 to a HEAD has no body, so
// it may also come from a gateway that has lost its route.
func (ri *ringIndex) sizeOf(ctx context.Context, name string) (int64, error) {
	if size, err := ri.store.Size(ctx, name); err != nil || size > 0 {
		return size, err
	}

	body, size, err := ri.store.Open(ctx, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return 0, nil
	case err != nil:
		return 0, err
	}
	defer body.Close()

	if size < 0 { // the answer has no Content-Length
		return io.Copy(io.Discard, body)
	}
	return size, nil
}

// sort puts the newest snapshot last.
func (ri *ringIndex) sort() {
	slices.SortStableFunc(ri.Slots, func(a, b snapring.Slot) int {
		return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.Until.Compare(b.Until))
	})
}

// newest returns the manifest of the newest snapshot that really is in the store, or the zero value if the keys have not
// signed it. It frees the slots of later ones. After an error, the snapshot that newestName returns is unreadable.
func (ri *ringIndex) newest(ctx context.Context, keys signed.Keys) (backup.Manifest, error) {
	for name := ri.newestName(); name != ""; name = ri.newestName() {
		switch s, err := ri.describe(ctx, keys, backup.File{Name: name}); {
		case err != nil:
			return backup.Manifest{}, err
		case !s.IsFrequent():
			ri.free(backup.File{Name: name})
		case s.Revision != ri.slot(name).Revision || needsManifest(*ri.slot(name)):
			// The index was wrong or has only guessed, so another snapshot may be the newest.
			ri.renewSlot(s.Manifest)
			ri.sort()
		case s.Unverified != nil && len(keys) > 0:
			// Only another secret has signed it, as before a rotation.
			return backup.Manifest{}, nil
		default:
			return s.Manifest, nil
		}
	}
	return backup.Manifest{}, nil
}
