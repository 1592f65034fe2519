package atomicfile

import (
	"os"
	"slices"

	"golang.org/x/sys/unix"
)

func isOnLocalDisk(f *os.File) bool {
	var s unix.Statfs_t
	err := unix.Fstatfs(int(f.Fd()), &s)
	return err == nil && slices.Contains([]uint32{unix.EXT4_SUPER_MAGIC, unix.XFS_SUPER_MAGIC}, uint32(s.Type))
}

// mayBeOpenElsewhere asks for a write lease, which the kernel grants only if nobody else has the file open or mapped.
func mayBeOpenElsewhere(f *os.File) bool {
	_, err := unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_WRLCK)
	_, _ = unix.FcntlInt(f.Fd(), unix.F_SETLEASE, unix.F_UNLCK) // closing the file ends it too
	return err != nil
}
