package host

import (
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/joiner"
)

// unmountedDisk returns the disk that should hold the data but is not mounted, or nil. During a start of etcd, the disk
// counts as unmounted even if it appears later, because the settings were already derived without the data. Other
// commands, such as status --watch, notice when the disk appears.
func unmountedDisk(u *joiner.Unmounted, starting bool) *joiner.Unmounted {
	if u == nil || starting || u.Outdated || !datadir.HasData(u.Dir, u.Dir) {
		return u
	}
	return nil
}

// RecordMounts records which disks hold the data of the etcd that is running or about to start. A failure is only
// logged as a warning.
func (h *Host) RecordMounts() {
	var table mounts.Table
	if h.Settings.UnderSystemd { // use the mounts of PID 1, because a unit's sandbox adds mounts that are not disks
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
