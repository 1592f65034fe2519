package cluster

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/faillog"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
)

const (
	// patience bounds each wait for something that should happen soon. It is long
	// enough for a slow machine with the race detector.
	patience  = 2 * time.Minute
	pollEvery = 20 * time.Millisecond
	logLines  = 30
)

// Lab is the set of hosts of one test, on addresses of its own.
type Lab struct {
	// Env has variables for each run of elastic-etcd, but not for etcd.
	Env []string
	// PatroniWrapper is a command that runs the Patroni of StartPatroni, as in another network.
	PatroniWrapper []string
	patroniAddr    string // "" gives each Patroni an address of its own

	t        T
	dir      string
	subnet   *subnet
	launcher *launcher
	ca       *authority  // nil if the hosts use plain HTTP
	root     *User       // nil without auth
	admin    *tls.Config // from UseSecret
	gateway  *netns.Port // this process can reach the hosts of a NewUntidyNet only through this port

	mu        sync.Mutex // protects the fields below
	closed    bool
	addresses int
	runs      int
	processes []*Process
}

// New creates a Lab that is closed at the end of the test. If the test fails, the Lab logs the last lines of each
// process.
func New(t T) *Lab {
	t.Helper()
	dir := t.TempDir()
	subnet, err := newSubnet()
	if err != nil {
		t.Fatalf("create a lab: %v", err)
	}
	l := &Lab{t: t, dir: dir, subnet: subnet, launcher: newLauncher()}
	t.Cleanup(l.close)
	return l
}

func (l *Lab) close() {
	l.mu.Lock()
	l.closed = true
	processes := l.processes
	l.mu.Unlock()
	if l.t.Failed() {
		l.dump(processes)
	}

	for _, p := range processes {
		if err := p.TryKill(); err != nil {
			l.t.Logf("clean up: %v", err)
		}
	}

	if t, isTest := l.t.(namedT); isTest { // a script shows its log to people
		chargeProcessorTime(t, processes)
	}

	l.launcher.close()
	l.subnet.release()
}

func (l *Lab) dump(processes []*Process) {
	seen := map[string]bool{}
	for _, p := range processes {
		if seen[p.log] {
			continue
		}
		seen[p.log] = true
		faillog.Add(l.t, p.name, p.logTail(logLines))
	}
}

// Dir returns the directory of the Lab. It is deleted after the test.
func (l *Lab) Dir() string { return l.dir }

// Addr returns an unused loopback address.
func (l *Lab) Addr() string {
	l.t.Helper()
	l.mu.Lock()
	l.addresses++
	n := l.addresses
	l.mu.Unlock()
	addr, err := l.subnet.claim(n)
	if err != nil {
		l.t.Fatalf("%v", err)
	}
	return addr
}

// DeadURL returns a URL that refuses connections.
func (l *Lab) DeadURL() string {
	l.t.Helper()
	return "http://" + net.JoinHostPort(l.Addr(), fmt.Sprint(clientPort))
}

// startProcess starts a process, but not in a closed Lab: the goroutine of an
// interrupted Script may still run.
func (l *Lab) startProcess(name, log string, cmd *exec.Cmd) (*Process, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, fmt.Errorf("start %s: the lab is closed", name)
	}
	p, err := startProcess(l.launcher, name, log, cmd)
	if err != nil {
		return nil, err
	}
	l.processes = append(l.processes, p)
	return p, nil
}

// nextRun returns the log file name for a process that has no host.
func (l *Lab) nextRun(kind string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.runs++
	return filepath.Join(l.dir, fmt.Sprintf("%s-%d.log", kind, l.runs))
}

// environment returns the environment for all child processes: that of this process, without the variables
// that would configure etcd or elastic-etcd.
func environment(more []string) []string {
	var env []string
	for _, e := range os.Environ() {
		if !strings.HasPrefix(e, "ETCD_") && !strings.HasPrefix(e, "ELASTIC_ETCD_") {
			env = append(env, e)
		}
	}
	return append(env, more...)
}
