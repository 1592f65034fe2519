package frequent

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"path"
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
// It is a stored format.
type segmentIndex struct {
	Format   int            `json:"format"`
	Segments []knownSegment `json:"segments"`
	// HasBases is false after an older release has written the index, which drops the basis of each segment.
	HasBases bool `json:"has_bases,omitempty"`
}

func (r Ring) segmentIndexName() string {
	return path.Join(backup.RingDir, string(r.Timeline.ID)+".segments"+records.RingIndex.Name)
}

// readSegmentIndex returns the zero value if the index is missing or damaged.
func (r Ring) readSegmentIndex(ctx context.Context) (none segmentIndex, err error) {
	stored, err := backup.ReadLimited(ctx, r.Store, r.segmentIndexName(), maxSegmentIndexSize)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return none, err
	}

	var index segmentIndex
	if err := json.Unmarshal(stored, &index); err != nil || index.Format != segmentIndexFormat {
		return none, nil
	}
	return index, nil
}

func (all *segments) writeIndex(ctx context.Context) error {
	content, _ := json.Marshal(segmentIndex{segmentIndexFormat, all.known, true}) // cannot fail: it has only strings and numbers
	all.listing.Added = 0
	return all.ring.Store.Put(ctx, all.ring.segmentIndexName(), content)
}

// segmentCache is the cache on the writer's host. With it, a tick downloads neither the listing nor the segmentIndex of a bucket,
// which for a week of changes are larger than the changes of a minute.
type segmentCache struct {
	// Index and Version are the URL and the version of the ring's index after the last tick. Any other writer changes that.
	Index    string         `json:"index"`
	Version  bucket.Version `json:"version"`
	Listing  lastListing    `json:"listing"`
	Segments []knownSegment `json:"segments"`
}

type lastListing struct {
	Time  time.Time `json:"time"`
	Files int       `json:"files"`
	Added int       `json:"added"` // how many segments the segmentIndex lacks
}

func (l lastListing) isRecent(now time.Time) bool {
	return now.Sub(l.Time).Abs() < ListingInterval(l.Files)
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
	cache := readRecord[segmentCache](t.cacheDir(), cacheFile)
	err := t.cacheDir().remove(cacheFile)
	if isCurrent := cache.Index == t.indexURL() && cache.Version == t.index.version; err != nil || !isCurrent {
		return nil
	}
	return &cache
}

func (t *tick) indexURL() string { return t.Store.Location(indexName(t.Timeline.ID)) }

// saveCache ends a tick that has succeeded.
func (t *tick) saveCache() {
	c := t.chain
	if c == nil || c.isUncertain || len(c.damaged) > 0 {
		return
	}

	writeRecord(t.cacheDir(), cacheFile, segmentCache{t.indexURL(), t.index.version, c.listing, c.known})
	if c.open != nil {
		t.cacheDir().write(openSegmentFile, c.open.content)
	}
}
