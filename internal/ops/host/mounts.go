package host

import (
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/joiner"
)

// unmounted returns the missing disk of the data, or nil. A start keeps to what it found first, because
// its settings were derived without the data. Other commands, such as status --watch, notice the disk.
func (h *Host) unmounted() *joiner.Unmounted {
	u := h.Settings.Unmounted
	if u == nil || h.resumes || u.Outdated || !datadir.HasData(u.Dir, u.Dir) {
		return u
	}
	return nil
}

// RecordMounts remembers the disks of the etcd that runs, or is about to start. It only warns of a failure.
func (h *Host) RecordMounts() {
	var table mounts.Table
	if h.Settings.UnderSystemd { // the sandbox of a unit has mounts that are no disks
		table = mounts.OfInit()
	}
	if len(table) == 0 {
		table = mounts.Own()
	}
	var err error
	if h.Last.Disk.Running {
		err = h.Settings.Mounts.SaveRunning(table)
	} else {
		err = h.Settings.Mounts.SaveStart(table, time.Now())
	}
	if err != nil {
		h.Reporter.Log.Warnf("the mount point of the data is not recorded, so a disk that is mounted late would look like a lost one: %v", err)
	}
}
