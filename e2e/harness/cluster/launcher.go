package cluster

import (
	"os/exec"
	"runtime"
	"syscall"
)

// launcher starts processes that die with this one. The kernel sends the parent-death signal when the thread that
// forked the child exits, so a single goroutine forks all children, and stays locked to its thread.
type launcher struct {
	starts chan launch
}

type launch struct {
	cmd *exec.Cmd
	do  func() error // run this instead of cmd
	err chan error
}

func newLauncher() *launcher {
	l := &launcher{starts: make(chan launch)}
	go func() {
		runtime.LockOSThread() // never unlocked, because the thread changes its namespaces
		for s := range l.starts {
			if s.do != nil {
				s.err <- s.do()
				continue
			}
			s.err <- startIsolated(s.cmd)
		}
	}()
	return l
}

// start runs the command in its own session, so that a Ctrl-C at the terminal reaches only this process, which then
// stops its children in order. Linux also divides the processors equally among sessions (see autogroups in sched(7)),
// so a busy program of another test cannot starve an etcd.
func (l *launcher) start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Pdeathsig: syscall.SIGKILL}
	s := launch{cmd: cmd, err: make(chan error, 1)}
	l.starts <- s
	return <-s.err
}

// onThread runs f on the thread that forks all children.
func (l *launcher) onThread(f func() error) error {
	s := launch{do: f, err: make(chan error, 1)}
	l.starts <- s
	return <-s.err
}

// close must be called after all children have exited.
func (l *launcher) close() { close(l.starts) }
