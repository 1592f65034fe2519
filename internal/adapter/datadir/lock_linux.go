package datadir

import (
	"bufio"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strconv"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// locked reports whether a process holds a lock on a WAL segment. It takes no lock itself. etcd 3 uses open
// file description locks, which can be queried. etcd 2.3 uses flock(2), which has no query, so its locks are
// looked up in /proc/locks. That file omits the locks of an etcd in another PID namespace. Where locks cannot
// be queried, as on some network file systems, the result is false.
func locked(f *os.File, info fs.FileInfo) bool {
	l := unix.Flock_t{Type: unix.F_RDLCK} // conflicts with etcd's write lock
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_GETLK, &l)
	hasOFDLock := err == nil && l.Type != unix.F_UNLCK
	return hasOFDLock || inProcLocks(info)
}

// lockSegment locks a WAL segment in the same way as etcd 3, until the file is closed. It succeeds on a
// file system without such locks, where etcd cannot lock either.
func lockSegment(f *os.File) error {
	err := unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK})
	if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EACCES) {
		return ErrRunning
	}
	return nil
}

// dbLocked reports whether an etcd has the database open. bbolt locks it by flock(2)
// and waits for the lock. So the short shared lock taken here does not disturb a
// starting etcd.
func dbLocked(f *os.File) bool {
	err := unix.Flock(int(f.Fd()), unix.LOCK_SH|unix.LOCK_NB)
	if err == nil {
		_ = unix.Flock(int(f.Fd()), unix.LOCK_UN)
	}
	return errors.Is(err, unix.EWOULDBLOCK)
}

// inProcLocks reports whether /proc/locks lists a lock on the file. It returns false if that
// file cannot be read.
func inProcLocks(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	f, err := os.Open("/proc/locks")
	if !ok || err != nil {
		return false
	}
	defer f.Close()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if isLockOn(lines.Text(), unix.Major(stat.Dev), unix.Minor(stat.Dev), stat.Ino) {
			return true
		}
	}
	return false
}

// isLockOn reports whether a line of /proc/locks is a held lock on a file, such as "7:
// FLOCK  ADVISORY  WRITE 21750 fe:00:9987133 0 EOF". The second word of a waiting lock
// is "->".
func isLockOn(line string, major, minor uint32, inode uint64) bool {
	words := strings.Fields(line)
	if len(words) < 6 || words[1] == "->" {
		return false
	}
	return words[5] == fmt.Sprintf("%02x:%02x:%s", major, minor, strconv.FormatUint(inode, 10))
}
