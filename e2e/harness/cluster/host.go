package cluster

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
)

// hostPrefix begins the name of each host, and of its directory. The last number of its address follows.
const hostPrefix = "host"

// Host simulates a machine: an address with the standard ports, a disk, and an etcd of
// some version.
type Host struct {
	Name    string
	Version string
	Addr    string
	DataDir string
	DNSName string // "" means none

	// Clock shifts the wall clock of the host. It does not affect processes that are already running.
	Clock time.Duration
	// Unitless selects an elastic-etcd whose rolling operations ask the test, not systemd, to restart etcd.
	Unitless bool
	// Wrapper is a command that runs etcd, such as strace with its options.
	Wrapper []string

	lab    *Lab
	dir    string
	certs  *Certs // nil for plain HTTP
	issued *Certs // from Issue
	etcd   *Process
	wipes  int
}

// Host creates a host on which nothing runs yet. The version is one of etcds.Versions, or a minor version such as 3.6.
func (l *Lab) Host(version string) *Host {
	l.t.Helper()
	full, err := etcds.Full(version)
	if err != nil {
		l.t.Fatalf("create a host: %v", err)
	}

	addr := l.Addr()
	name := hostPrefix + addr[strings.LastIndex(addr, ".")+1:]
	dir := filepath.Join(l.dir, name)
	if err := os.Mkdir(dir, 0o755); err != nil {
		l.t.Fatalf("create a host: %v", err)
	}

	h := &Host{Name: name, Version: full, Addr: addr, DataDir: filepath.Join(dir, "data"), lab: l, dir: dir}
	if l.ca != nil {
		// Peers compare each other's certificate with the source address of the
		// connection. Here this is 127.0.0.1 for all hosts.
		h.certs = l.ca.issue(l.t, dir, name, addr, "127.0.0.1")
	}

	return h
}

// Hosts creates n hosts.
func (l *Lab) Hosts(n int, version string) []*Host {
	l.t.Helper()
	hosts := make([]*Host, n)
	for i := range hosts {
		hosts[i] = l.Host(version)
	}
	return hosts
}

// Dir returns the host's own directory, in which its elastic-etcd runs.
func (h *Host) Dir() string { return h.dir }

// ClientURL returns the URL at which the host's etcd serves clients.
func (h *Host) ClientURL() string { return h.url(clientPort) }

// PeerURL returns the URL at which the host's etcd serves its peers.
func (h *Host) PeerURL() string { return h.url(peerPort) }

// AdvertisedURL returns the URL that the host advertises to its peers: its PeerURL,
// with the DNS name if it has one.
func (h *Host) AdvertisedURL() string {
	if h.DNSName == "" {
		return h.PeerURL()
	}
	return strings.Replace(h.PeerURL(), h.Addr, h.DNSName, 1)
}

func (h *Host) url(port int) string {
	scheme := "http"
	if h.certs != nil || h.lab.admin != nil {
		scheme = "https"
	}
	return scheme + "://" + net.JoinHostPort(h.Addr, fmt.Sprint(port))
}

// Start starts etcd with the flags of the machine (see MachineFlags), followed by the
// given ones, which take precedence.
func (h *Host) Start(args ...string) {
	h.lab.t.Helper()
	h.Launch(nil, slices.Concat(h.MachineFlags(), h.cheapLogins(), args)...)
}

// cheapLogins returns the flags that make password hashing cheap, because logins are slow otherwise.
func (h *Host) cheapLogins() []string {
	if strings.HasPrefix(h.Version, "2.") {
		return nil
	}
	return []string{"--bcrypt-cost=4"}
}

// StartWith starts etcd like `etcd <machine's flags> $(elastic-etcd -o flags)`.
func (h *Host) StartWith(flags string, args ...string) {
	h.lab.t.Helper()
	h.Start(append(strings.Fields(flags), args...)...)
}

