package netns

import (
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/need"
)

// NeedFirewall skips a test unless CloseFirewall can work.
func NeedFirewall(t testing.TB) {
	t.Helper()
	Need(t)
	need.Programs(t, "a firewall", "nft")
}

// CloseFirewall acts like the default zone of firewalld: the host rejects new inbound connections, except
// those from the given ports, and keeps the established ones.
func (p *Port) CloseFirewall(except ...*Port) error {
	rules := []string{"table inet zone { chain input { type filter hook input priority 10", "ct state established,related accept", "iif lo accept"}
	for _, from := range except {
		rules = append(rules, "ip saddr "+from.Addr+" accept")
	}
	// The kernel tracks connections only while some rule needs that, so it first mistakes a connection that is older
	// than these rules for a new one. Therefore accept all TCP packets that do not open a connection.
	rules = append(rules, "tcp flags & (syn|ack) != syn accept", "reject with icmpx admin-prohibited; }; }")
	return p.batch("nft", "-f", append([]string{"flush ruleset"}, rules...)...)
}

// OpenFirewall removes the rules of CloseFirewall.
func (p *Port) OpenFirewall() error { return p.batch("nft", "-f", "flush ruleset") }
