package machine

import (
	"os/exec"
	"runtime"
	"syscall"
)

// starter starts children that die with this process. Each child gets a parent-death signal. For a machine, the
// child is unshare(1), which passes the signal on to PID 1 (--kill-child). The kernel sends that signal when the thread
// that forked the child exits, and the threads of tests that have entered another namespace do exit. Therefore a single
// thread forks all children of a site, and lives as long as the site.
type starter struct {
	commands chan *exec.Cmd
	errs     chan error
}

func newStarter() *starter {
	s := &starter{make(chan *exec.Cmd), make(chan error)}
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		for cmd := range s.commands {
			s.errs <- cmd.Start()
		}
	}()
	return s
}

// start must not be called concurrently. Each site belongs to one test.
func (s *starter) start(cmd *exec.Cmd) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	s.commands <- cmd
	return <-s.errs
}

func (s *starter) close() { close(s.commands) }
