package address

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Local is an address of this host.
type Local struct {
	Interface string
	Prefix    netip.Prefix // the address with the length of its subnet
}

// Machine is what decides the address of this host.
type Machine struct {
	Locals []Local
	// Source returns the address from which this host reaches another, if it has a route.
	Source func(to netip.Addr) (netip.Addr, bool)
	// Before is the address at the last start, if that is known. It settles a doubt, such as the
	// one that a floating address causes.
	Before netip.Addr
}

// ThisMachine reads the addresses of the interfaces. It leaves out those that need a zone.
func ThisMachine() (Machine, error) {
	m := Machine{Source: routeSource}
	interfaces, err := net.Interfaces()
	if err != nil {
		return m, fmt.Errorf("list the addresses of this host: %w", err)
	}
	for _, in := range interfaces {
		addrs, _ := in.Addrs() // an interface may go meanwhile
		for _, a := range addrs {
			if p, err := netip.ParsePrefix(a.String()); err == nil && (p.Addr().Is4() || !p.Addr().IsLinkLocalUnicast()) {
				m.Locals = append(m.Locals, Local{in.Name, p})
			}
		}
	}
	return m, nil
}

// routeSource asks the kernel by connecting a UDP socket, which sends nothing.
func routeSource(to netip.Addr) (netip.Addr, bool) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(to, PeerPort)))
	if err != nil {
		return netip.Addr{}, false
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(), true
}

// Addrs returns all addresses of the host.
func (m Machine) Addrs() (all []netip.Addr) {
	for _, l := range m.Locals {
		all = append(all, l.Prefix.Addr())
	}
	return all
}

// ErrNone is in the error for a host that has no fitting address. It may still get one, as by DHCP.
var ErrNone = errors.New("this host has no address")

// Own returns the address of this host. Of those that selector allows (an address, a subnet or an
// interface; "" for all), it is the one among the hosts, or else the source of its route to them.
func (m Machine) Own(selector string, hosts []Host) (netip.Addr, error) {
	allowed, err := m.selected(selector)
	if err != nil {
		return netip.Addr{}, err
	}
	listed, sources := m.routes(hosts)
	outer := slices.DeleteFunc(slices.Clone(allowed), netip.Addr.IsLoopback)
	ip4 := slices.DeleteFunc(slices.Clone(outer), netip.Addr.Is6)
	if selector != "" && len(outer) == 0 {
		outer = allowed
	}
	for _, preferred := range [][]netip.Addr{listed, sources, {m.Before}, ip4, outer} {
		switch found := among(allowed, preferred); {
		case len(found) == 1:
			return found[0], nil
		case slices.Contains(found, m.Before):
			return m.Before, nil
		case len(found) > 1 && len(hosts) > 0 && len(sources) == 0: // DNS or the route may still come
			return netip.Addr{}, fmt.Errorf("%w that is known to reach the others, so its address is ambiguous: it may be %s: give one of them as --address", ErrNone, m.describe(found))
		case len(found) > 1:
			return netip.Addr{}, fmt.Errorf("the address of this host is ambiguous: it may be %s: give one of them, its subnet or its interface as --address", m.describe(found))
		}
	}
	return netip.Addr{}, fmt.Errorf("%w but loopback", ErrNone)
}

// routes returns the addresses of the hosts, and those from which this one reaches them.
func (m Machine) routes(hosts []Host) (listed, sources []netip.Addr) {
	for _, h := range hosts {
		if len(h.Addrs) == 0 || isOwnName(h, hosts) {
			continue
		}
		listed = append(listed, h.Addrs[0])
		if from, routed := m.Source(h.Addrs[0]); routed {
			sources = append(sources, from)
		}
	}
	return listed, sources
}

// isOwnName reports whether an entry resolves to loopback among others that do not. Debian's
// /etc/hosts does that with the name of the host itself.
func isOwnName(h Host, hosts []Host) bool {
	_, err := netip.ParseAddr(h.Host)
	return err != nil && len(h.Addrs) > 0 && h.Addrs[0].IsLoopback() && slices.ContainsFunc(hosts, func(o Host) bool { return len(o.Addrs) == 0 || !o.Addrs[0].IsLoopback() })
}

// Entry returns the index of the entry that stands for the host with this address, or -1. Of several
// members on one host, the name picks one.
func Entry(hosts []Host, own netip.Addr, name string) int {
	here := func(h Host) bool { return slices.Contains(h.Addrs, own) || isOwnName(h, hosts) }
	if i := slices.IndexFunc(hosts, func(h Host) bool { return h.MemberName() == name && (here(h) || len(h.Addrs) == 0) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(hosts, here)
}

// selected returns the addresses that a selector allows.
func (m Machine) selected(selector string) (found []netip.Addr, err error) {
	if selector == "" {
		return m.Addrs(), nil
	}
	ip, notIP := netip.ParseAddr(strings.Trim(selector, "[]"))
	subnet, notSubnet := netip.ParsePrefix(selector)
	if notIP != nil && notSubnet != nil && !interfaceName(selector) {
		return nil, fmt.Errorf("--address=%.80q is not an address, a subnet such as 10.0.0.0/24, or an interface such as eth1", selector)
	}
	if ip.IsLoopback() { // all of 127.0.0.0/8 is this host
		return []netip.Addr{ip}, nil
	}
	for _, l := range m.Locals {
		if a := l.Prefix.Addr(); a == ip.Unmap() || subnet.Contains(a) && a.IsLoopback() == subnet.Addr().IsLoopback() || l.Interface == selector {
			found = append(found, a)
		}
	}
	if len(found) == 0 {
		return nil, fmt.Errorf("%w that fits --address=%s: it has %s", ErrNone, selector, m.describe(m.Addrs()))
	}
	return found, nil
}

func interfaceName(s string) bool {
	return len(s) < 16 && !strings.ContainsAny(s, "/: \t\r\n,") && strings.Trim(s, "0123456789.") != ""
}

// among returns the addresses that are in both lists, each once.
func among(allowed, preferred []netip.Addr) (found []netip.Addr) {
	for _, ip := range allowed {
		if slices.Contains(preferred, ip) && !slices.Contains(found, ip) {
			found = append(found, ip)
		}
	}
	return found
}

func (m Machine) describe(addrs []netip.Addr) string {
	var texts []string
	for _, l := range m.Locals {
		if slices.Contains(addrs, l.Prefix.Addr()) {
			texts = append(texts, fmt.Sprintf("%s (%s)", l.Prefix.Addr(), l.Interface))
		}
	}
	return strings.Join(texts, ", ")
}
