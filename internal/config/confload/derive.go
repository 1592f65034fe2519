package confload

import (
	"cmp"
	"net/netip"
	"os"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/joiner"
)

// identity holds the address, name and certificate directory of this host's member. It is zero if nothing is derived,
// or if the host is not a member.
type identity struct {
	addressChoice
	entry address.Host // how the other members reach it
	name  string
	certs membercerts.Dir // "" unless the certificates come from a secret
}

func (i identity) isKnown() bool { return i.address.IsValid() }

// addName adds the member's name to the options. The default data directory depends on that name.
func (i identity) addName(o settings.Options) settings.Options {
	if i.isKnown() {
		o.Name = i.name
		o.Given.Name = true
	}
	return o
}

// derive is the second stage: it chooses the member's identity. For the purpose Observer, it is no error if no address
// can be chosen, unless --address is given.
func (f facts) derive() (self identity, err error) {
	o := f.Options
	if !o.Fleet.Given() || !f.mayBeMember() {
		return identity{}, nil
	}

	self.addressChoice = f.orPlaceholder(f.chooseAddress())
	if self.err != nil {
		if f.purpose == Observer && o.Fleet.Address == "" {
			return identity{}, nil
		}
		return identity{}, self.err
	}

	self.entry = f.entry(self.address)
	self.name = f.name(self.entry)
	if !o.Fleet.SignsOnly() {
		self.certs = f.certsDir(self.addName(o))
	}

	return self, nil
}

// entry returns this host's entry among the known hosts. A member that is not among them keeps its peer port, for which
// firewalls are open.
func (f facts) entry(own netip.Addr) address.Host {
	if len(f.explicitHosts) > 0 {
		if i := slices.IndexFunc(f.knownHosts, f.explicitHosts[0].SamePlace); i >= 0 {
			return f.knownHosts[i]
		}
		return f.explicitHosts[0]
	}

	if i := address.Entry(f.knownHosts, own, cmp.Or(f.Options.Name, f.etcd.Get("name"))); i >= 0 {
		return f.past.keepAddress(f.knownHosts[i], own)
	}

	if h := f.past.resolved; f.past.isKnownByName() && mayResolveTo(h, own) {
		return h
	}

	self := address.Host{Host: own.String(), Port: address.PeerPort}
	if f.past.isReachable() || f.past.entry.Host == self.Host {
		self.Port = f.past.entry.Port
		return self
	}

	if h, found := f.entryInSRV(own); found {
		return h
	}

	if len(f.knownHosts) > 0 {
		self.Port = f.knownHosts[0].Port
	}

	return self
}

// keepAddress returns this host's entry from the list, but with the IP address from the member's data if the host still has that
// address. If the list merely uses a DNS name for the same address, the member should not change its peer URL, because
// such a change keeps etcd down for --dead-after.
func (h addressHistory) keepAddress(listed address.Host, own netip.Addr) address.Host {
	samePlace := h.entry.Host == own.String() && h.entry.Port == listed.Port
	if !samePlace || listed.Host == h.entry.Host {
		return listed
	}
	kept := h.entry
	kept.Name = listed.MemberName()
	return kept
}

// mayResolveTo reports whether a DNS name could refer to this host. That includes a name that does not resolve, because DNS
// may be down.
func mayResolveTo(h address.Host, own netip.Addr) bool {
	return h.OwnName || len(h.Addrs) == 0 || slices.Contains(h.Addrs, own)
}

// name returns the name of the member with this entry.
func (f facts) name(entry address.Host) string {
	derived := cmp.Or(entry.Name, f.etcd.ExplicitValue("name"), f.nameToKeep(entry), entry.MemberName())
	switch {
	case f.Options.Given.Name:
		return f.Options.Name
	case f.explicitPeerURLs() != "": // nothing about the member is derived from its address
		return cmp.Or(entry.Name, currentHostname(f.etcd.Get("name")), derived)
	case f.ranUnderHostname(entry):
		return cmp.Or(entry.Name, f.past.name)
	}
	return derived
}

// nameToKeep returns the name in the data of the member at this entry, unless a list has the entry. The member may have
// got that name from a list that a token has replaced.
func (f facts) nameToKeep(entry address.Host) string {
	if !f.past.entry.SamePlace(entry) || slices.ContainsFunc(f.knownHosts, entry.SamePlace) {
		return ""
	}
	return f.past.name
}

// ranUnderHostname reports whether the member at this entry got its name from ETCD_NAME=%H, before its peer URL was left to
// elastic-etcd. Data with another address is ignored, because it may come from a package or a cloned machine.
func (f facts) ranUnderHostname(entry address.Host) bool {
	host, err := os.Hostname()
	unitUsesHostname := err == nil && currentHostname(f.etcd.Get("name")) == host
	return unitUsesHostname && f.past.name == host && f.past.entry.SamePlace(entry)
}

// currentHostname replaces the name localhost with the current host name. systemd expands
// ETCD_NAME=%H when it loads the unit, which may be before DHCP has named the host.
func currentHostname(name string) string {
	host, err := os.Hostname()
	if err != nil || host == "" || !joiner.Loopback("http://"+name) {
		return name
	}
	return host
}
