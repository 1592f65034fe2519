package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path"
	"path/filepath"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/diskspace"
	"github.com/sttts/elastic-etcd/internal/util/flock"
	"github.com/sttts/elastic-etcd/internal/util/room"
)

// Directory is the Store at a path.
type Directory string

// List ignores all but regular files.
func (d Directory) List(ctx context.Context) ([]File, error) {
	files, err := d.filesBelow("")
	if errors.Is(err, fs.ErrNotExist) && d == DefaultDir {
		err = fmt.Errorf("%w: this host has saved no snapshot yet; to read other snapshots, pass their directory or s3:// URL", err)
	}
	if err != nil {
		return nil, err
	}
	ofRings, err := d.ListRings(ctx)
	return append(files, ofRings...), err
}

// ListRings implements Store.
func (d Directory) ListRings(context.Context) ([]File, error) {
	files, err := d.filesBelow(RingDir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return nil, nil
	}
	return files, err
}

// ListSegment implements Store.
func (d Directory) ListSegment(ctx context.Context, _ string) ([]File, error) {
	return d.ListRings(ctx)
}

func (d Directory) filesBelow(dir string) (files []File, err error) {
	entries, err := os.ReadDir(d.Location(dir))
	for _, e := range entries {
		if info, err := e.Info(); err == nil && info.Mode().IsRegular() {
			stamp := fmt.Sprint(info.Size(), info.ModTime().UnixNano())
			files = append(files, File{path.Join(dir, e.Name()), info.Size(), stamp, info.ModTime()})
		}
	}
	return files, err
}

// Open implements Store.
func (d Directory) Open(_ context.Context, name string) (io.ReadCloser, int64, error) {
	f, err := os.OpenFile(d.Location(name), os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}

// Put implements Store.
func (d Directory) Put(_ context.Context, name string, content []byte) error {
	_, err := atomicfile.Write(d.Location(name), content, 0o600)
	return err
}

// Delete implements Store.
func (d Directory) Delete(_ context.Context, name string) error {
	return atomicfile.Remove(d.Location(name))
}

// Location implements Store.
func (d Directory) Location(name string) string { return filepath.Join(string(d), name) }

// NeedsSignature implements Store.
func (Directory) NeedsSignature() bool { return false }

// SignedAs implements Store.
func (Directory) SignedAs() string { return "" }

func (d Directory) listSince(context.Context, time.Time) ([]File, error) { return d.filesBelow("") }

// GetVersioned implements Store.
func (d Directory) GetVersioned(ctx context.Context, name string) (o bucket.Object, err error) {
	info, err := os.Lstat(d.Location(name))
	if errors.Is(err, fs.ErrNotExist) {
		return o, nil
	}
	if err != nil {
		return o, err
	}
	o.Data, err = ReadLimited(ctx, d, name, maxVersionedSize)
	o.Version, o.Age = bucket.Version(snapfile.Sum(o.Data)), time.Since(info.ModTime()).Abs()
	return o, err
}

// PutVersioned implements Store.
func (d Directory) PutVersioned(ctx context.Context, name string, content []byte, old bucket.Version) (_ bucket.Version, err error) {
	if err := errors.Join(atomicfile.MakePrivateDir(d.Location("")), atomicfile.MakePrivateDir(d.Location(RingDir))); err != nil {
		return "", err
	}

	lock, err := flock.Open(filepath.Join(d.Location(RingDir), ".lock"), os.O_RDWR|os.O_CREATE, flock.Forever)
	if err != nil {
		return "", err
	}
	defer lock.Close()

	switch current, err := d.GetVersioned(ctx, name); {
	case err != nil:
		return "", err
	case current.Version != old:
		return "", bucket.ErrConflict
	}

	return bucket.Version(snapfile.Sum(content)), d.Put(ctx, name, content)
}

// PutSnapshot leaves room for an etcd on the same disk.
func (d Directory) PutSnapshot(_ context.Context, name string, c Content) error {
	dir, err := snapdir.Open(d.Location(path.Dir(name)))
	if err != nil {
		return err
	}
	defer dir.Close()

	f, err := dir.Create(c.DatabaseSize, room.OfRunningMember(c.DatabaseSize).Total())
	if err != nil {
		return err
	}
	defer f.Drop()

	if _, err := io.Copy(struct{ io.Writer }{f}, c); err != nil { // ReadFrom would skip the periodic fsync
		return err
	}

	if err := f.Sync(); err != nil {
		return err
	}

	return atomicfile.Rename(f.Name(), d.Location(name))
}

// Size implements Store.
func (d Directory) Size(_ context.Context, name string) (int64, error) {
	switch info, err := os.Lstat(d.Location(name)); {
	case errors.Is(err, fs.ErrNotExist):
		return 0, nil
	case err != nil:
		return 0, err
	default:
		return info.Size(), nil
	}
}

// Discard implements Store.
func (d Directory) Discard(ctx context.Context, name string) error {
	return errors.Join(d.Delete(ctx, name), d.Delete(ctx, ManifestName(name)))
}

// FreeSpace implements Store.
func (d Directory) FreeSpace() int64 {
	disk, err := diskspace.At(d.Location(RingDir))
	if err != nil {
		return math.MaxInt64
	}
	return disk.Free
}

// SpaceToSave returns the free space that PutSnapshot needs in a directory, with a margin for the index.
func SpaceToSave(databaseSize int64) int64 {
	return databaseSize + room.OfRunningMember(databaseSize).Total() + 1<<20
}
