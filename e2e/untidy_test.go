package e2e

import (
	"cmp"
	"crypto/tls"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/cluster"
	"github.com/sttts/elastic-etcd/e2e/netns"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// newUntidySite has hosts that must find out who they are: see cluster.NewUntidyNet.
func newUntidySite(t *testing.T) (*site, *cluster.Net) {
	t.Helper()
	netns.Need(t)
	t.Parallel()
	n := cluster.NewUntidyNet(t)
	return &site{T: t, lab: n.Lab}, n
}

var noProxyAdvice = regexp.MustCompile(`run this before etcd: export NO_PROXY='([^']*)'`)

// advisedEnv returns the variable that a run of elastic-etcd has told the operator to export, if any.
func advisedEnv(r cluster.Result) []string {
	if advice := noProxyAdvice.FindStringSubmatch(r.Stderr); advice != nil {
		return []string{"NO_PROXY=" + advice[1]}
	}
	return nil
}

// byName lets --hosts have the names of these hosts.
func byName(hosts []*cluster.Host) []*cluster.Host {
	for _, h := range hosts {
		h.DNSName = h.Name
	}
	return hosts
}

// bootBeforeLease is boot for one host, whose first start comes before its address.
func (l *sameLine) bootBeforeLease(n *cluster.Net, reason, format string, h *cluster.Host, more ...string) {
	l.Helper()
	n.LoseAddress(h)
	if r := l.run(h, append([]string{"-o=" + format, "--dead-after=200ms", "--timeout=1s"}, more...)...).Wait(); r.Code != 75 {
		l.Fatalf("%s has only docker0 and eth1, so want exit code 75, got %s", h.Name, r)
	}
	n.Lease(h)
	l.boot(reason, format, []*cluster.Host{h}, more...)
}

// handshake connects to a port of a host with a certificate of the secret.
func (l *sameLine) handshake(h *cluster.Host, port string, as secret.Subject) (*tls.Conn, error) {
	plain, err := l.lab.Dial(l.Context(), net.JoinHostPort(h.Addr, port))
	if err != nil {
		return nil, err
	}
	config := l.cas().ClientTLS(as)
	config.ServerName = h.Addr
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(l.Context()); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// hostsFlag lists hosts by name if they have one in DNS, or else by address.
func hostsFlag(hosts []*cluster.Host) string {
	var entries []string
	for _, h := range hosts {
		entries = append(entries, cmp.Or(h.DNSName, h.Addr))
	}
	return "--hosts=" + strings.Join(entries, ",")
}
