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

// Process returns the ID of the etcd that has the database open, or 0 if there is none that this
// process can see.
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
		if lockOn(lines.Text(), unix.Major(db.Dev), unix.Minor(db.Dev), db.Ino) && words[3] == "WRITE" {
			pid, _ := strconv.Atoi(words[4])
			return max(pid, 0)
		}
	}
	return 0
}

// Spares identifies the files that etcd has prepared for its log. etcd deletes its spare when it shuts
// down, and takes over one that it finds at its start. So the same spare means that it has not shut down.
// known is false on a file system that does not tell when a file was created.
func Spares(dataDir, walDir string) (spares []string, known bool) {
	dir := walDirOf(dataDir, walDir)
	if _, known = birth(dir); !known {
		return nil, false
	}
	for _, name := range []string{"0.tmp", "1.tmp"} {
		if born, exists := birth(filepath.Join(dir, name)); exists {
			spares = append(spares, name+"@"+born)
		}
	}
	return spares, true
}

func birth(path string) (string, bool) {
	var s unix.Statx_t
	err := unix.Statx(unix.AT_FDCWD, path, 0, unix.STATX_BTIME, &s)
	return fmt.Sprintf("%d.%09d", s.Btime.Sec, s.Btime.Nsec), err == nil && s.Mask&unix.STATX_BTIME != 0
}
