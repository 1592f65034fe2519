package frequent

import (
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// TestSampleWithChecksums reads the three indexes of a ring in which a snapshot and a segment are unreadable. The
// sample is never rewritten.
func TestSampleWithChecksums(t *testing.T) {
	const sample = "testdata/checksums"
	r := ringIn(backup.Directory(sample))

	index := must(readIndex(t.Context(), r.Store, r.Timeline.ID))
	if s := index.Slots[2]; !index.isIntact || !s.Unreadable || s.Retry.IsZero() || index.Replaced.IsZero() {
		t.Errorf("the index is %+v, want it intact, with an unreadable third slot that was replaced", index)
	}

	listing := []backup.File{{Name: "frequent/0123456789abcdef-0001.changes.age", Size: 1}}
	segments := must(r.knownSegments(t.Context(), listing, nil))
	if !segments.isIntact || !slices.ContainsFunc(segments.Segments, knownSegment.isUnreadable) {
		t.Errorf("the index of the segments is %+v, want it intact, with an unreadable one", segments)
	}

	if cache, isIntact := LocalState(sample).readCache(); !isIntact || !cache.Listing.HasUnreadable {
		t.Errorf("readCache() = %+v, %t, want it intact, with an unreadable file", cache, isIntact)
	}
}
