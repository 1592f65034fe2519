package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/rules/ring"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const (
	// ringDir has the rings of all timelines, below the daily snapshots.
	ringDir      = "frequent"
	indexFormat  = 1
	maxIndexSize = 1 << 20
)

var slotName = regexp.MustCompile(`^(?:` + ringDir + `/)?([0-9a-f]{16})-\d{4}\.db\.zst(?:\.age)?$`)

// timelineOfSlot returns "" if the name is not that of a frequent snapshot.
func timelineOfSlot(name string) catalog.TimelineID {
	if match := slotName.FindStringSubmatch(name); match != nil {
		return catalog.TimelineID(match[1])
	}
	return ""
}

// indexName does not end in .json, for the same reason as forkPrefix.
func indexName(t catalog.TimelineID) string { return path.Join(ringDir, string(t)+".index") }

// nextSlot returns the name of a freed slot, or else the first name that is not in use.
func nextSlot(t catalog.TimelineID, encrypted bool, kept, freed []ring.Slot) string {
	suffix := ".db.zst"
	if encrypted {
		suffix += ".age"
	}
	if i := slices.IndexFunc(freed, func(s ring.Slot) bool { return strings.HasSuffix(s.Name, suffix) }); i >= 0 {
		return freed[i].Name
	}
	for number := 1; ; number++ {
		name := fmt.Sprintf("%s/%s-%04d%s", ringDir, t, number, suffix)
		if !slices.ContainsFunc(kept, func(s ring.Slot) bool { return s.Name == name }) {
			return name
		}
	}
}

func (m Manifest) slot() ring.Slot {
	return ring.Slot{Name: m.Name, Size: m.Size, From: max(m.Oldest, m.Checkpoints[0].Revision), Revision: m.Revision, Until: m.Checkpoints.Last().Time}
}

// ringIndex spares the writer of a ring a listing at each tick, and its conditional writes keep out other writers. It is not
// signed, because no restore reads it, and whoever can forge it can also overwrite the snapshots.
//
// It is a stored format.
type ringIndex struct {
	Format int         `json:"format"`
	Writes int64       `json:"writes"` // see bucket.Version
	Claim  ring.Claim  `json:"claim"`
	Slots  []ring.Slot `json:"slots"` // the newest last

	store    Store
	timeline catalog.TimelineID
	version  bucket.Version
	age      time.Duration // by the store's clock, so that the hosts' clocks need not agree
}

// readIndex returns an index without a format if the stored one is missing or damaged.
func readIndex(ctx context.Context, s Store, t catalog.TimelineID) (*ringIndex, error) {
	stored, err := s.getVersioned(ctx, indexName(t))
	if err != nil {
		return nil, err
	}
	index := &ringIndex{}
	err = json.Unmarshal(stored.Data, index)
	isForeign := func(s ring.Slot) bool { return timelineOfSlot(s.Name) != t || path.Dir(s.Name) != ringDir }
	if err != nil || index.Format != indexFormat || slices.ContainsFunc(index.Slots, isForeign) {
		index = &ringIndex{}
	}
	index.store, index.timeline, index.version, index.age = s, t, stored.Version, stored.Age
	return index, nil
}

// write returns bucket.ErrConflict if another member has written the index since it was read.
func (x *ringIndex) write(ctx context.Context) error {
	x.Format, x.Writes = indexFormat, x.Writes+1
	content, err := json.Marshal(x)
	if err != nil {
		return err
	}
	version, err := x.store.putVersioned(ctx, indexName(x.timeline), content, x.version)
	if err == nil {
		x.version = version
	}
	return err
}

