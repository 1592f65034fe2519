package frequent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

const (
	segmentIndexFormat  = 1
	maxSegmentIndexSize = 4 << 20
	// maxDiscards spreads the requests for half a week of segments over several ticks.
	maxDiscards = 16
)

// segmentIndex spares the writer from reading each segment at each tick. It is only a cache: the listing says which
// segments exist, and one whose stamp has changed is read again.
//
// It is a stored format.
type segmentIndex struct {
	Format   int            `json:"format"`
	Segments []knownSegment `json:"segments"`
}

type knownSegment struct {
	snapring.Segment
	Stamp string `json:"stamp"` // of the segment and of its manifest
	// IsChecked means that it was read whole, and matched a manifest with a valid signature.
	IsChecked bool `json:"checked,omitempty"`
}

// segments is what a writer knows about the segments of its timeline.
type segments struct {
	ring  Ring
	known []knownSegment // ordered for snapring.Follow
	// damaged are the names of those that no restore can use.
	damaged []string
	// read has those that were checked in this tick. The one that was appended to last is always among them.
	read map[string]openSegment
}

// openSegment is a segment with its content.
type openSegment struct {
	backup.SegmentManifest
	content []byte
}

func (r Ring) segmentIndexName() string {
	return path.Join(backup.RingDir, string(r.Timeline.ID)+".segments"+records.RingIndex.Name)
}

// readSegments compares the index with a listing of the ring, and checks the new segments after a snapshot.
func (r Ring) readSegments(ctx context.Context, files []backup.File, newest backup.Manifest) (*segments, error) {
	cached, err := r.readSegmentIndex(ctx)
	if err != nil {
		return nil, err
	}

	all := &segments{ring: r, read: map[string]openSegment{}}
	stamps := stampsOf(files)
	var unknown []backup.File
	for _, f := range files {
		if backup.TimelineOfSegment(f.Name) != r.Timeline.ID || f.Size == 0 {
			continue
		}
		s, isCached := cached[f.Name]
		needsCheck := !s.IsChecked && newest.Conditions != "" && s.Revision > newest.Revision
		if isCached && s.Stamp == stamps[f.Name] && !needsCheck {
			all.known = append(all.known, s)
		} else {
			unknown = append(unknown, f)
		}
	}

	described, err := backup.Catalog{Keys: r.Keys}.Segments(ctx, r.Store, unknown)
	if err != nil {
		return nil, err
	}
	for _, s := range described {
		// Older segments only have to expire, unless someone has changed them.
		isCurrent := s.Revision > newest.Revision && s.Conditions == newest.Conditions && s.Conditions != ""
		before, wasKnown := cached[s.Name]
		wasChanged := wasKnown && before.Stamp != stamps[s.Name]
		if err := all.add(ctx, s, stamps[s.Name], isCurrent || wasChanged); err != nil {
			return nil, err
		}
	}
	all.sort()

	// The last segment changes at each tick, which is not worth a write of the index.
	if len(unknown) > 1 {
		content, _ := json.Marshal(segmentIndex{segmentIndexFormat, all.known}) // cannot fail: it has only strings and numbers
		err = r.Store.Put(ctx, r.segmentIndexName(), content)
	}
	return all, err
}

// readSegmentIndex returns nothing if the index is missing or damaged.
func (r Ring) readSegmentIndex(ctx context.Context) (map[string]knownSegment, error) {
	stored, err := backup.ReadLimited(ctx, r.Store, r.segmentIndexName(), maxSegmentIndexSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}

	var index segmentIndex
	cached := map[string]knownSegment{}
	if json.Unmarshal(stored, &index) == nil && index.Format == segmentIndexFormat {
		for _, s := range index.Segments {
			cached[s.Name] = s
		}
	}
	return cached, nil
}