// Launch starts etcd with exactly these variables and arguments.
func (h *Host) Launch(env []string, args ...string) {
	h.lab.t.Helper()
	if h.Running() {
		h.lab.t.Fatalf("start etcd on %s: it is running", h.Name)
	}

	binary, err := etcds.Binary(h.Version)
	if err != nil {
		h.lab.t.Fatalf("start etcd on %s: %v", h.Name, err)
	}

	args = slices.Concat(h.Wrapper, []string{binary}, args)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = h.dir
	cmd.Env = environment(slices.Concat(frugal(), h.lab.proxyEnv(), env, h.clockEnv()))
	name := fmt.Sprintf("etcd %s on %s (%s)", h.Version, h.Name, h.Addr)
	h.etcd, err = h.lab.startProcess(name, filepath.Join(h.dir, "etcd.log"), cmd)
	if err != nil {
		h.lab.t.Fatalf("%v", err)
	}
}

// frugal returns environment variables that make Go programs use less processor time, because many of them
// share a few cores. A single thread saves a fifth, and so does collecting no garbage below 80 MiB. A test's
// own variables take precedence.
func frugal() []string { return []string{"GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=80MiB"} }

func (h *Host) clockEnv() []string {
	if h.Clock == 0 {
		return nil
	}
	return []string{etcds.ClockEnv + "=" + h.Clock.String()}
}

// Etcd returns the last etcd process of the host. It is nil before the first start.
func (h *Host) Etcd() *Process { return h.etcd }

// Running reports whether etcd runs on the host, frozen or not.
func (h *Host) Running() bool { return h.etcd != nil && h.etcd.Running() }

// Stop stops etcd with SIGTERM.
func (h *Host) Stop() { h.lab.t.Helper(); h.do((*Process).TryStop) }

// Kill kills etcd with SIGKILL.
func (h *Host) Kill() { h.lab.t.Helper(); h.do((*Process).TryKill) }

// Freeze stops etcd with SIGSTOP. The kernel still accepts connections, but etcd does
// not answer.
func (h *Host) Freeze() { h.lab.t.Helper(); h.do((*Process).TryFreeze) }

// Thaw continues a frozen etcd.
func (h *Host) Thaw() { h.lab.t.Helper(); h.do((*Process).TryThaw) }

func (h *Host) do(what func(*Process) error) {
	h.lab.t.Helper()
	if h.etcd == nil {
		h.lab.t.Fatalf("no etcd was started on %s", h.Name)
		return
	}
	if err := what(h.etcd); err != nil {
		h.lab.t.Fatalf("%v", err)
	}
}

// WaitExit waits until etcd exits by itself. It returns the exit status, or -1 if a signal killed etcd.
func (h *Host) WaitExit() int {
	h.lab.t.Helper()
	return h.WaitExitWithin(patience)
}

// WaitExitWithin is WaitExit with another timeout.
func (h *Host) WaitExitWithin(timeout time.Duration) int {
	h.lab.t.Helper()
	var code int
	h.do(func(p *Process) (err error) {
		code, err = p.TryWait(timeout)
		return err
	})
	return code
}

// Log returns the output of all etcd processes of this host.
func (h *Host) Log() string {
	if h.etcd == nil {
		return ""
	}
	return h.etcd.Log()
}

// Wipe simulates the loss of the disk. It renames the data dir and returns the new
// path.
func (h *Host) Wipe() string {
	h.lab.t.Helper()
	if h.Running() {
		h.lab.t.Fatalf("wipe %s: etcd is running", h.Name)
	}
	h.wipes++
	aside := fmt.Sprintf("%s.wiped%d", h.DataDir, h.wipes)
	if err := os.Rename(h.DataDir, aside); err != nil {
		h.lab.t.Fatalf("wipe %s: %v", h.Name, err)
	}
	return aside
}

// TakeDisk moves the data of another host to this one. The other etcd must not run.
func (h *Host) TakeDisk(from *Host) {
	h.lab.t.Helper()
	if from.Running() {
		h.lab.t.Fatalf("take the disk of %s: its etcd is running", from.Name)
	}
	if err := os.Rename(from.DataDir, h.DataDir); err != nil {
		h.lab.t.Fatalf("take the disk of %s: %v", from.Name, err)
	}
}