// rebuildIfLost reads the slots from their manifests. It does not verify them, because a former secret may have signed them.
func (x *ringIndex) rebuildIfLost(ctx context.Context) error {
	if x.Format != 0 {
		return nil
	}
	files, err := x.store.List(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	all := slotsAmong(x.store, files)
	all = slices.DeleteFunc(all, func(s Stored) bool { return s.Timeline.ID != x.timeline || path.Dir(s.Name) != ringDir })
	if err := (Catalog{}).readManifests(ctx, all); err != nil {
		return err
	}
	for _, s := range all {
		slot := ring.Slot{Name: s.Name, Size: s.Size}
		if s.IsFrequent() {
			slot = s.slot()
		}
		x.Slots = append(x.Slots, slot)
	}
	slices.SortFunc(x.Slots, func(a, b ring.Slot) int { return cmp.Or(cmp.Compare(a.Revision, b.Revision), a.Until.Compare(b.Until)) })
	return nil
}

// newest returns the manifest of the newest snapshot that really is in the store, or the zero value if the keys have not
// signed it. It frees the slots of later ones.
func (x *ringIndex) newest(ctx context.Context, keys signed.Keys) (none Manifest, err error) {
	for i, slot := range slices.Backward(x.Slots) {
		if !slot.IsComplete() {
			continue
		}
		s := Stored{Manifest: Manifest{Name: slot.Name}, Store: x.store}
		if s.Size, err = x.store.sizeOf(ctx, slot.Name); err != nil {
			return none, err
		}
		if err := (Catalog{Keys: keys}).readManifest(ctx, &s); err != nil {
			return none, err
		}
		switch {
		case s.Size == 0 || !s.IsFrequent():
			x.Slots[i] = ring.Slot{Name: slot.Name, Size: slot.Size}
		case s.Unverified != nil && len(keys) > 0:
			return none, nil
		default:
			return s.Manifest, nil
		}
	}
	return none, nil
}

// NewestFrequent returns the newest frequent snapshot of a timeline, or the zero value. It needs no listing.
func NewestFrequent(ctx context.Context, s Store, keys signed.Keys, t catalog.TimelineID) (Manifest, error) {
	index, err := readIndex(ctx, s, t)
	if err != nil {
		return Manifest{}, err
	}
	return index.newest(ctx, keys)
}

// slotsAmong returns the files that may be frequent snapshots. Only their manifests say what they contain.
func slotsAmong(store Store, files []File) (slots []Stored) {
	for _, f := range files {
		if t := timelineOfSlot(f.Name); t != "" && f.Size > 0 {
			slots = append(slots, Stored{Manifest: Manifest{Name: f.Name, Size: f.Size, Timeline: catalog.Timeline{ID: t}}, Store: store})
		}
	}
	return slots
}

// readSlotManifest completes a slot, whose size may be unknown. Afterwards, IsFrequent is false if the manifest is damaged,
// or describes the snapshot that the slot had before.
func (c Catalog) readSlotManifest(ctx context.Context, s *Stored) error {
	stored, err := readRecord(ctx, s.Store, s.Name+manifestSuffix)
	isInBucket := s.Store.SignedAs() != ""
	if err != nil && !errors.Is(err, fs.ErrNotExist) && isInBucket {
		return exit.NotNow(err)
	}
	m, unverified := verifyManifest(c.Keys, path.Join(ringDir, path.Base(s.Name)), stored)
	isWhole := m.Format == manifestFormat && m.IsFrequent() && m.Revision > 0 && m.Timeline.ID == timelineOfSlot(s.Name)
	hasSize := s.Size == 0 || s.Size == m.Size
	// A manifest that our own secret rejects is damaged. It must not make the choice unclear, as one of another secret does.
	isDamaged := isInBucket && unverified != nil && len(c.Keys) > 0 && !isOfOtherSecret(unverified)
	if isWhole && hasSize && !isDamaged {
		m.Name = s.Name
		s.Manifest = m
	} else if unverified == nil {
		unverified = errors.New("it describes another snapshot")
	}
	if isInBucket && unverified != nil {
		s.Unverified = errManifestUnverified(s.Name, unverified)
	}
	return nil
}
