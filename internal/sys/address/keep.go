package address

import (
	"net/netip"
	"slices"
)

// PastAddresses are the addresses that a member has had. Each may be zero.
type PastAddresses struct {
	InData  netip.Addr // the address at which the cluster knows the member
	GivenUp netip.Addr // an address that the member gave up because the host no longer had it
}

// AddressToKeep returns the address that a member keeps, or zero if it needs a new one. In that case, the result
// missing reports whether the address in the member's data may still appear, and is therefore worth waiting for.
// selector has the same meaning as for ChooseAddress, and takes precedence over earlier addresses.
func (m Machine) AddressToKeep(selector string, p PastAddresses) (kept netip.Addr, missing bool) {
	allowed, _ := m.allowedBy(selector) // ChooseAddress reports a mistake
	switch {
	case isAddress(selector):
		return netip.Addr{}, false
	case slices.Contains(allowed, p.GivenUp) && m.kindOf(p.GivenUp) == stable: // not if it has become a floating address
		return p.GivenUp, false
	case !p.InData.IsValid() || p.InData.IsLoopback():
		return netip.Addr{}, false
	case slices.Contains(allowed, p.InData):
		return m.unlessBridge(p.InData), false
	}
	subnet, err := netip.ParsePrefix(selector)
	outsideSubnet := err == nil && !subnet.Contains(p.InData)
	excluded := m.Has(p.InData) || outsideSubnet
	return netip.Addr{}, !excluded
}

// unlessBridge returns zero for the address of a container bridge. A member normally has such an address only by mistake.
// If the host list or the route to the other hosts does select it, ChooseAddress chooses it again.
func (m Machine) unlessBridge(ip netip.Addr) netip.Addr {
	if m.kindOf(ip) == bridge {
		return netip.Addr{}
	}
	return ip
}
