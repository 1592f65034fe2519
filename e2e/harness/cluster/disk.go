package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/e2e/harness/loopdisk"
)

// Disk gives the host a small file system for its data directory. Only the host's processes see it, in their
// mount namespace. It needs root.
func (n *Net) Disk(h *Host) {
	n.t.Helper()
	n.onDisk(h, "unshare", func() error { return unix.Unshare(unix.CLONE_NEWNS) })
	n.onDisk(h, "make", func() error {
		return shell(`mount --make-rprivate / && mkdir -p "$1" && truncate -s 512M "$2" && mkfs.ext4 -q -F "$2" && mount -o loop "$2" "$1"`,
			h.DataDir, diskImage(h))
	})
}

func diskImage(h *Host) string { return filepath.Join(filepath.Dir(h.DataDir), "disk") }

// BreakDisk makes all further accesses to the disk fail.
func (n *Net) BreakDisk(h *Host) {
	n.t.Helper()
	n.onDisk(h, "break", func() error {
		dir, err := os.Open(h.DataDir)
		if err != nil {
			return err
		}
		defer dir.Close()
		return loopdisk.Shutdown(dir, diskImage(h), loopdisk.JournalLost)
	})
}

// RemountDisk mounts the disk with other options, such as ro. No file may be open for
// writing.
func (n *Net) RemountDisk(h *Host, options string) {
	n.t.Helper()
	n.onDisk(h, "remount", func() error { return shell(`mount -o "remount,$2" "$1"`, h.DataDir, options) })
}

// FillDisk fills the disk up to the given number of free MB. FreeDisk reverts this.
func (n *Net) FillDisk(h *Host, free int) {
	n.t.Helper()
	n.onDisk(h, "fill", func() error {
		return shell(`fallocate -l $(($(stat -f -c %a*%S "$1") - ($2 << 20))) "$1/filler"`, h.DataDir, fmt.Sprint(free))
	})
}

// FreeDisk deletes what FillDisk wrote.
func (n *Net) FreeDisk(h *Host) {
	n.t.Helper()
	n.onDisk(h, "free", func() error { return os.Remove(filepath.Join(h.DataDir, "filler")) })
}

// EndDisk unmounts the disk, also a broken one. All data on it is lost.
func (n *Net) EndDisk(h *Host) {
	n.t.Helper()
	n.onDisk(h, "unmount", func() error { return shell(`umount "$1"`, h.DataDir) })
}

// onDisk runs f in the namespaces of the host's processes.
func (n *Net) onDisk(h *Host, what string, f func() error) {
	n.t.Helper()
	if err := n.Port(h).Do(f); err != nil {
		n.t.Fatalf("%s the disk of %s: %v", what, h.Name, err)
	}
}

func shell(script string, args ...string) error {
	out, err := exec.Command("sh", append([]string{"-ec", script, "sh"}, args...)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(string(out)))
	}
	return nil
}

const throttle = "/sys/fs/cgroup/blkio/blkio.throttle.write_iops_device"

// CanSlowDisk returns why SlowDisk does not work on this machine, or nil if it does. SlowDisk needs cgroups
// version 1.
func CanSlowDisk() error {
	_, err := os.Stat(throttle)
	return err
}

// SlowDisk limits the writes per second. 0 means no limit. Remove the limit before
// EndDisk.
func (n *Net) SlowDisk(h *Host, perSecond int) {
	n.t.Helper()
	n.onDisk(h, "slow down", func() error {
		var stat unix.Stat_t
		if err := unix.Stat(h.DataDir, &stat); err != nil {
			return err
		}
		limit := fmt.Sprintf("%d:%d %d", unix.Major(stat.Dev), unix.Minor(stat.Dev), perSecond)
		return os.WriteFile(throttle, []byte(limit), 0)
	})
}

// MemoryDisk is like Disk, but keeps the data in memory, so that the load of other tests does not slow it
// down.
func (n *Net) MemoryDisk(h *Host) {
	n.t.Helper()
	n.onDisk(h, "unshare", func() error { return unix.Unshare(unix.CLONE_NEWNS) })
	n.OnHost(h, `mount --make-rprivate / && mkdir -p "$1" && mount -t tmpfs -o size=512m,mode=700 tmpfs "$1"`, h.DataDir)
}

// OnHost runs a script in the namespaces of the host's processes.
func (n *Net) OnHost(h *Host, script string, args ...string) {
	n.t.Helper()
	if err := n.Port(h).Do(func() error { return shell(script, args...) }); err != nil {
		n.t.Fatalf("on %s, %s: %v", h.Name, script, err)
	}
}
