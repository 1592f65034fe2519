package joiner

import "slices"

// Hosts get new addresses as they are replaced, and --hosts stays as it was. The members do not need
// it, as their data knows the others. So nothing fails until a new host finds none of them.

// hostsHint returns the answer of --hosts, unless that founds or is not given.
func (o Observation) hostsHint() (Hint, bool) {
	i := slices.IndexFunc(o.Hints, func(h Hint) bool { return h.Source == SourceHosts })
	if i < 0 {
		return Hint{}, false
	}
	return o.Hints[i], true
}

// orStaleHosts extends the hint of a host without data that finds no member.
func (o Observation) orStaleHosts(hint string) string {
	_, isHint := o.hostsHint()
	if hasHosts := isHint || o.Discovery.Source == SourceHosts; !hasHosts || o.Disk.State == DiskData {
		return hint
	}
	return hint + "; if the hosts in --hosts have been replaced, that list is out of date: elastic-etcd status on a member prints the line for a new host"
}
