package backup

import (
	"time"

	"golang.org/x/sys/unix"
)

// createdAt returns the birth time of a file, or zero if it is missing. If the file system records none, it returns the time of
// the last change, which for etcd's directory is its last start.
func createdAt(path string) time.Time {
	var s unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME|unix.STATX_MTIME, &s); err != nil {
		return time.Time{}
	}
	if s.Mask&unix.STATX_BTIME == 0 {
		s.Btime = s.Mtime
	}
	return time.Unix(s.Btime.Sec, int64(s.Btime.Nsec)).UTC()
}
