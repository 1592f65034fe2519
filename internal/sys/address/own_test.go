package address

import (
	"errors"
	"net/netip"
	"strings"
	"testing"
)

var flagNames = map[string]Flags{"temporary": Temporary, "deprecated": Deprecated, "tentative": Tentative, "alias": Alias, "leased": Leased, "tunnel": Tunnel}

// machine returns the host "me" with loopback and these addresses, each as "INTERFACE PREFIX FLAG...". Like the kernel,
// it uses its first address in a subnet as the source address for that subnet. The address with the flag "default" is
// the source for all other destinations.
func machine(locals ...string) Machine {
	m := Machine{Name: "me"}
	var byDefault netip.Addr
	for _, line := range append([]string{"lo 127.0.0.1/8"}, locals...) {
		words := strings.Fields(line)
		l := Local{Interface: words[0], Prefix: netip.MustParsePrefix(words[1])}
		for _, flag := range words[2:] {
			if l.Flags |= flagNames[flag]; flag == "default" {
				byDefault = l.Prefix.Addr()
			}
		}
		m.Locals = append(m.Locals, l)
	}

	m.Source = func(to netip.Addr) (netip.Addr, bool) {
		for _, l := range m.Locals {
			if l.Prefix.Contains(to) && l.Flags&Tentative == 0 {
				return l.Prefix.Addr(), true
			}
		}
		return byDefault, byDefault.IsValid()
	}

	return m
}

const docker = "docker0 172.17.0.1/16"

func ip(text string) netip.Addr {
	addr, _ := netip.ParseAddr(text)
	return addr
}

func TestOwn(t *testing.T) {
	two := machine(docker, "eth0 192.168.1.4/24 default", "eth1 10.0.0.4/24", "eth1 10.0.0.99/24 alias", "eth0 fd00::4/64")
	for _, c := range []struct {
		what                    string
		m                       Machine
		selector, hosts, before string
		want                    string // an address, or a part of the error, after "later: " if it is ErrNone
	}{
		{"listed", two, "", "10.0.0.1,192.168.1.4", "", "192.168.1.4"},
		{"listed, beside a listed address that floats", two, "", "10.0.0.99,10.0.0.4", "", "10.0.0.4"},
		{"by the route", two, "", "10.0.0.1,10.0.0.2", "", "10.0.0.4"},
		{"its own name is loopback", two, "", "me,b.example", "", "10.0.0.4"},
		{"an interface beats the route", two, "eth0", "10.0.0.1", "", "192.168.1.4"},
		{"a subnet with a floating address", two, "10.0.0.0/24", "", "", "10.0.0.4"},
		{"an address", two, "fd00::4", "", "", "fd00::4"},
		{"a bridge that is asked for", two, "docker0", "", "", "172.17.0.1"},
		{"members in containers", two, "", "172.17.0.2,172.17.0.3", "", "172.17.0.1"},
		{"loopback, for trials", two, "127.0.0.4", "127.0.0.1,127.0.0.2", "", "127.0.0.4"},
		{"two routes", two, "", "10.0.0.1,172.16.0.1", "", "could be 192.168.1.4 (eth0), 10.0.0.4 (eth1):"},
		{"two routes, and a past", two, "", "10.0.0.1,172.16.0.1", "10.0.0.4", "10.0.0.4"},
		{"a past that is over", two, "", "10.0.0.1", "10.0.0.7", "10.0.0.4"},
		{"no hosts", two, "", "", "", "ambiguous"},
		{"a typing error", two, "10.0.0.400", "", "", "is not an address"},
		{"another host's address", two, "10.0.0.5", "", "", "later: 172.17.0.1 (docker0, for containers)"},
		{"before DNS", two, "", "unknown,unknown2", "", "later: ambiguous"},
		{"before DHCP", machine(), "", "", "", "later: other than loopback"},
		{"before DHCP, with a subnet", machine(), "0.0.0.0/0", "", "", "later: that matches"},
		{"only bridges and a VPN", machine(docker, "br-0123456789ab 172.18.0.1/16", "wg0 10.8.0.4/32 tunnel"), "", "unknown,unknown2", "172.17.0.1", "later: that is stable"},
		{"only an interface that does not lead to the others", machine("eth1 192.168.1.4/24"), "", "10.0.0.1", "", "later: route to 10.0.0.1"},
		{"the only address that is stable", machine(docker, "br0 10.0.0.4/24", "br0 10.0.0.99/32", "eth1 169.254.3.3/16"), "", "", "", "10.0.0.4"},
		{"the members are behind a VPN", machine("eth0 192.168.1.4/24 default", "wg0 10.0.0.4/24 tunnel"), "", "10.0.0.1", "", "10.0.0.4"},
		{"a temporary source", machine("eth0 fd00::abc/64 temporary leased", "eth0 fd00::4/64"), "", "fd00::1", "", "fd00::4"},
		{"a deprecated source", machine("eth0 fd00::4/64 deprecated leased", "eth0 fd01::4/64 leased"), "", "fd00::1", "", "fd01::4"},
		{"only a temporary address", machine("eth0 fd00::abc/64 temporary leased"), "eth0", "fd00::1", "", "later: that is stable"},
		{"a tentative address", machine("eth0 fd00::4/64 tentative"), "fd00::4", "", "", "later: tentative"},
		{"a floating source", machine("eth0 fd00::99/128 default", "eth0 fd00::4/64"), "", "fd01::1", "", "fd00::4"},
		{"a source that may float", machine("eth0 10.0.0.99/24", "eth0 10.0.0.4/24 alias leased"), "", "10.0.0.1", "", "could be 10.0.0.99 (eth0), 10.0.0.4 (eth0):"},
		{"two leases", machine("eth0 fd00::4/64 leased", "eth0 fd00::5/128 leased"), "", "fd00::1", "", "fd00::4"},
	} {
		got, err := c.m.ChooseAddress(c.selector, listed(t, c.m, c.hosts), ip(c.before))
		says, later := strings.CutPrefix(c.want, "later: ")
		rightError := err != nil && strings.Contains(err.Error(), says) && errors.Is(err, ErrNone) == later
		if got != ip(c.want) || (!got.IsValid() && !rightError) {
			t.Errorf("%s: %s, %v", c.what, got, err)
		}
	}
}

