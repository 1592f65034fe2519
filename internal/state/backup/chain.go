package backup

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// attachChanges extends each frequent snapshot by the segments that follow it, so that the rules see one snapshot that
// has all these revisions. It stops before the next usable snapshot, which is faster to restore.
func attachChanges(snapshots []Stored, segments []StoredSegment) {
	for i, s := range snapshots {
		if s.IsFrequent() && len(segments) > 0 {
			snapshots[i] = s.untilNext(s.follow(segments, s.ChainStart()), snapshots)
		}
	}
}

// untilNext returns the snapshot with the changes of a chain, up to just before the next usable frequent snapshot.
func (s Stored) untilNext(chain []StoredSegment, snapshots []Stored) Stored {
	if len(chain) == 0 {
		return s
	}

	end := chain[len(chain)-1].Revision
	for _, next := range snapshots {
		if revision := next.FileRevision(); next.isBaseOn(s.Timeline.ID) && s.precedes(next) {
			end = min(end, revision-1)
		}
	}
	// The next snapshot has the same revision, as after a change of users, or the one after it.
	if end <= s.Revision {
		return s
	}
	return s.withChanges(chain, end)
}

// FileRevision returns the revision of the snapshot without its changes.
func (s Stored) FileRevision() int64 { return cmp.Or(s.Changes.After, s.Revision) }

// FileTime is like FileRevision, for the time.
func (s Stored) FileTime() time.Time { return cmp.Or(s.Changes.Taken, s.Time) }

// precedes reports whether the file of s has an earlier state than that of next. A change of users raises no revision,
// so at the same revision, the revision of the users decides, and then the time.
func (s Stored) precedes(next Stored) bool {
	return cmp.Or(cmp.Compare(s.FileRevision(), next.FileRevision()), cmp.Compare(s.AuthRevision, next.AuthRevision),
		s.FileTime().Compare(next.FileTime())) < 0
}

func (s Stored) isSoundOn(t snapcatalog.TimelineID) bool {
	return s.Timeline.ID == t && s.Unverified == nil && !s.damaged && !s.Corrupt
}

func (s Stored) isBaseOn(t snapcatalog.TimelineID) bool { return s.IsFrequent() && s.isSoundOn(t) }

// WithSubstitutes attaches segments to daily snapshots, where no frequent snapshot leads to those segments, as after
// damage, or only one with older users. Such a substitute gets checkpoints, by which the rules take it for a frequent
// snapshot. So the result is only for reading, and must not decide what is deleted.
func (l Listing) WithSubstitutes() Listing {
	l.Snapshots = slices.Clone(l.Snapshots)
	for i, s := range slices.Backward(l.Snapshots) {
		hasNextRevision := func(base Stored) bool {
			hasOlderUsers := base.AuthRevision != 0 && base.AuthRevision < s.AuthRevision
			return base.isBaseOn(s.Timeline.ID) && base.Oldest <= s.Revision+1 && base.Revision > s.Revision && !hasOlderUsers
		}
		if s.IsFrequent() || s.isNoSubstitute || !s.isSoundOn(s.Timeline.ID) {
			continue
		}

		first := slices.IndexFunc(l.Segments, s.canBegin)
		if first < 0 || slices.ContainsFunc(l.Snapshots, hasNextRevision) {
			continue
		}

		segment := l.Segments[first]
		start := snapring.Slot{Revision: s.Revision, Fingerprint: segment.Fingerprint}
		isInSameStore := func(other StoredSegment) bool { return other.Store.Location("") == segment.Store.Location("") }
		l.Snapshots[i] = s.untilNext(s.follow(filter.Keep(l.Segments, isInSameStore), start), l.Snapshots)
	}
	return l
}

