package scenario

import (
	"cmp"
	"crypto/tls"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/netns"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
	"github.com/sttts/elastic-etcd/internal/secret"
)

// NewWithUntidyNetwork marks the test as parallel, and creates a Scenario whose hosts must detect their own
// address among several. See cluster.NewUntidyNet. It has no discovery service.
func NewWithUntidyNetwork(t *testing.T) (*Scenario, *cluster.Net) {
	t.Helper()
	netns.Need(t)
	slots.Parallel(t)
	n := cluster.NewUntidyNet(t)
	return &Scenario{T: t, Lab: n.Lab}, n
}

var noProxyAdvice = regexp.MustCompile(`run this before etcd: export NO_PROXY='([^']*)'`)

// AdvisedEnv returns the NO_PROXY variable that a run has told the operator to export, if any.
func AdvisedEnv(r cluster.Result) []string {
	if advice := noProxyAdvice.FindStringSubmatch(r.Stderr); advice != nil {
		return []string{"NO_PROXY=" + advice[1]}
	}
	return nil
}

// UseDNSNames makes HostsFlag list these hosts by name. It returns hosts.
func UseDNSNames(hosts []*cluster.Host) []*cluster.Host {
	for _, h := range hosts {
		h.DNSName = h.Name
	}
	return hosts
}

// Handshake connects to a port of a host, with a client certificate that is signed by the secret's CA.
func (l *SecretGroup) Handshake(h *cluster.Host, port string, as secret.Subject) (*tls.Conn, error) {
	plain, err := l.Lab.Dial(l.Context(), net.JoinHostPort(h.Addr, port))
	if err != nil {
		return nil, err
	}
	config := l.CAs().ClientTLS(as)
	config.ServerName = h.Addr
	conn := tls.Client(plain, config)
	if err := conn.HandshakeContext(l.Context()); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// HostsFlag returns the --hosts flag. It lists a host by its DNS name if it has one, and otherwise by its
// address.
func HostsFlag(hosts []*cluster.Host) string {
	var entries []string
	for _, h := range hosts {
		entries = append(entries, cmp.Or(h.DNSName, h.Addr))
	}
	return "--hosts=" + strings.Join(entries, ",")
}
