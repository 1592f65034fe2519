package confload

import (
	"net/netip"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/sys/address"
)

// TestListensAtOwnName: applications on this host reach etcd by the advertised name.
func TestListensAtOwnName(t *testing.T) {
	const own = "http://10.0.0.1:2379"
	for resolved, want := range map[string]string{"127.0.1.1": own + ",http://127.0.1.1:2379", "10.0.0.1": own, "127.0.0.1": own, "::1": own} {
		entry := address.Host{Host: "db1", Port: address.PeerPort, Addrs: []netip.Addr{netip.MustParseAddr(resolved)}}
		c := completed{self: identity{addressChoice: addressChoice{address: netip.MustParseAddr("10.0.0.1")}, entry: entry}}
		got := c.listeners(settings.Options{PeerURLs: "http://db1:2380", Sources: settings.SourceOptions{ClientPort: 2379}})[1]
		if got.Flag != "listen-client-urls" || got.Value != want {
			t.Errorf("db1 is %s: %v, want %s", resolved, got, want)
		}
	}
}

// TestOwnAliasSelectsNoLoopback: an explicit peer URL has a name that resolves to loopback on this host alone.
func TestOwnAliasSelectsNoLoopback(t *testing.T) {
	alias := address.Host{Host: "etcd1", Port: address.PeerPort, Addrs: []netip.Addr{netip.MustParseAddr("127.0.1.1")}}
	other := address.Host{Host: "etcd2", Port: address.PeerPort, Addrs: []netip.Addr{netip.MustParseAddr("10.0.0.2")}}
	var f facts
	f.explicitHosts, f.knownHosts = f.machine.Localize([]address.Host{alias}), f.machine.Localize([]address.Host{alias, other})
	if got := f.selector(); got != "" {
		t.Errorf("etcd would listen only at %s", got)
	}
}
