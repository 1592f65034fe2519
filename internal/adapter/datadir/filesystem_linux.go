package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/util/diskspace"
)

// spaceAt returns the file system of dir's parent and its free bytes.
func spaceAt(dir string) (device, free uint64, err error) {
	disk, err := diskspace.At(filepath.Dir(dir))
	var at unix.Stat_t
	if err := errors.Join(err, unix.Stat(filepath.Dir(dir), &at)); err != nil {
		return 0, 0, err
	}
	return at.Dev, uint64(disk.Free), nil
}

// IsSameDisk reports whether two directories, which may not exist yet, are on one file system.
func IsSameDisk(a, b string) bool {
	deviceOf := func(dir string) uint64 {
		var at unix.Stat_t
		_ = onNearestExisting(dir, func(dir string) error { return unix.Stat(dir, &at) })
		return at.Dev
	}
	return deviceOf(a) == deviceOf(b)
}

// diskOf returns the space for a directory that may not exist yet.
func diskOf(dir string) (disk diskspace.Space, err error) {
	err = onNearestExisting(dir, func(dir string) (err error) {
		disk, err = diskspace.At(dir)
		return err
	})
	return disk, err
}

// allocated returns the disk space of a file. etcd's files may be sparse.
func allocated(info fs.FileInfo) uint64 {
	if s, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(s.Blocks) * 512
	}
	return uint64(info.Size())
}

// readOnly returns the first directory that is on a read-only file system, or would be
// created there. It ignores permissions: etcd may run as another user.
func readOnly(dirs ...string) string {
	for _, dir := range dirs {
		if errors.Is(checkWritable(dir), unix.EROFS) {
			return dir
		}
	}
	return ""
}

// checkWritable checks a directory, or its nearest existing parent.
func checkWritable(dir string) error {
	return onNearestExisting(dir, func(dir string) error { return unix.Access(dir, unix.W_OK) })
}

func onNearestExisting(dir string, ask func(string) error) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	for {
		err := ask(dir)
		if !errors.Is(err, unix.ENOENT) || dir == "/" {
			return err
		}
		dir = filepath.Dir(dir)
	}
}

// checkMovable returns an error if a directory clearly cannot be renamed. It queries the
// mount point attribute, which kernels before 5.8 do not have. The device number is not
// enough: a mount point may have the device of its parent. A btrfs subvolume has its
// own, but can be renamed.
func checkMovable(dir string) error {
	if err := unix.Faccessat(unix.AT_FDCWD, filepath.Dir(dir), unix.W_OK|unix.X_OK, unix.AT_EACCESS); err != nil {
		return fmt.Errorf("write %q: %w", filepath.Dir(dir), err)
	}
	var s unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, dir, unix.AT_SYMLINK_NOFOLLOW, 0, &s)
	if err == nil && s.Attributes&s.Attributes_mask&unix.STATX_ATTR_MOUNT_ROOT != 0 {
		return errMountPoint
	}
	return nil
}

// prefetch asks the kernel to read the first size bytes of a file sequentially into the page cache.
func prefetch(f *os.File, size int64) {
	const step = 128 << 10 // the kernel truncates each request to the disk's read-ahead size
	for at := int64(0); at < size; at += step {
		if unix.Fadvise(int(f.Fd()), at, step, unix.FADV_WILLNEED) != nil {
			return // prefetching is only an optimization
		}
	}
}
