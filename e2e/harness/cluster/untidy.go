package cluster

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/netns"
)

// NewUntidyNet creates a Net whose hosts are configured like real ones. Each has an address that is not
// loopback, a docker0, a second interface, a host name, Debian's /etc/hosts with the names of the others, and
// an unreachable proxy in its environment. This process can reach them only through Dial, so the Net supports
// neither the discovery service nor etcd 2.3.
func NewUntidyNet(t T) *Net {
	t.Helper()
	return newNet(t, true)
}

// Untidy reports whether the lab is from NewUntidyNet.
func (l *Lab) Untidy() bool { return l.subnet.inner }

func (n *Net) clutter(port *netns.Port, name string, number int) error {
	hosts := filepath.Join(n.dir, name+".hosts")
	if err := os.WriteFile(hosts, []byte(netns.DebianHosts("host", n.subnet.prefix(), number)), 0o644); err != nil {
		return err
	}
	if err := port.Name(name, hosts); err != nil {
		return err
	}
	return port.Clutter(fmt.Sprintf("192.168.99.%d/24", number))
}

// proxyEnv returns the variables that all programs of an untidy host inherit.
func (l *Lab) proxyEnv() []string {
	if !l.Untidy() {
		return nil
	}
	const dead = "http://127.0.0.1:9"
	return []string{"HTTP_PROXY=" + dead, "HTTPS_PROXY=" + dead, "NO_PROXY=localhost"}
}

// noProxyEnv returns the variable that a boot script exports for elastic-etcd if its output cannot set NO_PROXY.
func (l *Lab) noProxyEnv(args []string) []string {
	cannotSet := func(arg string) bool { return arg == "-o=flags" || arg == "-o=json" || arg == "-o=yaml" }
	if !l.Untidy() || !slices.ContainsFunc(args, cannotSet) {
		return nil
	}
	var members strings.Builder
	members.WriteString("0.0.0.0/0")
	for i := range 31 { // the names in netns.DebianHosts
		fmt.Fprintf(&members, ",host%d", i)
	}
	return []string{"NO_PROXY=" + members.String()}
}

// Dial connects this process to a TCP port of a host.
func (l *Lab) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if l.Untidy() {
		return l.gateway.Dial(addr)
	}
	return new(net.Dialer).DialContext(ctx, "tcp", addr)
}

// UseSecret tells the lab that its hosts get their certificates from elastic-etcd. The lab connects to them
// with admin.
func (l *Lab) UseSecret(admin *tls.Config) { l.admin = admin }

// LoseAddress removes all addresses from the host's network card, as if the DHCP server had not answered yet.
func (n *Net) LoseAddress(h *Host) {
	n.t.Helper()
	if err := n.Port(h).DropAddress("0.0.0.0/0"); err != nil {
		n.t.Fatalf("%s: %v", h.Name, err)
	}
}

// Lease gives a host its address back.
func (n *Net) Lease(h *Host) {
	n.t.Helper()
	if err := n.Port(h).AddAddress(h.Addr + "/24"); err != nil {
		n.t.Fatalf("%s: %v", h.Name, err)
	}
}

// BuildClocks builds the binary for hosts with a wrong clock in advance, so that the build does not delay
// their first start.
func (l *Lab) BuildClocks() { l.t.Helper(); l.binaryWithClock() }
