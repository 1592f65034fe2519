package confload

import (
	"net/netip"

	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// A cloud's user data script runs setup only once, perhaps before the host has an address or DNS has a record. setup
// must still check all other settings, so Input.Provisional fills in placeholders, and Settings.PlaceholderReason says
// what is missing. No etcd starts with a placeholder: each start resolves again.

// withPlaceholderList uses the DNS name in --hosts as the list if that name does not resolve yet.
func (f facts) withPlaceholderList() facts {
	if !f.Provisional || f.Options.Fleet.Hosts == "" || len(f.listed) > 0 {
		return f
	}
	f.listed, _ = address.ParseHosts(f.Options.Fleet.Hosts) // listedHosts has rejected a wrong list
	f.listPlaceholderReason = f.errNoAddress().Error()
	return f
}

// orPlaceholder uses the unspecified address as a placeholder for an address that the host may still get. A loopback
// address would not do, because the firewall check skips ports on loopback.
func (f facts) orPlaceholder(p addressChoice) addressChoice {
	if !f.Provisional || !exit.Retryable(p.err) {
		return p
	}
	return addressChoice{address: netip.IPv4Unspecified(), placeholderReason: p.err.Error()}
}