// stampsOf returns a short stamp for each file, which covers its manifest if it is a segment. That of a snapshot is
// renewed at each tick.
func stampsOf(files []backup.File) map[string]string {
	long := map[string]string{}
	for _, f := range files {
		long[f.Name] = f.Stamp
	}

	short := map[string]string{}
	for name, stamp := range long {
		if backup.TimelineOfSegment(name) != "" {
			stamp += long[backup.ManifestName(name)]
		}
		short[name] = snapfile.Sum([]byte(stamp))[:8]
	}
	return short
}

// add cannot check a segment that only a former secret has signed.
func (all *segments) add(ctx context.Context, s backup.StoredSegment, stamp string, needsCheck bool) error {
	isTrusted := s.Unverified == nil || len(all.ring.Keys) == 0
	known := knownSegment{Segment: s.Segment, Stamp: stamp}

	if s.Damage == nil && needsCheck && isTrusted {
		content, err := s.Source().Fetch(ctx)
		switch {
		case snapfile.IsDamage(err):
			s.Damage = errors.New("does not match its manifest")
		case err != nil:
			return err
		default:
			known.IsChecked = true
			all.remember(openSegment{s.SegmentManifest, content})
		}
	}

	if s.Damage != nil && !errors.Is(s.Damage, backup.ErrLaterFormat) {
		all.ring.warn(fmt.Sprintf("%s is given up, because it %v", s.Location(), s.Damage))
		all.damaged = append(all.damaged, s.Name)
	} else {
		all.known = append(all.known, known)
	}
	return nil
}

// remember keeps the content of the latest segment only, because there may be hundreds after the index was lost.
func (all *segments) remember(s openSegment) {
	for name, other := range all.read {
		other.content = nil
		all.read[name] = other
	}
	all.read[s.Name] = s
}

func (all *segments) sort() {
	slices.SortFunc(all.known, func(a, b knownSegment) int { return snapring.CompareSegments(a.Segment, b.Segment) })
}

func (all *segments) list() (list []snapring.Segment) {
	for _, s := range all.known {
		list = append(list, s.Segment)
	}
	return list
}

// after returns the checked segments that continue a snapshot.
func (all *segments) after(m backup.Manifest) []snapring.Segment {
	var checked []snapring.Segment
	for _, s := range all.known {
		if s.IsChecked {
			checked = append(checked, s.Segment)
		}
	}
	return snapring.Follow(checked, m.Revision, m.Fingerprint)
}

// put writes a segment, and then its manifest.
func (all *segments) put(ctx context.Context, s openSegment) error {
	store := all.ring.Store
	if err := store.Put(ctx, s.Name, s.content); err != nil {
		return err
	}
	if err := store.Put(ctx, backup.ManifestName(s.Name), s.Sign(all.ring.Keys)); err != nil {
		return err
	}

	all.forget(s.Name)
	all.known = append(all.known, knownSegment{Segment: s.Segment, IsChecked: true})
	all.sort()
	return nil
}

func (all *segments) forget(name string) {
	all.known = slices.DeleteFunc(all.known, func(s knownSegment) bool { return s.Name == name })
	all.damaged = slices.DeleteFunc(all.damaged, func(damaged string) bool { return damaged == name })
}

// nextName returns the first name that is not in use.
func (all *segments) nextName() string {
	isUsed := map[string]bool{}
	for _, s := range all.known {
		isUsed[s.Name] = true
	}

	suffix := records.Segment.Name
	if len(all.ring.Recipients) > 0 {
		suffix += ".age"
	}
	for number := 1; ; number++ {
		if name := fmt.Sprintf("%s/%s-%04d%s", backup.RingDir, all.ring.Timeline.ID, number, suffix); !isUsed[name] {
			return name
		}
	}
}

// discardSurplus frees the space of the damaged segments, and of those that no longer fit.
func (all *segments) discardSurplus(ctx context.Context, slots []snapring.Slot, budget int64) error {
	names := slices.Clone(all.damaged)
	for _, s := range snapring.SurplusSegments(all.list(), slots, budget) {
		names = append(names, s.Name)
	}

	for _, name := range names[:min(len(names), maxDiscards)] {
		if err := all.ring.Store.Discard(ctx, name); err != nil {
			return err
		}
		all.forget(name)
	}
	return nil
}