func TestKeep(t *testing.T) {
	m := machine(docker, "eth0 10.0.0.4/24", "eth0 10.0.0.99/24 alias", "eth1 192.168.1.4/24", "eth0 fd00::4/64 tentative")
	for _, c := range []struct {
		what, selector, inData, left, want string
		missing                            bool
	}{
		{"no data", "", "", "", "", false},
		{"it is there", "", "192.168.1.4", "", "192.168.1.4", false},
		{"it has come after a floating address", "", "10.0.0.99", "", "10.0.0.99", false},
		{"it is gone", "", "10.0.0.7", "", "", true},
		{"it is tentative", "", "fd00::4", "", "", true},
		{"it is gone from its interface", "eth0", "10.0.0.7", "", "", true},
		{"another interface is set", "eth0", "192.168.1.4", "", "", false},
		{"another subnet is set", "192.168.1.0/24", "10.0.0.7", "", "", false},
		{"an address is set", "10.0.0.4", "10.0.0.7", "192.168.1.4", "", false},
		{"a package's loopback", "", "127.0.0.1", "", "", false},
		{"a bridge", "", "172.17.0.1", "", "", false},
		{"the one that it left is back", "", "192.168.1.4", "10.0.0.4", "10.0.0.4", false},
		{"the one that it left floats now", "", "192.168.1.4", "10.0.0.99", "192.168.1.4", false},
	} {
		if got, missing := m.AddressToKeep(c.selector, PastAddresses{ip(c.inData), ip(c.left)}); got != ip(c.want) || missing != c.missing {
			t.Errorf("%s: %s, missing: %t", c.what, got, missing)
		}
	}
}

// TestOwnName: however a host's resolver resolves the host's own name, the host either arrives at the same list as the
// others, or detects that its entry is ambiguous.
func TestOwnName(t *testing.T) {
	m := machine(docker, "eth0 10.0.0.1/24", "eth0 10.0.0.99/24 alias", "eth1 192.168.1.1/24")
	for resolved, ambiguous := range map[string]bool{
		"127.0.1.1": false, "::1": false, "127.0.1.1 10.0.0.1": false, "172.17.0.1": false, "10.0.0.1 172.17.0.1 10.0.0.99 fe80::1": false,
		"10.0.0.1 172.17.0.1 192.168.1.1": true,
	} {
		hosts := lookUp(t, m, dns{"db1": resolved, "db2": "10.0.0.2"}, "db1,db2")
		own, err := m.ChooseAddress("", hosts, netip.Addr{})
		_, doubts := m.AmbiguousEntry(hosts)
		if len(hosts) != 2 || own != ip("10.0.0.1") || Entry(hosts, own, "") != 0 || doubts != ambiguous {
			t.Errorf("%s: %v, at %s (%v), ambiguous: %t", resolved, hosts, own, err, doubts)
		}
		if _, doubts := m.AmbiguousEntry(lookUp(t, m, dns{"db1": resolved}, "db1=db1,db2=db2")); doubts {
			t.Errorf("%s: the suggested fix is ambiguous too", resolved)
		}
	}

	if hosts := listed(t, m, "me"); len(hosts) != 1 || hosts[0].Host != "me" || !hosts[0].OwnName {
		t.Errorf("its own name as the whole list: %v", hosts)
	}
}

func TestThisMachine(t *testing.T) {
	m, err := ThisMachine()
	if l, _ := m.local(ip("127.0.0.1")); err != nil || l.Prefix.Bits() != 8 || l.Flags != 0 {
		t.Errorf("%+v, %v", m.Locals, err)
	}
}
