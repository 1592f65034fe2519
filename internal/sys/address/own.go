package address

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// ErrNone is wrapped by the error for a host that has no suitable address. The host may still get one, for example by
// DHCP.
var ErrNone = errors.New("this host has no address")

// ChooseAddress chooses the address of a host that has no earlier address to keep. The parameter selector limits the
// candidates to an address, a subnet or an interface, and "" allows all. ChooseAddress prefers the address that appears
// in hosts, then the source address of the route to those hosts, and then the only stable address. Among equally good
// addresses, it prefers the one that an earlier attempt chose. That is the parameter before, which may be zero.
func (m Machine) ChooseAddress(selector string, hosts []Host, before netip.Addr) (netip.Addr, error) {
	allowed, err := m.allowedBy(selector)
	if err != nil {
		return netip.Addr{}, err
	}

	if isAddress(selector) {
		return allowed[0], nil
	}

	listed, sources := m.routes(hosts)
	if selector == "" && len(listed) > 0 && len(sources) == 0 {
		return netip.Addr{}, fmt.Errorf("%w with a route to %s: it has %s: if one of them is meant, give it as --address", ErrNone, listed[0], m.Describe(allowed))
	}

	others := m.lastResort(allowed, selector)
	ip4 := filter.Drop(others, netip.Addr.Is6)
	for _, preferred := range [][]netip.Addr{m.onlyStable(listed), listed, sources, intersect(others, []netip.Addr{before}), ip4, others} {
		switch found := intersect(allowed, preferred); {
		case len(found) == 1:
			return found[0], nil
		case slices.Contains(found, before):
			return before, nil
		case len(found) > 1 && len(hosts) > 0 && len(sources) == 0: // DNS or the route may still come
			return netip.Addr{}, fmt.Errorf("%w that is known to reach the others, so its address is ambiguous: "+
				"it could be %s: give one of them as --address", ErrNone, m.Describe(found))
		case len(found) > 1:
			return netip.Addr{}, fmt.Errorf("the address of this host is ambiguous: it could be %s: "+
				"give one of them, its subnet or its interface as --address", m.Describe(found))
		}
	}

	if outer := slices.DeleteFunc(allowed, netip.Addr.IsLoopback); len(outer) > 0 {
		return netip.Addr{}, fmt.Errorf("%w that is stable: it has %s: if one of them is meant, give it as --address", ErrNone, m.Describe(outer))
	}

	return netip.Addr{}, fmt.Errorf("%w other than loopback", ErrNone)
}

// lastResort returns the addresses that are acceptable even if neither the list nor a route selects them. A subnet or an
// interface that the operator has named is accepted even if it is a bridge or a tunnel.
func (m Machine) lastResort(allowed []netip.Addr, selector string) []netip.Addr {
	found := m.onlyStable(allowed)
	if len(found) > 0 || selector == "" {
		return found
	}
	return filter.Drop(allowed, func(ip netip.Addr) bool { return m.kindOf(ip) == temporary || m.kindOf(ip) == deprecated })
}

// routes returns the addresses of the hosts, and the source addresses of this host's routes to them.
func (m Machine) routes(hosts []Host) (listed, sources []netip.Addr) {
	for _, h := range hosts {
		if len(h.Addrs) == 0 || h.OwnName {
			continue
		}
		listed = append(listed, h.Addrs[0])
		if from, routed := m.Source(h.Addrs[0]); routed {
			sources = append(sources, m.alternativesTo(from)...)
		}
	}
	return listed, sources
}

// alternativesTo returns the addresses that could be used in place of a route's source address. The kernel prefers a temporary
// address as the source, and cannot distinguish a floating address from the host's own.
func (m Machine) alternativesTo(source netip.Addr) []netip.Addr {
	l, _ := m.local(source)
	var sameLink, sameSubnet []netip.Addr
	for _, other := range m.neighbours(l) {
		if ip := other.Prefix.Addr(); m.kindOf(ip) == stable {
			sameLink = append(sameLink, ip)
			if other.Prefix.Contains(source) {
				sameSubnet = append(sameSubnet, ip)
			}
		}
	}

	switch k := m.kindOf(source); {
	case k == stable && l.Flags&Leased == 0:
		return append(sameSubnet, source)
	case k != temporary && k != deprecated && k != floating:
		return []netip.Addr{source}
	case len(sameSubnet) > 0:
		return sameSubnet
	}

	return sameLink
}

// allowedBy returns the addresses that a selector allows, and at which etcd can listen.
func (m Machine) allowedBy(selector string) (found []netip.Addr, err error) {
	ip, notIP := netip.ParseAddr(strings.Trim(selector, "[]"))
	subnet, notSubnet := netip.ParsePrefix(selector)
	if selector != "" && notIP != nil && notSubnet != nil && !isInterfaceName(selector) {
		return nil, fmt.Errorf("--address=%.80q is not an address, a subnet such as 10.0.0.0/24, or an interface such as eth1", selector)
	}

	if ip.IsLoopback() { // all of 127.0.0.0/8 is this host
		return []netip.Addr{ip}, nil
	}

	for _, l := range m.Locals {
		a := l.Prefix.Addr()
		inSubnet := subnet.Contains(a) && a.IsLoopback() == subnet.Addr().IsLoopback()
		fits := selector == "" || a == ip.Unmap() || inSubnet || l.Interface == selector
		if fits && m.Has(a) {
			found = append(found, a)
		}
	}

	if len(found) == 0 && selector != "" {
		return nil, fmt.Errorf("%w that matches --address=%s: it has %s", ErrNone, selector, m.Describe(m.Addrs()))
	}

	return found, nil
}

func isAddress(selector string) bool {
	_, err := netip.ParseAddr(strings.Trim(selector, "[]"))
	return err == nil
}

func isInterfaceName(s string) bool {
	return len(s) < 16 && !strings.ContainsAny(s, "/: \t\r\n,") && strings.Trim(s, "0123456789.") != ""
}

// intersect returns the addresses that are in both lists, each once.
func intersect(allowed, preferred []netip.Addr) (found []netip.Addr) {
	for _, ip := range allowed {
		if slices.Contains(preferred, ip) && !slices.Contains(found, ip) {
			found = append(found, ip)
		}
	}
	return found
}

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
