// Package child starts processes that do not outlive the test program.
package child

import (
	"os/exec"
	"runtime"
	"syscall"
	"testing"
)

// Start starts a command that the kernel kills if the test program dies. The test must stop it and wait for it.
//
// The kernel also sends the parent-death signal when the thread exits that has started the child, and a test that
// enters another namespace makes its thread exit. So Start reserves a thread until the test has finished.
func Start(t testing.TB, cmd *exec.Cmd) {
	t.Helper()
	finished := make(chan struct{})
	t.Cleanup(func() { close(finished) })

	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		started <- cmd.Start()
		<-finished
	}()

	if err := <-started; err != nil {
		t.Fatal(err)
	}
}
