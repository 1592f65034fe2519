package address

import (
	"net/netip"
	"slices"
	"strings"
)

// Localize removes from resolved names the addresses that only this host gets for them, and sets OwnName. For example,
// Debian's /etc/hosts resolves the host name to a loopback address, and systemd-resolved resolves it to all of the
// host's addresses.
func (m Machine) Localize(hosts []Host) []Host {
	all := slices.Clone(hosts)
	for i, h := range hosts {
		if h.isAddress() || len(h.Addrs) == 0 {
			continue
		}
		shared := slices.DeleteFunc(slices.Clone(h.Addrs), m.onlyHere)
		if len(shared) > 0 {
			all[i].Addrs = m.withoutDoubtful(shared)
			namesOneHost := len(hosts) > 1 || m.isNamed(h.Host)
			all[i].OwnName = m.hasSeveral(all[i].Addrs) && namesOneHost
			continue
		}
		if !m.isNamed(h.Host) && m.isListed(hosts, h.Port) { // as in the /etc/hosts of a cloned machine
			all[i].Addrs = nil
			continue
		}
		elsewhere := func(other Host) bool { return len(other.Addrs) == 0 || !slices.ContainsFunc(other.Addrs, m.onlyHere) }
		all[i].OwnName = m.isNamed(h.Host) || slices.ContainsFunc(hosts, elsewhere)
	}
	return all
}

// isListed reports whether an entry with this port is certainly this host's, in a list that has other
// machines too. Then no other entry is, whatever it resolves to.
func (m Machine) isListed(hosts []Host, port int) (listed bool) {
	spansMachines := false
	for _, h := range hosts {
		shared := slices.DeleteFunc(slices.Clone(h.Addrs), m.onlyHere)
		isOwn := m.isNamed(h.Host) || len(among(shared, m.Addrs())) > 0
		isOwnEntry := isOwn && h.Port == port
		listed = listed || isOwnEntry
		spansMachines = spansMachines || len(shared) > 0
	}
	return listed && spansMachines
}

// onlyHere reports whether an address would lead another host to itself.
func (m Machine) onlyHere(ip netip.Addr) bool {
	k := m.kindOf(ip)
	return k == loopback || k == linkLocal || k == bridge
}

// withoutDoubtful returns only the stable addresses, if all addresses belong to this host and at least one is stable.
func (m Machine) withoutDoubtful(addrs []netip.Addr) []netip.Addr {
	if last := m.onlyLasting(addrs); len(last) > 0 && len(among(addrs, m.Addrs())) == len(addrs) {
		return last
	}
	return addrs
}

// hasSeveral reports whether the addresses that Expand would count are several, and all this host's.
func (m Machine) hasSeveral(addrs []netip.Addr) bool {
	counted := ofFirstFamily(addrs)
	return len(counted) > 1 && len(among(counted, m.Addrs())) == len(counted)
}

// isNamed reports whether a DNS name is the host's, with or without a domain.
func (m Machine) isNamed(name string) bool {
	short, _, _ := strings.Cut(name, ".")
	own, _, _ := strings.Cut(m.Name, ".")
	return short != "localhost" && strings.EqualFold(short, own)
}

// Ambiguous returns an entry of a localized list that the other hosts may read as several hosts or as
// one: they may get the same addresses for it from DNS, or only one of them.
func (m Machine) Ambiguous(hosts []Host) (Host, bool) {
	for _, h := range hosts {
		if shared := slices.DeleteFunc(slices.Clone(h.Addrs), m.onlyHere); h.OwnName && h.Name == "" && m.hasSeveral(shared) {
			return h, true
		}
	}
	return Host{}, false
}

// MayGrow reports whether a localized list has a DNS name that may stand for a group of hosts, and so
// gain addresses. A name with one address may be a group whose other hosts have not booted yet. That
// is ruled out by NAME= before it, or if the list has this host's own name: then it lists host names.
func (m Machine) MayGrow(hosts []Host) bool {
	bare := slices.DeleteFunc(slices.Clone(hosts), func(h Host) bool { return h.isAddress() || h.Name != "" || h.Host == "localhost" })
	hasSeveral := slices.ContainsFunc(bare, Host.hasSeveralHosts)
	listsHostNames := slices.ContainsFunc(bare, func(h Host) bool { return m.isNamed(h.Host) })
	mayBeGroup := len(bare) > 0 && !listsHostNames
	return hasSeveral || mayBeGroup
}

// Entry returns the index of the entry that stands for the host with this address, or -1. Of several
// members on one host, the name picks one.
func Entry(hosts []Host, own netip.Addr, name string) int {
	here := func(h Host) bool { return slices.Contains(h.Addrs, own) || h.OwnName }
	mayBeHere := func(h Host) bool { return here(h) || len(h.Addrs) == 0 }
	if i := slices.IndexFunc(hosts, func(h Host) bool { return h.MemberName() == name && mayBeHere(h) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(hosts, here)
}
