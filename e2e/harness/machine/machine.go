// Package machine boots throw-away machines for the end-to-end tests. Each runs a real
// systemd as PID 1, with D-Bus and journal, in namespaces of its own. Its root is a
// copy-on-write view of this machine's root or of another one. A private network
// connects the machines. The package needs root and changes nothing on the host.
package machine

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/loopdisk"
	"github.com/sttts/elastic-etcd/e2e/harness/need"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

//go:embed boot.sh
var bootScript string

// Site is a set of machines on one network.
type Site struct {
	// SlowDHCP makes Boot give a machine its address only while its services start.
	SlowDHCP bool
	// Subnet is the beginning of each machine's address. A test can change it before it installs a machine.
	Subnet string

	t       testing.TB
	dir     string
	net     *network
	starter *starter
	lower   string
	binds   []string
	numbers int

	usesDisks bool
}

// Machine is one machine. It can be off.
type Machine struct {
	Name string
	Addr string

	site     *Site
	number   int
	disk     string
	cgroup   string
	cpuGroup string // see newCPUGroup
	boots    int
	hasDisks bool      // see UseDisks
	outer    *exec.Cmd // unshare; nil while the machine is off
	pid      int       // the process ID of its PID 1, as seen from outside
}

// New creates a site whose machines boot a root directory ("/" is this machine's). The
// machines see the directories in binds read-only.
func New(t testing.TB, root string, binds ...string) *Site {
	t.Helper()
	need.Namespaces(t, "a throw-away systemd")
	need.Programs(t, "a throw-away systemd", "ip", "nsenter")
	if root == "/" {
		need.Programs(t, "a throw-away systemd", "systemctl", "dbus-daemon")
	}

	s := &Site{Subnet: "10.99.0.", t: t, dir: t.TempDir(), lower: root, binds: binds}
	// The upper layer of an overlay must not be on an overlay.
	s.must(exec.Command("mount", "-t", "tmpfs", "-o", "mode=0755", "machines", s.dir).Run())
	t.Cleanup(func() { _ = exec.Command("umount", "-l", s.dir).Run() })
	var err error
	s.starter = newStarter()
	t.Cleanup(s.starter.close)
	s.net, err = newNetwork(s.starter)
	s.must(err)
	t.Cleanup(s.net.close)
	s.must(os.WriteFile(filepath.Join(s.dir, "boot.sh"), []byte(bootScript), 0o755))
	s.must(s.mask())
	return s
}

// Root returns the root directory of a Debian suite, which "make rootfs" builds.
func Root(t testing.TB, suite string) string {
	t.Helper()
	cache, err := etcds.CacheDir()
	if err != nil {
		t.Fatal(err)
	}
	root := filepath.Join(filepath.Dir(cache), "rootfs", suite)
	if _, err := os.Stat(filepath.Join(root, "etc/debian_version")); err != nil {
		t.Skipf("NOT TESTED on the systemd of Debian %s: run make rootfs as root (.ci/run does)", suite)
	}
	return root
}

func (s *Site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatalf("machines: %v", err)
	}
}

// Machine installs another machine. It is off. Its /etc/hosts has the names of the others.
func (s *Site) Machine() *Machine {
	s.t.Helper()
	s.numbers++
	m := &Machine{Name: fmt.Sprintf("m%d", s.numbers), Addr: fmt.Sprint(s.Subnet, s.numbers), site: s, number: s.numbers}
	m.disk = filepath.Join(s.dir, m.Name)
	m.Reinstall()
	s.t.Cleanup(func() { m.PowerOff() })
	return m
}

// Reinstall cuts the power, and gives the machine the disk of a new one. It keeps its name and its address.
func (m *Machine) Reinstall() {
	m.site.t.Helper()
	m.PowerOff()
	m.site.must(os.RemoveAll(m.disk))
	m.Write("/etc/hosts", netns.DebianHosts("m", m.site.Subnet, m.number), 0o644)

	m.hasDisks = m.site.usesDisks
	if m.hasDisks {
		m.site.must(m.makeDisks())
	}
}

// ProtectUsr makes a machine that is off boot with a read-only /usr. As on Fedora CoreOS, /usr/local stays writable.
func (m *Machine) ProtectUsr() {
	m.site.t.Helper()
	m.Write("/etc/read-only-usr", "", 0o644)
}

// Write writes a file to the disk of a machine that is off.
func (m *Machine) Write(path, content string, mode os.FileMode) {
	m.site.t.Helper()
	full := m.place(path)
	m.site.must(os.WriteFile(full, []byte(content), mode))
	m.site.must(os.Chmod(full, mode))
}

