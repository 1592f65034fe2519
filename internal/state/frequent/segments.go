package frequent

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
)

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
	// read has those that were checked in this tick.
	read map[string]openSegment

	rereadsManifests bool // even if their stamps are the same
	listing          lastListing
	isIndexStale     bool
	isUncertain      bool // a write has failed, and may still have arrived
}

// openSegment is a segment with its content.
type openSegment struct {
	backup.SegmentManifest
	content []byte
}

// load compares a listing of the ring with the cache, or else with the index, and checks the new segments after a snapshot.
func (all *segments) load(ctx context.Context, files []backup.File, cache *segmentCache, newest backup.Manifest) (err error) {
	var index segmentIndex
	if cache != nil {
		index, all.listing = segmentIndex{Segments: cache.Segments, HasBases: true}, cache.Listing
	} else if index, err = all.ring.readSegmentIndex(ctx); err != nil {
		return err
	}
	all.listing.Time, all.listing.Files = all.ring.now(), len(files)

	cached := map[string]knownSegment{}
	for _, s := range index.Segments {
		cached[s.Name] = s
	}

	stamps, isReliable := stampsOf(files), index.HasBases && !all.rereadsManifests
	var unknown []backup.File
	for _, f := range files {
		s, isCached := cached[f.Name]
		needsCheck := !s.IsChecked && newest.Conditions != "" && s.Revision > newest.Revision
		isUnchanged := isCached && isReliable && s.Stamp == stamps[f.Name]
		switch {
		case isUnchanged && !needsCheck:
			all.known = append(all.known, s)
		case f.Size > 0 && backup.TimelineOfSegment(f.Name) == all.ring.Timeline.ID:
			unknown = append(unknown, f)
		}
	}

	described, err := backup.Catalog{Keys: all.ring.Keys}.SkippingUnreadable().Segments(ctx, all.ring.Store, unknown)
	if err != nil {
		return err
	}
	for _, s := range described {
		if err := all.add(ctx, s, stamps[s.Name], cached[s.Name], newest); err != nil {
			return err
		}
	}
	all.sort()

	// The last segment changes at each tick, which is not worth a write of the index.
	all.isIndexStale = len(unknown)+all.listing.Added > 1
	return nil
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

// add checks a segment that continues the newest snapshot. An older one only has to expire, unless someone has changed it. It
// cannot check one that only a former secret has signed.
func (all *segments) add(ctx context.Context, s backup.StoredSegment, stamp string, before knownSegment, newest backup.Manifest) error {
	if backup.IsUnreadable(s.Damage) {
		all.addUnreadable(s.Location(), s.Damage, before)
		return nil
	}

	isTrusted := s.Unverified == nil || len(all.ring.Keys) == 0
	known := knownSegment{Segment: s.Segment, Stamp: stamp, IsChecked: before.IsChecked && before.Stamp == stamp}
	isCurrent := s.Revision > newest.Revision && newest.Conditions != ""
	wasChanged := before.Name != "" && before.Stamp != stamp

	if needsCheck := (isCurrent && !known.IsChecked) || wasChanged; needsCheck && s.Damage == nil && isTrusted {
		content, err := s.Source().Fetch(ctx)
		switch {
		case snapfile.IsDamage(err):
			s.Damage = errors.New("does not match its manifest")
		case backup.IsUnreadable(err):
			all.addUnreadable(s.Location(), err, known)
			return nil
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

// addUnreadable keeps a segment that the store may deliver again. No later changes are allowed to depend on it meanwhile.
func (all *segments) addUnreadable(location string, cause error, s knownSegment) {
	all.ring.warn(fmt.Sprintf("%s is skipped: %v", location, cause))
	if s.Name != "" {
		s.IsChecked = false
		all.known = append(all.known, s)
	}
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
	return snapring.Follow(checked, m.ChainStart())
}

// put writes a segment, and then its manifest.
func (all *segments) put(ctx context.Context, s openSegment) error {
	store := all.ring.Store
	err := store.Put(ctx, s.Name, s.content)
	if err == nil {
		err = store.Put(ctx, backup.ManifestName(s.Name), s.Sign(all.ring.Keys))
	}
	if err != nil {
		all.isUncertain = true
		return err
	}

	known := knownSegment{Segment: s.Segment, IsChecked: true}
	if all.ring.cacheDir() != "" {
		files, _ := store.ListSegment(ctx, s.Name) // without its stamp, it is downloaded after the next listing
		known.Stamp = stampsOf(files)[s.Name]
	}

	count := len(all.known)
	all.forget(s.Name)
	all.known = append(all.known, known)
	all.listing.Added += len(all.known) - count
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

// discard frees the space of the damaged segments, and of some others.
func (all *segments) discard(ctx context.Context, surplus []snapring.Segment) error {
	names := slices.Clone(all.damaged)
	for _, s := range surplus {
		names = append(names, s.Name)
	}

	for _, name := range names[:min(len(names), snapring.MaxDiscards)] {
		if err := all.ring.Store.Discard(ctx, name); err != nil {
			return err
		}
		all.forget(name)
	}
	return nil
}
