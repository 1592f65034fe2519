package frequent

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/diskspace"
	"github.com/sttts/elastic-etcd/internal/util/flock"
	"github.com/sttts/elastic-etcd/snapshot"
)

// store adds what only a Ring needs.
type store interface {
	backup.Store
	// getVersioned returns the zero value if there is no such file.
	getVersioned(ctx context.Context, name string) (bucket.Object, error)
	// putVersioned returns bucket.ErrConflict unless the file has the version old.
	putVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (bucket.Version, error)
	// putSnapshot replaces a file atomically with a snapshot of a database.
	putSnapshot(ctx context.Context, name string, content io.Reader, databaseSize int64) error
	// sizeOf returns 0 if there is no such file.
	sizeOf(ctx context.Context, name string) (int64, error)
	emptySlot(ctx context.Context, name string) error
	// freeSpace returns math.MaxInt64 if there is no known limit.
	freeSpace() int64
}

type (
	inBucket    struct{ backup.Bucket }
	inDirectory struct{ backup.Directory }
)

func storeOf(s backup.Store) store {
	switch s := s.(type) {
	case store:
		return s
	case backup.Bucket:
		return inBucket{s}
	}
	return inDirectory{backup.Directory(s.Location(""))}
}

func (b inBucket) getVersioned(ctx context.Context, name string) (bucket.Object, error) {
	return b.Objects.Get(ctx, name, maxIndexSize)
}

func (b inBucket) putVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (bucket.Version, error) {
	return b.Objects.Replace(ctx, name, content, old)
}

// BacklogDir holds the rest of a snapshot whose upload has accepted nothing for the time slowUpload.
const BacklogDir, slowUpload = "/var/tmp", 3 * time.Second

func (b inBucket) putSnapshot(ctx context.Context, name string, content io.Reader, databaseSize int64) error {
	backlog := snapfile.NewBacklog(content, slowUpload, BacklogDir, (1+backup.JoinSize)*databaseSize)
	defer backlog.Close()
	return b.Objects.UploadStream(ctx, name, backlog, databaseSize, new(atomic.Int64))
}

func (b inBucket) sizeOf(ctx context.Context, name string) (int64, error) {
	return b.Objects.Size(ctx, name)
}

// emptySlot overwrites the object, because hosts may lack the right to delete.
func (b inBucket) emptySlot(ctx context.Context, name string) error { return b.Put(ctx, name, nil) }

func (inBucket) freeSpace() int64 { return math.MaxInt64 }

func (d inDirectory) getVersioned(ctx context.Context, name string) (o bucket.Object, err error) {
	info, err := os.Lstat(d.Location(name))
	if errors.Is(err, fs.ErrNotExist) {
		return o, nil
	}
	if err != nil {
		return o, err
	}
	o.Data, err = backup.ReadLimited(ctx, d, name, maxIndexSize)
	o.Version, o.Age = bucket.Version(snapfile.Sum(o.Data)), time.Since(info.ModTime()).Abs()
	return o, err
}

func (d inDirectory) putVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (none bucket.Version, err error) {
	if err := errors.Join(atomicfile.MakePrivateDir(d.Location("")), atomicfile.MakePrivateDir(d.Location(backup.RingDir))); err != nil {
		return none, err
	}

	lock, err := flock.Open(filepath.Join(d.Location(backup.RingDir), ".lock"), os.O_RDWR|os.O_CREATE, flock.Forever)
	if err != nil {
		return none, err
	}
	defer lock.Close()

	switch current, err := d.getVersioned(ctx, name); {
	case err != nil:
		return none, err
	case current.Version != old:
		return none, bucket.ErrConflict
	}

	return bucket.Version(snapfile.Sum(content)), d.Put(ctx, name, content)
}

// putSnapshot leaves room for an etcd on the same disk.
func (d inDirectory) putSnapshot(_ context.Context, name string, content io.Reader, databaseSize int64) error {
	dir, err := snapshot.Open(d.Location(backup.RingDir))
	if err != nil {
		return err
	}
	defer dir.Close()

	f, err := dir.Create(databaseSize, backup.JoinSize*databaseSize)
	if err != nil {
		return err
	}
	defer f.Drop()

	if _, err := io.Copy(struct{ io.Writer }{f}, content); err != nil { // ReadFrom would skip the periodic fsync
		return err
	}

	if err := f.Sync(); err != nil {
		return err
	}

	return atomicfile.Rename(f.Name(), d.Location(name))
}

func (d inDirectory) sizeOf(_ context.Context, name string) (int64, error) {
	switch info, err := os.Lstat(d.Location(name)); {
	case errors.Is(err, fs.ErrNotExist):
		return 0, nil
	case err != nil:
		return 0, err
	default:
		return info.Size(), nil
	}
}

func (d inDirectory) emptySlot(ctx context.Context, name string) error {
	return errors.Join(d.Delete(ctx, name), d.Delete(ctx, name+backup.ManifestSuffix))
}

func (d inDirectory) freeSpace() int64 {
	disk, err := diskspace.At(d.Location(backup.RingDir))
	if err != nil {
		return math.MaxInt64
	}
	return disk.Free
}

// spaceToSave returns the free space that putSnapshot needs in a directory, with a margin for the index.
func spaceToSave(databaseSize int64) int64 {
	return (1+backup.JoinSize)*databaseSize + diskspace.Reserved + 1<<20
}
