package datadir

import (
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"
)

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
