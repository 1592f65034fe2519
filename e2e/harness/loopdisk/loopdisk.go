// Package loopdisk makes a file system on a loop device fail, so that it loses what has not been synced.
package loopdisk

import (
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Journal says what happens to the changes of names and sizes that are not on the disk yet. The unsynced content of
// files is lost either way.
type Journal int

// The values are the flags of EXT4_IOC_SHUTDOWN.
const (
	JournalCommitted Journal = 1 // as happens every few seconds, so a new file exists, and is empty
	JournalLost      Journal = 2
)

const ext4Shutdown = 0x8004587d

// Shutdown stops all writes of the file system that contains dir. It refuses unless that file system is on a loop
// device whose backing file is image, because the same call would stop a real disk.
func Shutdown(dir *os.File, image string, journal Journal) error {
	if err := checkBacking(dir, image); err != nil {
		return fmt.Errorf("%s is not on a loop device of %s: %w", dir.Name(), image, err)
	}
	return unix.IoctlSetPointerInt(int(dir.Fd()), ext4Shutdown, int(journal))
}

// checkBacking compares inodes, because the path of a backing file depends on the mount namespace.
func checkBacking(dir *os.File, image string) error {
	var mounted, want unix.Stat_t
	if err := unix.Fstat(int(dir.Fd()), &mounted); err != nil {
		return err
	}
	if err := unix.Stat(image, &want); err != nil {
		return err
	}

	const loopMajor = 7
	if unix.Major(mounted.Dev) != loopMajor {
		return fmt.Errorf("its device has the major number %d", unix.Major(mounted.Dev))
	}

	sysfs, err := os.Readlink(fmt.Sprintf("/sys/dev/block/%d:%d", loopMajor, unix.Minor(mounted.Dev)))
	if err != nil {
		return err
	}

	device, err := os.Open(filepath.Join("/dev", filepath.Base(sysfs)))
	if err != nil {
		return err
	}
	defer device.Close()

	loop, err := unix.IoctlLoopGetStatus64(int(device.Fd()))
	if err != nil {
		return err
	}
	if loop.Device != want.Dev || loop.Inode != want.Ino {
		return fmt.Errorf("%s has another backing file", device.Name())
	}

	return nil
}