// canBegin reports whether a segment may continue a snapshot from outside of the ring. The rebuild checks that it really does.
// A plain snapshot gets no encrypted changes, because its temporary copy is plain too.
func (s Stored) canBegin(segment StoredSegment) bool {
	if segment.After > s.Revision || segment.Revision <= s.Revision {
		return false
	}

	isUsable := segment.Damage == nil && segment.Unverified == nil && TimelineOfSegment(segment.Name) == s.Timeline.ID
	hasSameVersion := segment.Basis != "" && segment.Etcd.Minor == s.Etcd.Minor
	return isUsable && hasSameVersion && IsPlain(segment.Name) == IsPlain(s.Name)
}

// IsSubstitute reports whether the snapshot is from outside of the ring, and has changes.
func (s Stored) IsSubstitute() bool { return s.Changes.After != 0 && TimelineOfSlot(s.Name) == "" }

// lastWithoutChanges returns the highest revision up to that of a choice which a file has by itself.
func (l Listing) lastWithoutChanges(c Choice) (last int64) {
	for _, s := range l.Snapshots {
		if s.isSoundOn(c.Timeline.ID) && s.FileRevision() <= c.At.Revision {
			last = max(last, s.FileRevision())
		}
	}
	return last
}

// follow returns the intact segments of the timeline that continue the snapshot without a gap. It accepts an unverified
// segment only if the snapshot is unverified too.
func (s Stored) follow(segments []StoredSegment, start snapring.Slot) (chain []StoredSegment) {
	var usable []snapring.Segment
	byName := map[string]StoredSegment{}
	for _, segment := range segments {
		isTrusted := segment.Unverified == nil || s.Unverified != nil
		if segment.Damage == nil && isTrusted && strings.HasPrefix(path.Base(segment.Name), string(s.Timeline.ID)) {
			usable = append(usable, segment.Segment)
			byName[segment.Name] = segment
		}
	}

	for _, segment := range snapring.Follow(usable, start) {
		chain = append(chain, byName[segment.Name])
	}
	return chain
}

// Changes are the segments that extend a frequent snapshot.
type Changes struct {
	After    int64     // the revision of the snapshot itself, or zero if there are no changes
	Taken    time.Time // of the snapshot itself
	Segments []StoredSegment
}

// Size returns the bytes that the segments take.
func (c Changes) Size() (total int64) {
	for _, s := range c.Segments {
		total += s.Size
	}
	return total
}

// Between returns those that are needed for the revisions after one, up to another.
func (c Changes) Between(after, until int64) *snapfile.Changes {
	needed := &snapfile.Changes{After: c.After}
	for _, s := range c.Segments {
		if s.Revision > after && s.After < until {
			needed.Segments = append(needed.Segments, s.Source())
		}
		for _, compacted := range s.Compactions {
			if compacted <= until {
				needed.Compacted = max(needed.Compacted, compacted)
			}
		}
	}
	return needed
}

// withChanges returns the snapshot with the revision, the time and the checkpoints that a chain gives it, up to a
// revision.
func (s Stored) withChanges(chain []StoredSegment, end int64) Stored {
	s.Changes.After, s.Changes.Taken = s.Revision, s.Time
	var later snapcatalog.Checkpoints
	for _, segment := range chain {
		if segment.After < end {
			s.Changes.Segments = append(s.Changes.Segments, segment)
			later = append(later, segment.Checkpoints...)
		}
	}

	// The readings of one revision must stay in the order in which they were recorded. The manifest of the snapshot has
	// the first ones, and also the latest.
	first := slices.DeleteFunc(slices.Clone(s.Checkpoints), func(c snapcatalog.Checkpoint) bool { return c.Revision > s.Revision })
	s.Checkpoints = slices.Concat(first, later, s.Checkpoints[len(first):])
	slices.SortStableFunc(s.Checkpoints, func(a, b snapcatalog.Checkpoint) int { return cmp.Compare(a.Revision, b.Revision) })

	if len(s.Checkpoints) == 0 { // a substitute has none of its own, and a part of a backlog has none either
		s.Checkpoints = snapcatalog.Checkpoints{{Time: s.Time.Add(time.Second), Revision: s.Revision}}
	}

	s.Revision = end
	s.Time = s.Checkpoints.From(end)[0].Time.Truncate(time.Second)
	return s
}
