package machine

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/e2e/harness/netns"
)

// network is a private network namespace with a switch for each of the two links of the machines.
// It has no connection to the outside.
type network struct{ holder *exec.Cmd }

func newNetwork(s *starter) (*network, error) {
	// The namespace is created together with the process, so nsenter can never find it still in the test machine's network.
	holder := exec.Command("sleep", "infinity")
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := s.start(holder); err != nil {
		return nil, fmt.Errorf("create a network: %w", err)
	}
	// Without an address of its own, a bridge takes that of a port. When that machine powers off, the others would not reach
	// the test's listeners until their ARP entries expire.
	const addSwitch = "link add switch address 02:00:00:00:00:01 up type bridge"
	return &network{holder}, nsenter(holder.Process.Pid, "-n").ip(addSwitch, "link add storage up type bridge", "link set lo up")
}

// plug connects the machine whose PID 1 is pid. Like many real hosts, the machine gets a second interface, and a
// docker0 with the same address as on all others. The commands in early run before its first unit starts.
func (n *network) plug(pid int, name string, number int, early ...string) error {
	err := nsenter(n.holder.Process.Pid, "-n").ip(
		fmt.Sprintf("link add %s type veth peer name eth0 netns %d", name, pid),
		fmt.Sprintf("link add %sx type veth peer name eth1 netns %d", name, pid),
		"link set "+name+" master switch up",
		"link set "+name+"x master storage up")
	if err != nil {
		return err
	}
	return nsenter(pid, "-n").ip(slices.Concat(
		[]string{"link set lo up", "link set eth0 up"}, netns.Docker(), early,
		[]string{"link set eth1 up", fmt.Sprintf("addr add 192.168.99.%d/24 dev eth1", number)})...)
}

// unplug disconnects a machine's previous boot. Sockets that are still closing keep its network namespace alive. That
// would answer ARP requests for the machine's address, and then refuse the connections of the other machines.
func (n *network) unplug(name string) {
	for _, link := range []string{name, name + "x"} {
		_ = nsenter(n.holder.Process.Pid, "-n").ip("link del " + link) // it is gone if the namespace is
	}
}

// lease returns the commands of ip(8) that do what a DHCP client does.
func (m *Machine) lease() []string {
	return []string{"addr add " + m.Addr + "/24 dev eth0", "route add default via " + m.site.Subnet + "254"}
}

// Lease gives a machine its address after PowerOn.
func (m *Machine) Lease() {
	m.site.t.Helper()
	m.site.must(nsenter(m.pid, "-n").ip(m.lease()...))
}

// LoseLease takes the address of a machine away, and with it the default route.
func (m *Machine) LoseLease() {
	m.site.t.Helper()
	m.site.must(nsenter(m.pid, "-n").ip("addr flush dev eth0"))
}

// Listen opens a port in this process that the machines can reach. No machine may have the address.
func (s *Site) Listen(addr string, port int) net.Listener {
	s.t.Helper()
	s.must(s.net.run("ip addr add " + addr + "/24 dev switch"))
	l, err := s.net.listen(fmt.Sprintf("%s:%d", addr, port))
	s.must(err)
	s.t.Cleanup(func() { _ = l.Close() })
	return l
}

// listen opens a socket in the network. It uses a thread that enters the namespace and exits with its goroutine.
func (n *network) listen(addr string) (l net.Listener, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread()
		if err = enterNetwork(n.holder.Process.Pid); err == nil {
			l, err = net.Listen("tcp", addr)
		}
	}()
	<-done
	return l, err
}

// enterNetwork moves this thread into the network namespace of a process.
func enterNetwork(pid int) error {
	namespace, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", pid))
	if err != nil {
		return err
	}
	defer namespace.Close()
	return unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET)
}

func (n *network) run(script string) error { return nsenter(n.holder.Process.Pid, "-n").run(script) }

func (n *network) close() {
	_ = n.holder.Process.Kill()
	_ = n.holder.Wait()
}

// inside is a command prefix that enters the namespaces of a process.
type inside []string

func nsenter(pid int, namespaces ...string) inside {
	return append(append(inside{"nsenter", "-t", fmt.Sprint(pid)}, namespaces...), "--")
}

func (in inside) command(argv ...string) *exec.Cmd {
	all := append(append([]string{}, in...), argv...)
	return exec.Command(all[0], all[1:]...)
}

func (in inside) run(script string) error {
	out, err := in.command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		return fmt.Errorf("%s: %w: %s", script, err, strings.TrimSpace(string(out)))
	}
	return nil
}

// ip runs commands of ip(8) in one process.
func (in inside) ip(lines ...string) error {
	cmd := in.command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n"))
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("ip %q: %w: %s", lines, err, out)
	}
	return nil
}
