package joiner

import (
	"cmp"
	"slices"
)

// Hosts get new addresses as they are replaced, while --hosts stays as it was. The members do not need the list,
// because their data contains the addresses of the others. So nothing fails until a new host finds none of the
// listed hosts.

// hostsHint returns the addresses from --hosts, unless that flag is missing or is used to bootstrap.
func (o Observation) hostsHint() (Hint, bool) {
	i := slices.IndexFunc(o.Hints, func(h Hint) bool { return h.Source == SourceHosts })
	if i < 0 {
		return Hint{}, false
	}
	return o.Hints[i], true
}

// hasHosts reports whether --hosts is set, whether or not it is used to bootstrap.
func (o Observation) hasHosts() bool {
	_, isHint := o.hostsHint()
	return isHint || o.Discovery.Source == SourceHosts
}

// withStaleHostsHint extends the hint of a host without data that finds no member.
func (o Observation) withStaleHostsHint(hint string) string {
	if !o.hasHosts() || o.Disk.State == DiskData {
		return hint
	}
	return hint + "; if the hosts in --hosts have been replaced, that list is out of date: elastic-etcd status on a member prints the setup command for a new host"
}

// StaleHosts describes an outdated --hosts: fewer than a quorum of the members are in the list. The cluster may outlive
// all of those members, and a new host would then not find it.
type StaleHosts struct {
	// Listed counts the entries of --hosts, and Members how many of them are members.
	Listed, Members int
	// Size is the size that is stored in the cluster or, if there is none, Policy.Size. HasSecret is copied from the
	// Policy. A new host needs the same settings.
	Size      int
	HasSecret bool
}

// staleHosts returns nil if --hosts is up to date, or if another source may lead a new host to the cluster.
func (o Observation) staleHosts(p Policy, c Cluster) *StaleHosts {
	hint, isHint := o.hostsHint()
	var listed []string
	switch {
	case o.Discovery.Source == SourceHosts && len(o.Hints) == 0:
		listed = o.Discovery.peerURLs()
	case isHint && len(o.Hints) == 1 && o.Discovery.Kind == "":
		listed = hint.PeerURLs
	default:
		return nil
	}
	members := 0
	for _, url := range listed {
		if slices.ContainsFunc(c.Members, func(m Member) bool { return onHosts(url, m.PeerURLs) }) {
			members++
		}
	}
	answering := c.NamedAt // the list may have a name where the member has an address
	if p.Endpoints {
		answering -= members // these may have answered twice
	}
	members = max(members, answering)
	if members >= quorum(c.voterCount()) {
		return nil
	}
	return &StaleHosts{Listed: len(listed), Members: min(members, len(listed)), Size: cmp.Or(c.Size, p.Size), HasSecret: p.HasSecret}
}
