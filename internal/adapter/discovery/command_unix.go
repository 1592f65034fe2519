//go:build unix

package discovery

import (
	"os/exec"
	"syscall"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
)

// isolate makes the command run in a process group of its own, so that its children can be killed
// with it. If this process runs as root and other users could replace the program, the command runs
// as an unprivileged user.
func isolate(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Credential: boundedfile.AsNobody(cmd.Path)}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
}

// killGroup kills any child processes that the command left behind, which would otherwise
// accumulate with every run. This is safe because the kernel does not reuse the ID of a process
// group that still has processes.
func killGroup(cmd *exec.Cmd) {
	if cmd.Process != nil {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	}
}
