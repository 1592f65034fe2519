package address

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
)

// Local is an address of this host.
type Local struct {
	Interface string
	Prefix    netip.Prefix // the address with the length of its subnet
	Flags     Flags
}

// Flags are the properties that the kernel reports for an address.
type Flags uint8

// The flags of an address.
const (
	Temporary  Flags = 1 << iota // of the IPv6 privacy extensions: it is dropped after some days
	Deprecated                   // its preferred lifetime is over
	Tentative                    // it may be a duplicate, so nothing can listen at it yet
	Alias                        // it was added to a subnet that had an address, or with a label
	Leased                       // it has a lifetime, as from DHCP or a router
	Tunnel                       // its interface is point-to-point, as that of a VPN
)

// Machine holds the network facts from which this host's address is chosen.
type Machine struct {
	Name   string // the host name
	Locals []Local
	// Source returns the address from which this host reaches another, if it has a route.
	Source func(to netip.Addr) (netip.Addr, bool)
}

// ThisMachine reads the addresses of the interfaces. It leaves out link-local IPv6 addresses, which need a zone.
func ThisMachine() (Machine, error) {
	m := Machine{Source: routeSource}
	m.Name, _ = os.Hostname() // without it, only the resolver says which name is this host's
	locals, err := readLocals()
	if err != nil {
		return m, fmt.Errorf("list the addresses of this host: %w", err)
	}
	m.Locals = slices.DeleteFunc(locals, func(l Local) bool { return needsZone(l.Prefix.Addr()) })
	return m, nil
}

func needsZone(ip netip.Addr) bool { return ip.Is6() && ip.IsLinkLocalUnicast() }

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

func (m Machine) local(ip netip.Addr) (Local, bool) {
	i := slices.IndexFunc(m.Locals, func(l Local) bool { return l.Prefix.Addr() == ip })
	if i < 0 {
		return Local{}, false
	}
	return m.Locals[i], true
}

// Has reports whether etcd can listen at an address of an interface.
func (m Machine) Has(ip netip.Addr) bool {
	l, found := m.local(ip)
	return found && l.Flags&Tentative == 0
}

// guestBridge matches the interfaces that container engines and hypervisors make for their guests.
// They have the same address on many hosts, and are up before the network is.
var guestBridge = lazyregexp.New(`^(docker|podman|nerdctl|cni|flannel|cilium|kube-|weave|virbr|lxcbr|lxdbr|incusbr|vboxnet|vmnet|br-[0-9a-f]{12}$)`)

// kind classifies an address by the reason why other hosts might not be able to reach this host there permanently.
type kind string

const (
	stable     kind = ""
	loopback   kind = "loopback"
	linkLocal  kind = "link-local"
	temporary  kind = "temporary"
	deprecated kind = "deprecated"
	tentative  kind = "tentative"
	floating   kind = "perhaps floating"
	bridge     kind = "for containers"
	tunnel     kind = "a tunnel"
)

func (m Machine) kindOf(ip netip.Addr) kind {
	l, _ := m.local(ip)
	switch {
	case ip.IsLoopback():
		return loopback
	case ip.IsLinkLocalUnicast():
		return linkLocal
	case l.Flags&Tentative != 0:
		return tentative
	case l.Flags&Temporary != 0:
		return temporary
	case l.Flags&Deprecated != 0:
		return deprecated
	case guestBridge().MatchString(l.Interface):
		return bridge
	case m.isFloating(l):
		return floating
	case l.Flags&Tunnel != 0:
		return tunnel
	}

	return stable
}

// isFloating reports whether an address looks like one that keepalived or Pacemaker moves between hosts:
// it is not from DHCP, and was added to an interface that already has an address with a subnet.
func (m Machine) isFloating(l Local) bool {
	if l.Flags&Leased != 0 {
		return false
	}
	besideSubnet := slices.ContainsFunc(m.neighbours(l), func(other Local) bool { return !other.Prefix.IsSingleIP() })
	addedSingleIP := l.Prefix.IsSingleIP() && besideSubnet
	return l.Flags&Alias != 0 || addedSingleIP
}

// neighbours returns the other addresses of the same interface and family.
func (m Machine) neighbours(l Local) []Local {
	ip := l.Prefix.Addr()
	return filter.Drop(m.Locals, func(other Local) bool {
		a := other.Prefix.Addr()
		return other.Interface != l.Interface || a == ip || a.Is4() != ip.Is4() || a.IsLoopback()
	})
}

func (m Machine) onlyStable(addrs []netip.Addr) []netip.Addr {
	return filter.Keep(addrs, func(ip netip.Addr) bool { return m.kindOf(ip) == stable })
}

// Describe lists addresses of this host, each with its interface and with the reason why it may be unsuitable.
func (m Machine) Describe(addrs []netip.Addr) string {
	var texts []string
	for _, l := range m.Locals {
		ip := l.Prefix.Addr()
		where := l.Interface
		if !slices.Contains(addrs, ip) {
			continue
		}
		if k := m.kindOf(ip); k != stable && k != loopback {
			where += ", " + string(k)
		}
		texts = append(texts, fmt.Sprintf("%s (%s)", ip, where))
	}

	return strings.Join(texts, ", ")
}
