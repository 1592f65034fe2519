package backup

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// prune deletes the snapshots that have expired, and returns their names. It deletes only files that still have the
// name that Save gave them, and not those that the program of --run has compressed or an operator has downloaded. A
// file whose manifest is unreadable stays too, because it may be of any kind and timeline.
func prune(ctx context.Context, dir Store, l Listing, r snapcatalog.Retention) (deleted []string, err error) {
	l.Snapshots = filter.Keep(l.Snapshots, func(s Stored) bool {
		_, isUnchanged := snapdir.Parse(s.Name)
		return isUnchanged && s.unreadable == nil
	})
	for _, e := range r.Expired(l.ForRules().Entries) {
		name := l.SnapshotOf(e).Name
		if err := dir.Delete(ctx, name); err != nil {
			return deleted, err
		}
		deleted = append(deleted, name)
	}
	return deleted, deleteOrphanedManifests(ctx, dir)
}

// deleteOrphanedManifests deletes the hidden manifests whose snapshots are gone, whoever has deleted those.
func deleteOrphanedManifests(ctx context.Context, dir Store) error {
	files, err := dir.List(ctx)
	isUsed := map[string]bool{}
	for _, f := range files {
		isUsed[hiddenManifest(f.Name)] = true
	}
	for _, f := range files {
		isManifest := f.Name == hiddenManifest(strings.TrimSuffix(strings.TrimPrefix(f.Name, "."), ManifestSuffix))
		if isManifest && !isUsed[f.Name] {
			err = errors.Join(err, dir.Delete(ctx, f.Name))
		}
	}
	return err
}

// Prunable returns the snapshots that snapshot prune deletes. As in prune, a file that was renamed or whose manifest is
// unreadable stays. So does the rest of its ring, which may still be alive, or be needed by it.
func (l Listing) Prunable(t snapcatalog.Thinning, now time.Time) (prunable []Stored) {
	l.Snapshots = filter.Keep(l.Snapshots, func(s Stored) bool { return s.unreadable == nil })
	for _, e := range t.Prunable(l.ForRules(), now) {
		s := l.SnapshotOf(e)
		_, hasItsName := snapdir.Parse(s.Name)
		if s.IsFrequent() && l.unreadableOfRing(s.Timeline.ID) != nil {
			continue
		}
		if hasItsName || s.IsFrequent() || s.Store.NeedsSignature() {
			prunable = append(prunable, s)
		}
	}
	return prunable
}

// SegmentsFreedBy returns the segments that go with some snapshots: those of their rings, and encrypted or plain like
// them, that no other snapshot needs.
func (l Listing) SegmentsFreedBy(pruned []Stored) []StoredSegment {
	isNeeded := map[string]bool{}
	for _, s := range l.Snapshots {
		if isKept := !slices.ContainsFunc(pruned, func(p Stored) bool { return p.Location() == s.Location() }); isKept {
			for _, segment := range s.Changes.Segments {
				isNeeded[segment.Location()] = true
			}
		}
	}

	return filter.Keep(l.Segments, func(segment StoredSegment) bool {
		goesWith := func(s Stored) bool {
			return s.IsFrequent() && s.Timeline.ID == TimelineOfSegment(segment.Name) && IsPlain(s.Name) == IsPlain(segment.Name)
		}
		return segment.Unverified == nil && !isNeeded[segment.Location()] && slices.ContainsFunc(pruned, goesWith)
	})
}

// Delete deletes the manifest last, because a snapshot without one would be unverified, and so would never be pruned.
func (s Stored) Delete(ctx context.Context) error {
	if err := s.Store.Delete(ctx, s.Name); err != nil {
		return err
	}
	if !s.Store.NeedsSignature() && !s.IsFrequent() {
		return deleteOrphanedManifests(ctx, s.Store) // a compressed copy may still need it
	}
	return s.Store.Delete(ctx, s.Name+ManifestSuffix)
}

// IsPlain reports whether the snapshot with this name is not encrypted.
func IsPlain(name string) bool { return !strings.Contains(name, ".age") }

// PlainLeftovers returns the unencrypted snapshots that an encrypted one has succeeded, the oldest first.
func (l Listing) PlainLeftovers() (plain []Stored) {
	var encrypted []snapcatalog.Entry
	for _, s := range l.Snapshots {
		if !IsPlain(s.Name) {
			encrypted = append(encrypted, s.Entry())
		}
	}
	for _, s := range l.Snapshots {
		if IsPlain(s.Name) && s.unreadable == nil && slices.ContainsFunc(encrypted, s.Entry().IsSucceededBy) {
			plain = append(plain, s)
		}
	}
	return plain
}
