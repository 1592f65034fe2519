package datadir

import (
	"os"
	"runtime"
	"testing"

	"golang.org/x/sys/unix"
)

// mountsApart gives a test its own mount namespace, which ends with its thread.
func mountsApart(t *testing.T) {
	t.Helper()
	if os.Getuid() != 0 {
		t.Skip("NOT TESTED: to mount needs root (.ci/run has it)")
	}
	runtime.LockOSThread()
	err := unix.Unshare(unix.CLONE_NEWNS)
	if err == nil { // otherwise the mounts would be visible outside
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
	}
	if err != nil {
		t.Skipf("NOT TESTED: cannot create a mount namespace: %v", err)
	}
}
