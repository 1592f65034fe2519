package frequent

import (
	"bytes"
	"context"
	"io"
	"io/fs"
	"maps"
	"slices"
	"syscall"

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
