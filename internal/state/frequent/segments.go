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

// knownSegment is an entry of the segmentIndex.
//
// The entry of an unreadable segment has no stamp, so that each listing tries the file again. Its range is empty, so
// that no chain includes it, and lies at the last revision that the file can have, so that it does not expire too
// early.
type knownSegment struct {
	snapring.Segment
	Stamp string `json:"stamp"` // of the segment and of its manifest
	// IsChecked means that it was read whole, and matched a manifest with a valid signature.
	IsChecked bool `json:"checked,omitempty"`
}

func (s knownSegment) isUnreadable() bool { return s.Name != "" && s.After == s.Revision }

// segments is what a writer knows about the segments of its timeline.
type segments struct {
	ring     Ring
	suspects []string

	known   []knownSegment // ordered for snapring.Follow
	damaged []damage
	// neededSuspects are those that follow the newest snapshot.
	neededSuspects []string
	// read has those that were checked in this tick.
	read map[string]openSegment

	listing      lastListing
	areUnknown   bool // the store has refused the listing
	isIndexStale bool
	isUncertain  bool // a write has failed, and may still have arrived
}

func newSegments(r Ring, suspects []string) *segments {
	return &segments{ring: r, suspects: suspects, read: map[string]openSegment{}}
}

// openSegment is a segment with its content.
type openSegment struct {
	backup.SegmentManifest
	content []byte
}

// load compares a listing of the ring with an index. It reads the manifests of the segments that are new or have
// changed, and all manifests if there are suspects, because a command may have missed any of them.
func (segs *segments) load(
	ctx context.Context, files []backup.File, stamps map[string]string,
	index segmentIndex, newest backup.Manifest, revision int64,
) {
	segs.listing = lastListing{Time: segs.ring.now(), Files: len(files), Added: index.added}
	indexed := make(map[string]knownSegment, len(index.Segments))
	segs.known = make([]knownSegment, 0, len(index.Segments)+1)
	for _, s := range index.Segments {
		indexed[s.Name] = s
	}

	isReliable := index.isIntact && len(segs.suspects) == 0
	var unknown []backup.File
	for _, f := range files {
		s, isIndexed := indexed[f.Name]
		isUnchanged := isIndexed && isReliable && s.Stamp == stamps[f.Name]
		if isUnchanged && (s.IsChecked || !follows(s.Segment, newest)) {
			segs.known = append(segs.known, s)
		} else if segs.ring.isOwnSegment(f) {
			unknown = append(unknown, f)
		}
	}

	found, failures := readEach(ctx, unknown, func(ctx context.Context, f backup.File) (backup.StoredSegment, error) {
		return backup.Catalog{Keys: segs.ring.Keys}.DescribeSegment(ctx, segs.ring.Store, f)
	})
	for i, f := range unknown {
		before, stamp, err := indexed[f.Name], stamps[f.Name], failures[i]
		if err == nil {
			err = segs.add(ctx, found[i], stamp, before, newest)
		}
		if err == nil {
			continue
		}

		// The store has not delivered the segment or its manifest. Unless the index still describes that file, it may
		// have any revision up to that of the database.
		last := revision
		if isSameFile := before.Stamp == stamp || before.isUnreadable(); isSameFile && index.isIntact {
			last = before.Revision
		}
		if !before.isUnreadable() {
			segs.ring.warnOfUnreadable(f.Name, err)
		}
		empty := snapring.Segment{Name: f.Name, Size: f.Size, After: last, Revision: last}
		segs.known = append(segs.known, knownSegment{Segment: empty})
	}
	segs.sort()

	// The last segment changes at each tick, which is not worth a write of the index.
	segs.isIndexStale = len(unknown)+segs.listing.Added > 1
}

// isOwnSegment is false for one that was discarded.
func (r Ring) isOwnSegment(f backup.File) bool {
	return f.Size > 0 && backup.TimelineOfSegment(f.Name) == r.Timeline.ID
}

// follows reports whether a segment may be part of the chain of a snapshot.
func follows(s snapring.Segment, m backup.Manifest) bool {
	return m.Conditions != "" && s.Revision > m.Revision
}

// stampsOf returns a short stamp for each file. That of a segment also covers its manifest. That of a snapshot does
// not, because each tick rewrites the manifest of the newest one.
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

