package frequent

import (
	"bytes"
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// sickBucket is how the hosts of a story see their bucket. The oracles look at the memoryBucket itself.
type sickBucket struct {
	*memoryBucket
	// beforeWrite sees each write that arrives.
	beforeWrite func(name string, content []byte)

	// During a burst, so many percent of the requests fail with one of the faults.
	percent int
	faults  []error
	// unreadable has the objects that the store does not deliver until they are overwritten.
	unreadable map[string]error

	mu       sync.Mutex
	requests map[string]int
}

func newSickBucket(b *memoryBucket, beforeWrite func(name string, content []byte)) *sickBucket {
	return &sickBucket{memoryBucket: b, beforeWrite: beforeWrite, unreadable: map[string]error{}, requests: map[string]int{}}
}

// storeErrors returns what the real client makes of the answers 500, 503 and 403, and a timeout.
func storeErrors(t *testing.T) []error {
	all := []error{fmt.Errorf("the store has not answered: %w", context.DeadlineExceeded)}
	server := fakes3.Start(t)
	store := backup.BucketOfToken(server.Store(t, "token"))
	for _, fault := range []fakes3.Fault{
		fakes3.Status(http.StatusInternalServerError, "InternalError"),
		fakes3.Status(http.StatusServiceUnavailable, "SlowDown"),
		fakes3.Status(http.StatusForbidden, "AccessDenied"),
	} {
		server.SetFault(fault)
		_, _, err := store.Open(t.Context(), "object")
		all = append(all, err)
	}
	return all
}

// dice does not depend on the order of parallel requests, so that a seed repeats.
func (b *sickBucket) dice(name string) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.requests[name]++
	hash := fnv.New32()
	fmt.Fprint(hash, b.requests[name], name)
	return int(hash.Sum32() >> 8)
}

func (b *sickBucket) fail(name string) error {
	if b.percent == 0 || b.dice(name)%100 >= b.percent {
		return nil
	}
	return b.faults[b.dice(name)%len(b.faults)]
}

func (b *sickBucket) failRead(name string) error {
	if err := b.unreadable[name]; err != nil {
		return err
	}
	return b.fail(name)
}

func (b *sickBucket) List(ctx context.Context) ([]backup.File, error) {
	files, err := b.ListSegment(ctx, "")
	if err != nil {
		return nil, exit.NotNow(err) // as a real bucket does
	}
	return files, nil
}

func (b *sickBucket) ListRings(ctx context.Context) ([]backup.File, error) {
	return b.ListSegment(ctx, backup.RingDir)
}

func (b *sickBucket) ListSegment(ctx context.Context, prefix string) ([]backup.File, error) {
	if err := b.fail(prefix); err != nil {
		return nil, err
	}
	return b.memoryBucket.ListSegment(ctx, prefix)
}

func (b *sickBucket) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	if err := b.failRead(name); err != nil {
		return nil, 0, err
	}
	return b.memoryBucket.Open(ctx, name)
}

func (b *sickBucket) Size(ctx context.Context, name string) (int64, error) {
	if err := b.failRead(name); err != nil {
		return 0, err
	}
	return b.memoryBucket.Size(ctx, name)
}

func (b *sickBucket) GetVersioned(ctx context.Context, name string) (bucket.Object, error) {
	if err := b.failRead(name); err != nil {
		return bucket.Object{}, err
	}
	return b.memoryBucket.GetVersioned(ctx, name)
}

// Put lets half of the failed writes arrive, as if only the answer were lost.
func (b *sickBucket) Put(ctx context.Context, name string, content []byte) error {
	failure := b.fail(name)
	if failure == nil || b.dice(name)%2 == 0 {
		b.beforeWrite(name, content)
		must(0, b.memoryBucket.Put(ctx, name, content))
		delete(b.unreadable, name)
	}
	return failure
}

func (b *sickBucket) PutVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (bucket.Version, error) {
	if string(old) != b.stamps[name] {
		return old, bucket.ErrConflict
	}
	err := b.Put(ctx, name, content)
	return bucket.Version(b.stamps[name]), err
}

func (b *sickBucket) PutSnapshot(ctx context.Context, name string, content backup.Content) error {
	return b.Put(ctx, name, must(io.ReadAll(content)))
}

func (b *sickBucket) Discard(ctx context.Context, name string) error { return b.Put(ctx, name, nil) }

// healingTime is how long the writer may take to get past a file: two ticks, and an interval if it has just replaced
// another.
const healingTime = largeInterval + 3*time.Minute

func (s *story) isSick() bool { return s.now.Before(s.sickUntil) }

func (s *story) staySickFor(d time.Duration) {
	if until := s.now.Add(d + healingTime); until.After(s.sickUntil) {
		s.sickUntil = until
	}
	s.bucket.upSince = s.sickUntil
	s.mayLoseFor(d + healingTime) // etcd may be compacted meanwhile
}

// burst fails any share of the requests for some minutes.
func (s *story) burst() {
	minutes, first := 2+s.random.IntN(10), s.random.IntN(len(s.storeErrors))
	s.sick.percent, s.sick.faults = 1+s.random.IntN(100), s.storeErrors[first:]
	s.staySickFor(time.Duration(minutes) * time.Minute)
	s.after(minutes, func() { s.sick.percent = 0 })
}

// loseObject makes an object unreadable for some ticks, or for good. A timeout always passes.
func (s *story) loseObject() {
	if s.bucket.isDown {
		return
	}

	name, fault := s.chooseFile(), s.random.IntN(len(s.storeErrors))
	if s.random.IntN(2) == 0 {
		name = backup.ManifestName(name)
	}
	s.sick.unreadable[name] = s.storeErrors[fault]
	s.staySickFor(0)

	if isTimeout := fault == 0; isTimeout || s.random.IntN(2) == 0 {
		s.after(2+s.random.IntN(3), func() { delete(s.sick.unreadable, name) })
	}
}

// loseIndex deletes the index of the slots, or puts its present content back after some minutes.
func (s *story) loseIndex() {
	name := indexName(s.ring.Timeline.ID)
	content := [][]byte{nil, bytes.Clone(s.bucket.files[name])}[s.random.IntN(2)]
	s.after(1+s.random.IntN(10), func() {
		putObject(s.T, s.bucket, name, content)
		s.staySickFor(0)
	})
}

// misspellIndex changes one bit of an index as a disk does, so that its stamp stays.
func (s *story) misspellIndex() {
	name := []string{indexName(s.ring.Timeline.ID), s.ring.segmentIndexName()}[s.random.IntN(2)]
	if content := s.bucket.files[name]; len(content) > 0 {
		content[s.random.IntN(len(content))] ^= 1
		s.staySickFor(0)
	}
}
