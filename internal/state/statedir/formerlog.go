package statedir

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/sys/sandbox"
	"github.com/sttts/elastic-etcd/joiner"
)

// logPlace identifies a WAL directory even after a symbolic link or a mount has taken its path. It is a stored format.
//
// Each start records it, so that the next one notices if etcd would now run on an older copy of its data, as after an
// operator has copied the data to a new disk while etcd was still running. The member would then lose entries that it
// has acknowledged.
type logPlace struct {
	Dir    string `json:"dir"`   // the WAL directory without symbolic links or, if etcd has yet to create it, its nearest parent
	Below  string `json:"below"` // the path from Dir to the WAL directory
	Device uint64 `json:"device"`
	Inode  uint64 `json:"inode"`
}

// placeOf returns the zero value if the directory cannot be accessed.
func placeOf(walDir string) logPlace {
	dir := walDir
	if !datadir.HasData("", walDir) { // etcd replaces the directory when it creates its WAL
		dir = filepath.Dir(walDir)
	}

	info, err := os.Stat(dir)
	for os.IsNotExist(err) && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		info, err = os.Stat(dir)
	}

	resolved, linkErr := filepath.EvalSymlinks(dir)
	if err != nil || linkErr != nil {
		return logPlace{}
	}

	stat := statOf(info)
	return logPlace{Dir: resolved, Below: "." + strings.TrimPrefix(walDir, dir), Device: uint64(stat.Dev), Inode: stat.Ino}
}

func statOf(info os.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }

// longerLog returns the WAL directory of this start if it has a longer log of the same member than walDir, or nil.
func (r startRecord) longerLog(walDir string) *joiner.LongerLog {
	p := r.Log
	if p.Dir == "" { // a record may have only the settings
		p = placeOf(r.wal())
	}

	if p.Dir == "" {
		return nil
	}

	log := p.compare(p.Dir, walDir, os.OpenRoot)
	info, err := os.Stat(p.Dir)
	isInPlace := err == nil && p.Inode == statOf(info).Ino && p.Device == uint64(statOf(info).Dev)
	if log != nil || isInPlace {
		return log
	}

	return p.findDisplaced(walDir)
}

// findDisplaced is like longerLog, for a directory whose path has been taken by a symbolic link or a mount. It may have
// been renamed to make way for them, or the mount may hide it.
func (p logPlace) findDisplaced(walDir string) *joiner.LongerLog {
	points := mounts.Own().Points(p.Dir)
	for dir := p.Dir; dir != "/"; dir = filepath.Dir(dir) {
		_, linkErr := os.Readlink(dir)
		isMountPoint := slices.Contains(points, dir)
		if linkErr != nil && !isMountPoint {
			continue
		}
		rest := strings.TrimPrefix(p.Dir, dir)
		siblings, _ := os.ReadDir(filepath.Dir(dir))
		for _, sibling := range siblings {
			if log := p.compare(filepath.Join(filepath.Dir(dir), sibling.Name(), rest), walDir, os.OpenRoot); log != nil {
				return log
			}
		}
		if !isMountPoint || sandbox.SeccompFiltered() { // a filter may kill the process for the system call
			continue
		}
		beneath := func(string) (*os.Root, error) { return mounts.OpenBeneath(dir, rest) }
		if log := p.compare(p.Dir, walDir, beneath); log != nil {
			log.HiddenBy = dir
			return log
		}
	}

	return nil
}

// compare returns the log below dir, if dir is the recorded directory and that log is longer than the one in walDir.
func (p logPlace) compare(dir, walDir string, open func(string) (*os.Root, error)) *joiner.LongerLog {
	root, err := open(dir)
	if err != nil {
		return nil
	}
	defer root.Close()

	info, err := root.Stat(".")
	if err != nil || statOf(info).Ino != p.Inode { // a device may get another number at a reboot
		return nil
	}

	former, err := root.OpenRoot(p.Below)
	if err != nil {
		return nil
	}
	defer former.Close()

	isLonger, running := datadir.CompareLogs(former, walDir)
	if !isLonger {
		return nil
	}

	return &joiner.LongerLog{Dir: filepath.Join(dir, p.Below), Running: running}
}