// add reads a segment whole if it continues the newest snapshot. An older one only has to expire, unless it is a
// suspect, or someone has changed it. It returns an error if the segment is unreadable.
func (segs *segments) add(ctx context.Context, s backup.StoredSegment, stamp string, before knownSegment, newest backup.Manifest) error {
	isSuspect := slices.Contains(segs.suspects, s.Name)
	if isSuspect && s.Revision >= newest.Revision {
		segs.neededSuspects = append(segs.neededSuspects, s.Name)
	}

	wasChanged := before.Name != "" && before.Stamp != stamp
	known := knownSegment{Segment: s.Segment, Stamp: stamp, IsChecked: before.IsChecked && !wasChanged}
	needsCheck := isSuspect || wasChanged || (follows(s.Segment, newest) && !known.IsChecked)
	isVerified := s.Unverified == nil || len(segs.ring.Keys) == 0 // or else only a former secret has signed it
	if needsCheck && isVerified && s.Damage == nil {
		switch content, err := s.Source().Fetch(ctx); {
		case isDamage(err):
			s.Damage = errMismatch
		case err != nil:
			return err
		default:
			known.IsChecked = true
			segs.remember(openSegment{s.SegmentManifest, content})
		}
	}

	// A host with a later release may share the ring during an upgrade, and its segments must stay.
	if s.Damage != nil && !errors.Is(s.Damage, backup.ErrLaterFormat) {
		segs.damaged = append(segs.damaged, damage{s.Name, s.Damage})
	} else {
		segs.known = append(segs.known, known)
	}
	return nil
}

// isDamage is false for an I/O error, which a command takes for damage. A network disk may deliver the file again.
func isDamage(err error) bool { return snapfile.IsDamage(err) && !backup.IsUnreadable(err) }

// hasUnreadableAfter reports whether an unreadable segment may have a later revision.
func (segs *segments) hasUnreadableAfter(revision int64) bool {
	return slices.ContainsFunc(segs.known, func(s knownSegment) bool { return s.isUnreadable() && s.Revision > revision })
}

// remember keeps the content of the latest segment only, because there may be hundreds after the index was lost.
func (segs *segments) remember(s openSegment) {
	for name, other := range segs.read {
		other.content = nil
		segs.read[name] = other
	}
	segs.read[s.Name] = s
}

func (segs *segments) sort() {
	slices.SortFunc(segs.known, func(a, b knownSegment) int { return snapring.CompareSegments(a.Segment, b.Segment) })
}

func (segs *segments) list() []snapring.Segment {
	return segs.where(func(knownSegment) bool { return true })
}

// after returns the checked segments that continue a snapshot.
func (segs *segments) after(m backup.Manifest) []snapring.Segment {
	isUsable := func(s knownSegment) bool { return s.IsChecked && s.Revision > m.Revision }
	return snapring.Follow(segs.where(isUsable), m.ChainStart())
}

func (segs *segments) where(isWanted func(knownSegment) bool) []snapring.Segment {
	list := make([]snapring.Segment, 0, len(segs.known))
	for _, s := range segs.known {
		if isWanted(s) {
			list = append(list, s.Segment)
		}
	}
	return list
}

// put writes a segment, and then its manifest. A new segment must also be readable.
func (segs *segments) put(ctx context.Context, s openSegment) error {
	store := segs.ring.Store
	err := store.Put(ctx, s.Name, s.content)
	if err == nil {
		err = store.Put(ctx, backup.ManifestName(s.Name), s.Sign(segs.ring.Keys))
	}
	isNew := !slices.ContainsFunc(segs.known, func(k knownSegment) bool { return k.Name == s.Name })
	if err == nil && isNew {
		err = segs.readBack(ctx, s.Name)
	}
	if err != nil {
		segs.isUncertain = true
		return err
	}

	known := knownSegment{Segment: s.Segment, IsChecked: true}
	if segs.ring.cacheDir() != "" {
		files, _ := store.ListSegment(ctx, s.Name) // without its stamp, it is downloaded after the next listing
		known.Stamp = stampsOf(files)[s.Name]
	}

	count := len(segs.known)
	segs.forget(s.Name)
	segs.known = append(segs.known, known)
	segs.listing.Added += len(segs.known) - count
	segs.sort()
	return nil
}

// readBack fails if the store has accepted a segment, but would not deliver it to a restore.
func (segs *segments) readBack(ctx context.Context, segment string) error {
	for _, name := range []string{segment, backup.ManifestName(segment)} {
		if err := backup.CheckReadable(ctx, segs.ring.Store, name); err != nil {
			return fmt.Errorf("a new file with changes cannot be read back: %w", err)
		}
	}
	return nil
}

func (segs *segments) forget(name string) {
	segs.known = slices.DeleteFunc(segs.known, func(s knownSegment) bool { return s.Name == name })
}

// nextName returns the first name that is not in use.
func (segs *segments) nextName() string {
	isUsed := map[string]bool{}
	for _, s := range segs.known {
		isUsed[s.Name] = true
	}

	suffix := records.Segment.Name
	if len(segs.ring.Recipients) > 0 {
		suffix += ".age"
	}
	for number := 1; ; number++ {
		if name := fmt.Sprintf("%s/%s-%04d%s", backup.RingDir, segs.ring.Timeline.ID, number, suffix); !isUsed[name] {
			return name
		}
	}
}
