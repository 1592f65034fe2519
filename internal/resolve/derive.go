package resolve

import (
	"cmp"
	"errors"
	"net/netip"
	"os"
	"slices"

	"github.com/sttts/elastic-etcd/internal/address"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/hostcerts"
	"github.com/sttts/elastic-etcd/internal/settings"
	"github.com/sttts/elastic-etcd/joiner"
)

// identity is who this host is. It is zero if nothing is derived, and on a host that is no member.
type identity struct {
	address netip.Addr   // where etcd listens
	entry   address.Host // how the others reach it
	name    string
	certs   hostcerts.Dir // "" without a secret
}

func (i identity) known() bool { return i.address.IsValid() }

// named returns the options with the member's name, from which the default data dir follows.
func (i identity) named(o settings.Options) settings.Options {
	if i.known() {
		o.Name, o.Given.Name = i.name, true
	}
	return o
}

// derive is the second stage. An observer needs no identity, unless --address asks for one.
func (f facts) derive() (self identity, err error) {
	o := f.Options
	if !o.Fleet.Given() || !f.mayBeMember() {
		return identity{}, nil
	}
	if self.address, err = f.ownAddress(); err != nil {
		if f.purpose == Observer && o.Fleet.Address == "" {
			return identity{}, nil
		}
		return identity{}, err
	}
	self.entry = f.entry(self.address)
	self.name = f.name(self.entry)
	self.certs = f.certsDir(self.named(o))
	return self, nil
}

// ownAddress returns the address at which etcd listens.
func (f facts) ownAddress() (ip netip.Addr, err error) {
	m, selector := f.machine, f.Options.Fleet.Address
	m.Before, _ = netip.ParseAddr(f.certsDir(f.Options).Address())
	if len(f.explicit) > 0 && len(f.explicit[0].Addrs) > 0 && selector == "" {
		if ip := f.explicit[0].Addrs[0]; ip.IsLoopback() || slices.Contains(m.Addrs(), ip) {
			selector = ip.String()
		}
	}
	if err = f.machineErr; err == nil {
		ip, err = m.Own(selector, slices.Concat(f.explicit, f.known, f.services))
	}
	switch {
	case err == nil:
		return ip, nil
	case errors.Is(err, address.ErrNone):
		return ip, exit.NotNow(err).About("address")
	}
	return ip, exit.Usagef("%w", err).About("address")
}

// entry returns this host's entry among the known hosts, or a new one.
func (f facts) entry(own netip.Addr) address.Host {
	if len(f.explicit) > 0 {
		if i := slices.IndexFunc(f.known, f.explicit[0].SamePlace); i >= 0 {
			return f.known[i]
		}
		return f.explicit[0]
	}
	if i := address.Entry(f.known, own, cmp.Or(f.Options.Name, f.etcd.Get("name"))); i >= 0 {
		return f.known[i]
	}
	self := address.Host{Host: own.String(), Port: address.PeerPort}
	if len(f.known) > 0 {
		self.Port = f.known[0].Port
	}
	return self
}

// name returns the name of the member with this entry.
func (f facts) name(entry address.Host) string {
	derived := cmp.Or(entry.Name, f.etcd.Explicit("name"), entry.MemberName())
	switch {
	case f.Options.Given.Name:
		return f.Options.Name
	case f.explicitPeerURLs() != "": // nothing about the member follows from its address
		return cmp.Or(entry.Name, currentHostname(f.etcd.Get("name")), derived)
	}
	return derived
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
