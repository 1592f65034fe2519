package security

import (
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// bootBeforeLease boots one host whose first start happens before it has been leased its network address.
func bootBeforeLease(l *scenario.SecretGroup, n *cluster.Net, reason, format string, h *cluster.Host, more ...string) {
	l.Helper()
	n.LoseAddress(h)
	if r := l.StartElastic(h, append([]string{"-o=" + format, "--dead-after=200ms", "--timeout=1s"}, more...)...).Wait(); r.Code != 75 {
		l.Fatalf("%s has only docker0 and eth1, so want exit code 75, got %s", h.Name, r)
	}
	n.Lease(h)
	l.BootAll(reason, format, []*cluster.Host{h}, more...)
}
