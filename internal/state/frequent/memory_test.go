package frequent

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
)

// disk is a directory in memory, whose free space a test controls.
type disk struct {
	backup.Directory
	files    map[string][]byte
	capacity int64
}

func newDisk() *disk { return &disk{Directory: "/backups", files: map[string][]byte{}, capacity: 1e12} }

// fill leaves so many bytes less than a snapshot needs.
func (d *disk) fill(missing int64) { d.capacity += backup.SpaceToSave(0) - missing - d.FreeSpace() }

func (d *disk) FreeSpace() int64 {
	free := d.capacity
	for name, content := range d.files {
		if backup.TimelineOfSlot(name) != "" {
			free -= int64(len(content))
		}
	}
	return free
}

func (d *disk) List(context.Context) (files []backup.File, _ error) {
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		files = append(files, backup.File{Name: name, Size: int64(len(d.files[name]))})
	}
	return files, nil
}

func (d *disk) ListRings(ctx context.Context) ([]backup.File, error) { return d.List(ctx) }

func (d *disk) Open(_ context.Context, name string) (io.ReadCloser, int64, error) {
	content, exists := d.files[name]
	if !exists {
		return nil, 0, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(content)), int64(len(content)), nil
}

func (d *disk) Put(_ context.Context, name string, content []byte) error {
	d.files[name] = content
	return nil
}

func (d *disk) GetVersioned(_ context.Context, name string) (bucket.Object, error) {
	return bucket.Object{Data: d.files[name]}, nil
}

func (d *disk) PutVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (bucket.Version, error) {
	return old, d.Put(ctx, name, content)
}

func (d *disk) PutSnapshot(ctx context.Context, name string, content backup.Content) error {
	if d.FreeSpace() < backup.SpaceToSave(content.DatabaseSize) {
		return syscall.ENOSPC
	}
	return d.Put(ctx, name, must(io.ReadAll(content)))
}

func (d *disk) Size(_ context.Context, name string) (int64, error) {
	return int64(len(d.files[name])), nil
}

func (d *disk) Discard(_ context.Context, name string) error {
	delete(d.files, name)
	delete(d.files, name+backup.ManifestSuffix)
	return nil
}

// memoryBucket is a bucket with a simulated clock, which is fast enough for a month of ticks.
type memoryBucket struct {
	*disk
	traffic
	clock   func() time.Time
	writes  int
	stamps  map[string]string
	written map[string]time.Time

	isDown  bool
	upSince time.Time
	rotten  map[string]time.Time // when a restore first met the file
	reading sync.Mutex
}

// traffic is in bytes.
type traffic struct{ sent, fetched int }

var errDown = errors.New("the bucket is down")

func newMemoryBucket() *memoryBucket {
	return &memoryBucket{
		disk: newDisk(), clock: func() time.Time { return time.Time{} },
		stamps: map[string]string{}, written: map[string]time.Time{}, rotten: map[string]time.Time{},
	}
}

// rot changes a file, but not its stamp.
func (b *memoryBucket) rot(name string) {
	if _, isRotten := b.rotten[name]; !isRotten {
		harms["damaged"](b.files, nil, name)
		b.rotten[name] = time.Time{}
	}
}

func (*memoryBucket) NeedsSignature() bool { return true }
func (*memoryBucket) FreeSpace() int64     { return math.MaxInt64 }

func (b *memoryBucket) List(ctx context.Context) ([]backup.File, error) {
	return b.ListSegment(ctx, "")
}

func (b *memoryBucket) ListRings(ctx context.Context) ([]backup.File, error) {
	return b.ListSegment(ctx, backup.RingDir)
}

func (b *memoryBucket) ListSegment(_ context.Context, prefix string) (files []backup.File, _ error) {
	const bytesPerEntry = 300
	for name, content := range b.files {
		if strings.HasPrefix(name, prefix) {
			size := int64(len(content))
			files = append(files, backup.File{Name: name, Size: size, Stamp: b.stamps[name], Modified: b.written[name]})
		}
	}

	slices.SortFunc(files, func(a, b backup.File) int { return strings.Compare(a.Name, b.Name) })
	b.fetched += bytesPerEntry * len(files)
	return files, nil
}

func (b *memoryBucket) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	b.reading.Lock()
	defer b.reading.Unlock()
	b.fetched += len(b.files[name])
	return b.disk.Open(ctx, name)
}

func (b *memoryBucket) Put(_ context.Context, name string, content []byte) error {
	b.writes++
	b.sent += len(content)
	b.files[name], b.stamps[name], b.written[name] = bytes.Clone(content), strconv.Itoa(b.writes), b.clock()
	delete(b.rotten, name)
	return nil
}

// GetVersioned is the first request of each tick.
func (b *memoryBucket) GetVersioned(_ context.Context, name string) (bucket.Object, error) {
	if b.isDown {
		return bucket.Object{}, errDown
	}
	b.fetched += len(b.files[name])
	return bucket.Object{Data: b.files[name], Version: bucket.Version(b.stamps[name]), Age: b.clock().Sub(b.written[name])}, nil
}

func (b *memoryBucket) PutVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (bucket.Version, error) {
	if string(old) != b.stamps[name] {
		return old, bucket.ErrConflict
	}
	err := b.Put(ctx, name, content)
	return bucket.Version(b.stamps[name]), err
}

func (b *memoryBucket) PutSnapshot(ctx context.Context, name string, content backup.Content) error {
	return b.Put(ctx, name, must(io.ReadAll(content)))
}

func (b *memoryBucket) Discard(ctx context.Context, name string) error { return b.Put(ctx, name, nil) }

// newLocalState is in memory if possible, because each write waits for an fsync.
func newLocalState(t *testing.T) LocalState {
	dir, err := os.MkdirTemp("/dev/shm", "elastic-etcd-test-")
	if err != nil {
		return LocalState(t.TempDir())
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return LocalState(dir)
}
