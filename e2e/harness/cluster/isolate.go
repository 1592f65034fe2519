package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// machineName is read before any thread has changed its host name.
var machineName, _ = os.Hostname()

var hostName = regexp.MustCompile(`^` + hostPrefix + `\d+$`)

// canIsolate reports whether this process may create namespaces. Usually only root may.
var canIsolate = sync.OnceValue(func() bool {
	probe := exec.Command("true")
	probe.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWUTS | unix.CLONE_NEWIPC}
	return probe.Run() == nil
})

// startIsolated starts a command and, if it can, hides two things that all hosts on this machine would otherwise share:
//
//   - The host name, from which elastic-etcd may derive a member's name. A command that runs in the directory of a
//     host gets the name of that host.
//   - /proc/sysvipc, in which elastic-etcd would find the PostgreSQL servers of other tests, and publish that it shares a
//     disk with them.
//
// The processes stay visible to each other, because elastic-etcd looks up the etcd that has locked a data directory.
// The calling thread keeps the namespaces, so it must be locked to its goroutine for good.
func startIsolated(cmd *exec.Cmd) error {
	if !canIsolate() {
		return cmd.Start()
	}

	name := filepath.Base(cmd.Dir)
	if !hostName.MatchString(name) {
		name = machineName
	}

	if err := unix.Unshare(unix.CLONE_NEWUTS | unix.CLONE_NEWIPC); err != nil {
		return fmt.Errorf("create namespaces: %w", err)
	}

	if err := unix.Sethostname([]byte(name)); err != nil {
		return fmt.Errorf("set the host name %s: %w", name, err)
	}

	return cmd.Start()
}
