package frequent

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/records"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
)

// Two caches spare the writer from reading each segment at each tick. The listing says which segments exist, and one whose
// stamp has changed is read again.

const (
	segmentIndexFormat  = 1
	maxSegmentIndexSize = 4 << 20

	cacheFile       = "segments.json"
	openSegmentFile = "open-segment"
)

// segmentIndex is the cache in the ring, for whichever member writes next.
//
// It is a stored format, which ends with a checksum.
type segmentIndex struct {
	Format   int            `json:"format"`
	Segments []knownSegment `json:"segments"`
	// HasBases tells the releases without the checksum that no still older one has dropped the basis of each segment.
	HasBases bool `json:"has_bases,omitempty"`

	isIntact bool // it has the right checksum
	added    int  // see lastListing
}

func (r Ring) segmentIndexName() string {
	return path.Join(backup.RingDir, string(r.Timeline.ID)+".segments"+records.RingIndex.Name)
}

// knownSegments returns this host's cache, or else the ring's index. The result is zero if that is missing or is no
// JSON.
func (r Ring) knownSegments(ctx context.Context, files []backup.File, cache *segmentCache) (segmentIndex, error) {
	switch {
	case cache != nil:
		return segmentIndex{Segments: cache.Segments, isIntact: true, added: cache.Listing.Added}, nil
	case !slices.ContainsFunc(files, r.isOwnSegment):
		return segmentIndex{}, nil
	}

	stored, err := backup.ReadLimited(ctx, r.Store, r.segmentIndexName(), maxSegmentIndexSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return segmentIndex{}, err
	}

	index := segmentIndex{isIntact: hasRightChecksum(stored)}
	if err := json.Unmarshal(stored, &index); err != nil || index.Format != segmentIndexFormat {
		return segmentIndex{}, nil
	}
	return index, nil
}

// writeIndexIfStale ignores a failure, which costs the next writer only some reads.
func (segs *segments) writeIndexIfStale(ctx context.Context) {
	if !segs.isIndexStale {
		return
	}

	index := segmentIndex{Format: segmentIndexFormat, Segments: segs.known, HasBases: true}
	content, _ := json.Marshal(index) // cannot fail: it has only strings and numbers
	if err := segs.ring.Store.Put(ctx, segs.ring.segmentIndexName(), withChecksum(content)); err == nil {
		segs.listing.Added, segs.isIndexStale = 0, false
	}
}

// segmentCache is the cache on the writer's host. With it, a tick downloads neither the listing nor the segmentIndex of a bucket,
// which for a week of changes are larger than the changes of a minute.
//
// It is a stored format, which ends with a checksum.
type segmentCache struct {
	// Index and Version are the URL and the version of the ring's index after the last tick. Any other writer changes that.
	Index    string         `json:"index"`
	Version  bucket.Version `json:"version"`
	Listing  lastListing    `json:"listing"`
	Segments []knownSegment `json:"segments"`
}

type lastListing struct {
	Time          time.Time `json:"time"`
	Files         int       `json:"files"`
	Added         int       `json:"added"` // how many segments the segmentIndex lacks
	HasUnreadable bool      `json:"has_unreadable,omitempty"`
}

func (l lastListing) isRecent(now time.Time) bool {
	interval := ListingInterval(l.Files)
	if l.HasUnreadable { // status reports a gap until a listing has tried the file again
		interval = min(interval, 10*time.Minute)
	}
	return now.Sub(l.Time).Abs() < interval
}

// ListingInterval returns how often a writer lists a bucket's ring with so many files. That downloads about 20 MB a day.
func ListingInterval(files int) time.Duration {
	const filesPerMinute = 40
	return time.Duration(files/filesPerMinute) * time.Minute
}

// cacheDir stores nothing for a ring in a directory, which is as cheap to read.
func (r Ring) cacheDir() LocalState {
	if !r.Store.NeedsSignature() {
		return ""
	}
	return r.Local
}

// takeCache returns nil unless the cache is valid. It removes the file, because a tick may be killed after any write.
func (t *tick) takeCache() *segmentCache {
	cache, isIntact := t.cacheDir().readCache()
	err := t.cacheDir().remove(cacheFile)
	isCurrent := cache.Index == t.indexURL() && cache.Version == t.index.version
	if err != nil || !isCurrent || !isIntact {
		return nil
	}
	return &cache
}

func (l LocalState) readCache() (cache segmentCache, isIntact bool) {
	stored := l.read(cacheFile)
	err := json.Unmarshal(stored, &cache)
	return cache, err == nil && hasRightChecksum(stored)
}

func (t *tick) indexURL() string { return t.Store.Location(indexName(t.Timeline.ID)) }

// saveCache ends a tick that has succeeded.
func (t *tick) saveCache() {
	c := t.chain
	// After a failed write or deletion, only a listing shows which segments the store has.
	if c == nil || c.isUncertain {
		return
	}

	if isUseless := len(c.known) == 0 && !c.listing.isRecent(t.now()); isUseless {
		return
	}

	content, _ := json.Marshal(segmentCache{t.indexURL(), t.index.version, c.listing, c.known}) // its time is current
	t.cacheDir().write(cacheFile, withChecksum(content))
	if c.open != nil {
		t.cacheDir().write(openSegmentFile, c.open.content)
	}
}
