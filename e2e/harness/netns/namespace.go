// Package netns is a network with faults for the tests. Each host has its own network
// namespace. A switch in this process connects them, and cuts, drops and delays packets
// on request. The network needs root and /dev/net/tun, but no kernel module or packet
// filter. It has no connection to the outside.
package netns

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
)

// Need skips a test if this machine cannot create such a network.
func Need(t testing.TB) {
	t.Helper()
	need.Namespaces(t, "a network with faults")
	need.Programs(t, "a network with faults", "ip")
	if _, err := os.Stat("/dev/net/tun"); err != nil {
		t.Skipf("NOT TESTED: a network with faults needs tun devices: %v", err)
	}
}

// Namespace is a network namespace with a thread in it.
type Namespace struct {
	calls chan func()
	file  *os.File // below /proc
}

func newNamespace() (*Namespace, error) {
	n := &Namespace{calls: make(chan func())}
	made := make(chan error)
	go n.live(made)
	return n, <-made
}

// live runs the thread of the namespace. It never unlocks that thread, so the thread exits with the goroutine. The
// namespace is destroyed once the thread and its last process have exited.
func (n *Namespace) live(made chan<- error) {
	runtime.LockOSThread()
	err := n.unshare()
	made <- err
	if err != nil {
		return
	}
	for call := range n.calls {
		call()
	}
}

func (n *Namespace) unshare() (err error) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("create a network namespace: %w", err)
	}
	if n.file, err = os.Open("/proc/thread-self/ns/net"); err != nil {
		return fmt.Errorf("create a network namespace: %w", err)
	}
	return nil
}

// Do runs f on the thread of the namespace. Sockets and processes that f creates are in
// the namespace. The processes may use a death signal, because the thread lives until
// Close.
func (n *Namespace) Do(f func() error) error {
	done := make(chan error, 1)
	n.calls <- func() { done <- f() }
	return <-done
}

// visit runs f in the namespace, on a new thread, so that f may block.
func (n *Namespace) visit(f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, as in live
		if err := unix.Setns(int(n.file.Fd()), unix.CLONE_NEWNET); err != nil {
			done <- fmt.Errorf("enter a network namespace: %w", err)
			return
		}
		done <- f()
	}()
	return <-done
}

func (n *Namespace) close() {
	close(n.calls)
	n.file.Close()
}

// ip runs commands of ip(8) in the namespace.
func (n *Namespace) ip(lines ...string) error { return n.batch("ip", "-batch", lines...) }

// batch runs a program in the namespace. The flag makes it read the lines from its standard input.
func (n *Namespace) batch(program, flag string, lines ...string) error {
	return n.Do(func() error {
		cmd := exec.Command(program, flag, "-")
		cmd.Stdin = strings.NewReader(strings.Join(lines, "\n"))
		if out, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("%s: %w: %s", program, err, out)
		}
		return nil
	})
}

// sysctl sets a value below /proc/sys/net in the namespace.
func (n *Namespace) sysctl(key, value string) error {
	return n.Do(func() error {
		return os.WriteFile("/proc/thread-self/root/proc/sys/net/"+key, []byte(value), 0)
	})
}