// Copy installs a file from the machine that runs the tests, with mode 0755. All machines of the site that are off
// share one copy in memory, so they may replace the file, but must not write to it.
func (m *Machine) Copy(from, to string) {
	m.site.t.Helper()
	if m.outer != nil {
		m.site.must(m.send(from, to))
		return
	}
	shared := filepath.Join(m.site.dir, "shared"+strings.ReplaceAll(from, "/", "_"))
	if _, err := os.Stat(shared); err != nil {
		m.site.must(exec.Command("install", "-m", "0755", from, shared).Run())
	}
	m.site.must(os.Link(shared, m.place(to)))
}

// send makes a running machine write a file itself, because a mounted overlay may not show what is written to its upper
// layer from outside.
func (m *Machine) send(from, to string) error {
	file, err := os.Open(from)
	if err != nil {
		return err
	}
	defer file.Close()
	cmd := m.command("sh", "-ec", `mkdir -p "${0%/*}"; rm -f "$0"; cat >"$0"; chmod 0755 "$0"`, to)
	cmd.Stdin = file
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: write %s: %w: %s", m.Name, to, err, out)
	}
	return nil
}

func (m *Machine) command(argv ...string) *exec.Cmd {
	return nsenter(m.pid, "-m", "-u", "-i", "-n", "-p", "-C", "-r", "-w").command(argv...)
}

// Login returns a command prefix that runs a command on the machine, as ssh would. It is nil while the
// machine is off.
func (m *Machine) Login() []string {
	if m.outer == nil {
		return nil
	}
	return m.command("env", "-i", "HOME=/root", "PATH=/usr/sbin:/usr/bin:/sbin:/bin").Args
}

// place returns the path on the machine's disk for a new file, and deletes an existing file there.
func (m *Machine) place(path string) string {
	m.site.t.Helper()
	if m.isOnOwnDisk(path) {
		m.site.t.Fatalf("machines: %s has booted, so only it can write %s", m.Name, path)
	}

	full := filepath.Join(m.disk, "upper", path)
	m.site.must(os.MkdirAll(filepath.Dir(full), 0o755))
	if err := os.Remove(full); !errors.Is(err, fs.ErrNotExist) {
		m.site.must(err)
	}
	return full
}

// Link creates a symbolic link on the disk of a machine that is off.
func (m *Machine) Link(target, path string) {
	m.site.t.Helper()
	m.site.must(os.Symlink(target, m.place(path)))
}

// CopyTree copies the content of a directory to the disk of a machine that is off.
func (m *Machine) CopyTree(dir string) {
	m.site.t.Helper()
	upper := filepath.Join(m.disk, "upper")
	m.site.must(os.MkdirAll(upper, 0o755))
	m.site.must(exec.Command("cp", "-a", dir+"/.", upper).Run())
}

// Boot turns the machine on and waits until it has booted. It does not wait for longer jobs, such as an etcd
// that waits for the other initial members.
func (m *Machine) Boot() {
	m.site.t.Helper()
	if m.site.SlowDHCP {
		m.PowerOn()
		m.Lease()
		return
	}
	m.site.must(m.boot(m.lease()...))
}

// PowerOn is like Boot, but no DHCP server answers: eth0 has no address until Lease is called.
func (m *Machine) PowerOn() {
	m.site.t.Helper()
	m.site.must(m.boot())
}

func (m *Machine) boot(early ...string) error {
	if err := m.start(); err != nil {
		return err
	}

	m.site.net.unplug(m.link())
	m.boots++
	if err := m.site.net.plug(m.pid, m.link(), m.number, early...); err != nil {
		return err
	}

	return waitFor(m.Name+" to boot", func() error {
		if _, err := os.Stat(fmt.Sprintf("/proc/%d/root/run/systemd/private", m.pid)); err != nil {
			return err
		}
		_, err := m.Try("systemctl", "is-active", "sysinit.target")
		return err
	})
}

// link names the port of the switch that the machine got at its last boot.
func (m *Machine) link() string { return fmt.Sprintf("%sb%d", m.Name, m.boots) }

func (m *Machine) start() error {
	if err := m.awaitDisksFree(); err != nil {
		return err
	}

	group, err := newCgroup(m.Name)
	if err != nil {
		return err
	}

	m.cgroup, m.cpuGroup = group, newCPUGroup(group)
	_ = os.Remove(filepath.Join(m.disk, "booted"))
	// The shell joins the cgroup before it unshares the cgroup namespace, so that systemd sees that group as the root.
	script := `echo 0 >"$1/cgroup.procs"; shift; exec unshare --cgroup -- "$@"`
	argv := append([]string{"unshare", "--pid", "--fork", "--kill-child", "--mount", "--uts", "--ipc", "--net", "--",
		"sh", "-ec", script, "sh", group, "bash", filepath.Join(m.site.dir, "boot.sh"), m.site.lower, m.disk}, m.site.binds...)
	m.outer = m.inCPUGroup().command(argv...)
	console, err := os.Create(filepath.Join(m.disk, "console.log"))
	if err != nil {
		return err
	}
	defer console.Close()

	m.outer.Stdout, m.outer.Stderr = console, console
	if err := m.site.starter.start(m.outer); err != nil {
		return err
	}

	err = waitFor(m.Name+" to build its root", func() error {
		b, err := os.ReadFile(filepath.Join(m.disk, "booted"))
		if err == nil && len(b) == 0 {
			err = fmt.Errorf("not yet: %s", m.console())
		}
		return err
	})

	if err == nil {
		m.pid, err = childOf(m.outer.Process.Pid)
	}

	return err
}

