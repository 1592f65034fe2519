package address

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/lazyregexp"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
)

// Localize corrects the result of Resolve. It removes the addresses that a name has only on this host, and sets
// OwnName. For example, Debian's /etc/hosts resolves the host name to a loopback address, and systemd-resolved resolves
// it to all of the host's addresses.
func (m Machine) Localize(hosts []Host) []Host {
	all := slices.Clone(hosts)
	for i, h := range hosts {
		if h.isAddress() || len(h.Addrs) == 0 {
			continue
		}
		shared := filter.Drop(h.Addrs, m.isHostLocal)
		if len(shared) > 0 {
			all[i].Addrs = m.preferStable(shared)
			namesOneHost := len(hosts) > 1 || m.isOwnName(h.Host)
			all[i].OwnName = m.hasSeveral(all[i].Addrs) && namesOneHost
			continue
		}
		if !m.isOwnName(h.Host) && m.isListed(hosts, h.Port) { // as in the /etc/hosts of a cloned machine
			all[i].Addrs = nil
			continue
		}
		elsewhere := func(other Host) bool {
			return len(other.Addrs) == 0 || !slices.ContainsFunc(other.Addrs, m.isHostLocal)
		}
		all[i].OwnName = m.isOwnName(h.Host) || slices.ContainsFunc(hosts, elsewhere)
	}

	return all
}

// isListed reports whether the list includes other machines, and has an entry with this port that certainly refers to this
// host. In that case no other entry refers to this host, whatever it resolves to.
func (m Machine) isListed(hosts []Host, port int) (listed bool) {
	spansMachines := false
	for _, h := range hosts {
		shared := filter.Drop(h.Addrs, m.isHostLocal)
		isOwn := m.isOwnName(h.Host) || len(intersect(shared, m.Addrs())) > 0
		isOwnEntry := isOwn && h.Port == port
		listed = listed || isOwnEntry
		spansMachines = spansMachines || len(shared) > 0
	}
	return listed && spansMachines
}

// isHostLocal reports whether another host that connects to this address would reach itself.
func (m Machine) isHostLocal(ip netip.Addr) bool {
	k := m.kindOf(ip)
	return k == loopback || k == linkLocal || k == bridge
}

// preferStable returns only the stable addresses, if all addresses belong to this host and at least one is stable.
func (m Machine) preferStable(addrs []netip.Addr) []netip.Addr {
	if last := m.onlyStable(addrs); len(last) > 0 && len(intersect(addrs, m.Addrs())) == len(addrs) {
		return last
	}
	return addrs
}

// hasSeveral reports whether Expand would take addrs for several hosts, although they all belong to this host.
func (m Machine) hasSeveral(addrs []netip.Addr) bool {
	counted := ofFirstFamily(addrs)
	return len(counted) > 1 && len(intersect(counted, m.Addrs())) == len(counted)
}

// isOwnName reports whether a DNS name is the host's, with or without a domain.
func (m Machine) isOwnName(name string) bool {
	short, _, _ := strings.Cut(name, ".")
	own, _, _ := strings.Cut(m.Name, ".")
	return short != "localhost" && strings.EqualFold(short, own)
}

// AmbiguousEntry returns an entry from the result of Localize that the other hosts may interpret either as several
// hosts or as one, because DNS may give them all of its addresses or only one.
func (m Machine) AmbiguousEntry(hosts []Host) (Host, bool) {
	for _, h := range hosts {
		if shared := filter.Drop(h.Addrs, m.isHostLocal); h.OwnName && h.Name == "" && m.hasSeveral(shared) {
			return h, true
		}
	}
	return Host{}, false
}

// MayGrow reports whether the result of Localize has a DNS name that may stand for a group of hosts, and so gain
// addresses. A name with one address may be a group whose other hosts have not booted yet. That is ruled out if the entry
// starts with NAME=, or if the list contains this host's own name, because it is then a list of host names.
func (m Machine) MayGrow(hosts []Host) bool {
	bare := filter.Drop(hosts, func(h Host) bool { return h.isAddress() || h.Name != "" || h.Host == "localhost" })
	hasSeveral := slices.ContainsFunc(bare, Host.hasSeveralHosts)
	listsHostNames := slices.ContainsFunc(bare, func(h Host) bool { return m.isOwnName(h.Host) })
	mayBeGroup := len(bare) > 0 && !listsHostNames
	return hasSeveral || mayBeGroup
}

// Entry returns the index of the entry for the host with this address, or -1. If the host has several members, name
// selects one of them.
func Entry(hosts []Host, own netip.Addr, name string) int {
	here := func(h Host) bool { return slices.Contains(h.Addrs, own) || h.OwnName }
	mayBeHere := func(h Host) bool { return here(h) || len(h.Addrs) == 0 }
	if i := slices.IndexFunc(hosts, func(h Host) bool { return h.MemberName() == name && mayBeHere(h) }); i >= 0 {
		return i
	}
	return slices.IndexFunc(hosts, here)
}

var dnsLabel = lazyregexp.New(`^[a-zA-Z0-9]([a-zA-Z0-9-]{0,61}[a-zA-Z0-9])?$`)

// IsDNSName reports whether a name is valid in a certificate. Its last label must not be a number, so that a mistyped
// address is not accepted as a name.
func IsDNSName(name string) bool {
	labels := strings.Split(name, ".")
	wellFormed := len(name) <= 253 && !slices.ContainsFunc(labels, func(label string) bool { return !dnsLabel().MatchString(label) })
	return wellFormed && strings.Trim(labels[len(labels)-1], "0123456789") != ""
}

// HostNames returns the short and the fully qualified name of this host, or none while it has no name
// of its own. It does not ask DNS, which may be slow or down when etcd starts.
func (m Machine) HostNames() []string {
	hosts, _ := boundedfile.Read(sysroot.Path("/etc/hosts")) // without these files, the host name is all that is known
	resolver, _ := boundedfile.Read(sysroot.Path("/etc/resolv.conf"))
	return hostNames(m.Name, string(hosts), string(resolver))
}

func hostNames(name, hosts, resolver string) []string {
	name = canonical(name)
	short, _, qualified := strings.Cut(name, ".")
	if short == "localhost" || !IsDNSName(name) {
		return nil
	}
	full := name
	if !qualified {
		full = qualify(short, hosts, resolver)
	}
	return slices.DeleteFunc([]string{short, full}, func(name string) bool { return !IsDNSName(name) })
}

// qualify returns the fully qualified name from /etc/hosts. If there is none, it appends the resolver's first domain.
func qualify(short, hosts, resolver string) (full string) {
	for line := range strings.Lines(hosts) {
		line, _, _ = strings.Cut(line, "#")
		fields := strings.Fields(strings.ToLower(line))
		if len(fields) < 2 || !slices.Contains(fields[1:], short) {
			continue
		}
		if _, err := netip.ParseAddr(fields[0]); err != nil {
			continue
		}
		if n := slices.IndexFunc(fields, func(name string) bool { return strings.HasPrefix(name, short+".") }); n > 0 {
			return canonical(fields[n])
		}
	}

	for line := range strings.Lines(resolver) {
		if fields := strings.Fields(line); len(fields) > 1 && slices.Contains([]string{"search", "domain"}, fields[0]) {
			full = short + "." + canonical(fields[1]) // the last such line wins
		}
	}

	return full
}

func canonical(name string) string { return strings.ToLower(strings.TrimSuffix(name, ".")) }
