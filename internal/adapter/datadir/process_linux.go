package datadir

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// Process returns the PID of the etcd that has the database open, or 0 if this process cannot see one.
func Process(dataDir string) int {
	var db unix.Stat_t
	if unix.Stat(filepath.Join(dataDir, "member", "snap", "db"), &db) != nil {
		return 0
	}

	locks, err := os.Open("/proc/locks")
	if err != nil {
		return 0
	}
	defer locks.Close()

	for lines := bufio.NewScanner(locks); lines.Scan(); {
		words := strings.Fields(lines.Text())
		if isLockOn(lines.Text(), unix.Major(db.Dev), unix.Minor(db.Dev), db.Ino) && words[3] == "WRITE" {
			pid, _ := strconv.Atoi(words[4])
			return max(pid, 0)
		}
	}

	return 0
}

// Spares returns the name and creation time of each file that etcd has preallocated for its next WAL segment.
// etcd deletes this file on a clean shutdown, and reuses the file if it finds one at startup. So if two calls
// return the same file, etcd has not shut down cleanly between them. The result known is false if the file
// system does not record creation times.
func Spares(dataDir, walDir string) (spares []string, known bool) {
	dir := walDirOf(dataDir, walDir)
	if _, known = creationTime(dir); !known {
		return nil, false
	}
	for _, name := range []string{"0.tmp", "1.tmp"} {
		if born, exists := creationTime(filepath.Join(dir, name)); exists {
			spares = append(spares, name+"@"+born)
		}
	}
	return spares, true
}

func creationTime(path string) (string, bool) {
	var s unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &s)
	return fmt.Sprintf("%d.%09d", s.Btime.Sec, s.Btime.Nsec), err == nil && s.Mask&unix.STATX_BTIME != 0
}