func (m *Machine) console() string {
	b, _ := os.ReadFile(filepath.Join(m.disk, "console.log"))
	return string(b)
}

// PowerOff cuts the power. Only the disk remains, and after UseDisks only what was synced.
func (m *Machine) PowerOff() {
	m.site.t.Helper()
	m.site.must(m.cutPower(loopdisk.JournalLost))
}

// kill ends all processes of the machine.
func (m *Machine) kill() {
	if m.outer == nil {
		return
	}

	if m.pid != 0 { // 0 if the machine never started; kill(0) would kill this process group
		_ = syscall.Kill(m.pid, syscall.SIGKILL) // when PID 1 dies, the kernel kills all other processes
	}

	_ = m.outer.Process.Kill()
	_ = m.outer.Wait()
	m.outer = nil

	used := processorTime(m.cgroup)
	slots.Charge(m.site.t, used)
	m.site.t.Logf("%s: processor time: %.1f s", m.Name, used.Seconds())

	removeCgroup(m.cgroup)
	if m.cpuGroup != "" {
		removeCgroup(m.cpuGroup)
	}
}

// Destroy cuts the power, unplugs the machine, and frees the memory of its disk. It cannot boot again.
func (m *Machine) Destroy() {
	m.site.t.Helper()
	m.PowerOff()
	m.site.net.unplug(m.link())
	m.site.must(os.RemoveAll(filepath.Join(m.disk, "upper")))
	for _, dir := range ownDisks {
		m.site.must(os.RemoveAll(m.image(dir)))
	}
}

// WaitOff waits until the machine has turned itself off.
func (m *Machine) WaitOff() {
	m.site.t.Helper()
	m.site.must(waitFor(m.Name+" to turn itself off", func() error {
		if syscall.Kill(m.pid, 0) == nil {
			return errors.New("it runs")
		}
		return nil
	}))
	m.kill()
}

// Reboot cuts the power and turns the machine on again.
func (m *Machine) Reboot() {
	m.site.t.Helper()
	m.PowerOff()
	m.Boot()
}

// Try runs a command on the machine.
func (m *Machine) Try(argv ...string) (string, error) {
	out, err := slots.CombinedOutput(m.site.t, m.inCPUGroup().command(m.command(argv...).Args...))
	if err != nil {
		err = fmt.Errorf("%s: %s: %w: %s", m.Name, strings.Join(argv, " "), err, out)
	}
	return string(out), err
}

// failedJob matches the message of systemctl that leaves the cause to the journal.
var failedJob = regexp.MustCompile(`Job for (\S+) failed`)

// Run runs a command on the machine. The test fails if the command does.
func (m *Machine) Run(argv ...string) string {
	m.site.t.Helper()
	out, err := m.Try(argv...)
	if job := failedJob.FindStringSubmatch(out); err != nil && job != nil {
		journal, _ := m.Try("journalctl", "--no-pager", "--output=cat", "--lines=60", "--unit="+job[1])
		err = fmt.Errorf("%w%s", err, journal)
	}
	m.site.must(err)
	return out
}

// Shell runs a script on the machine.
func (m *Machine) Shell(script string) string {
	m.site.t.Helper()
	return m.Run("sh", "-ec", script)
}

// WaitFor waits until check returns nil, at most for patience. On a timeout it prints
// the status and the journal of a unit.
func (m *Machine) WaitFor(what, unit string, check func() error) {
	m.site.t.Helper()
	if err := waitFor(m.Name+": "+what, check); err != nil {
		status, _ := m.Try("systemctl", "status", "--no-pager", "-l", "-n", "30", unit)
		m.site.t.Fatalf("%v\n%s", err, status)
	}
}

const patience = 3 * time.Minute

// waitFor pauses four times as long as a check takes, because a check runs commands, and the machine needs
// processor time to make progress.
func waitFor(what string, check func() error) error {
	for end := time.Now().Add(patience); ; {
		start := time.Now()
		err := check()
		if err == nil {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("wait for %s: timeout after %s: %w", what, patience, err)
		}
		time.Sleep(max(50*time.Millisecond, 4*time.Since(start)))
	}
}
