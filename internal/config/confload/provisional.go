package confload

import (
	"net/netip"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// User data runs setup only once, perhaps before the host has an address or DNS has a record. All other
// settings must be checked at that time, so Input.Provisional fills in placeholders, and
// Settings.Awaited says what is missing. No etcd starts with a placeholder: each start resolves again.

// withPlaceholderList lists the name in --hosts itself if that has no address yet.
func (f facts) withPlaceholderList() facts {
	if !f.Provisional || f.Options.Fleet.Hosts == "" || len(f.listed) > 0 {
		return f
	}
	f.listed, _ = address.ParseHosts(f.Options.Fleet.Hosts) // listedHosts has rejected a wrong list
	f.awaited = f.errNoAddress().Error()
	return f
}

// orPlaceholder replaces an address that may still come by the unspecified one. Unlike a loopback
// address, that keeps etcd's ports in the check of the firewall.
func (f facts) orPlaceholder(p place) place {
	if !f.Provisional || !exit.Retryable(p.err) {
		return p
	}
	return place{address: netip.IPv4Unspecified(), awaited: p.err.Error()}
}
