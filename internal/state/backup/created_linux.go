package backup

import (
	"time"

	"golang.org/x/sys/unix"
)

// fileTimes returns zero for both times if the file is missing, and for born if the file system records no birth.
func fileTimes(path string) (born, changed time.Time) {
	var s unix.Statx_t
	if err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME|unix.STATX_MTIME, &s); err != nil {
		return born, changed
	}
	if s.Mask&unix.STATX_BTIME != 0 {
		born = time.Unix(s.Btime.Sec, int64(s.Btime.Nsec)).UTC()
	}
	return born, time.Unix(s.Mtime.Sec, int64(s.Mtime.Nsec)).UTC()
}
