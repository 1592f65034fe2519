package joiner

import "slices"

// Whose word on a version keeps a host with data down. Its etcd may crash an older member, but a
// stranger at the address of a dead member can claim any version. So the claim must fit what
// this host knows by itself, from its data and from the leader's log.

// skewed returns a refusal if this host's etcd must not run beside the members.
func (o Observation) skewed(p Policy, c Cluster) *Plan {
	if o.Disk.believesVersion(c) {
		return (joining{p, o, c}).mayResume()
	}
	return o.olderAmong(c.ID, c.Members, false)
}

// believesVersion reports whether the answers suffice for the version of a cluster.
func (d Disk) believesVersion(c Cluster) bool {
	return d.mayMove(c) || (d.Trusts(c) && !d.refutes(c.Version))
}

// seenOlder is olderAmong for clusters without a quorum.
func (o Observation) seenOlder() *Plan {
	for _, v := range o.Views {
		if plan := o.olderAmong(v.ClusterID, v.Members, v.Verified); plan != nil {
			return plan
		}
	}
	return nil
}

// olderAmong checks the members that answer at the addresses known to this host's data.
// A single credible one is enough to refuse: this host's etcd would crash it.
func (o Observation) olderAmong(cluster ID, members []Member, verified bool) *Plan {
	met := slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		return cluster != o.Disk.ClusterID || !o.Disk.finds(m.ID, m.Health.Reached)
	})
	met = o.Disk.credible(met, verified)
	if plan := o.spares(cluster, met); plan != nil {
		return plan
	}
	return o.seenReturns(cluster, met)
}

// takingPart returns the members, but not those that do not follow the leader's log. A stranger
// cannot follow it.
func (c Cluster) takingPart() []Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return c.ProgressUnknown == "" && !m.Health.Following })
}

// credible leaves out the members whose version the data refutes. The cluster may have been
// downgraded since, so they stay if TLS verifies them, or if they are on two hosts.
func (d Disk) credible(members []Member, verified bool) []Member {
	refuted := func(m Member) bool { return d.refutes(m.Version) }
	hosts := map[string]bool{}
	for _, m := range members {
		if refuted(m) {
			hosts[hostOf(m.Health.Reached)] = true
		}
	}
	if verified || len(hosts) >= movesFor {
		return members
	}
	return slices.DeleteFunc(members, refuted)
}

// refutes reports whether no member can have had a version when the data was written: an etcd
// that is older than its cluster does not start.
func (d Disk) refutes(v Version) bool { return v.Known() && !v.atLeast(d.ClusterVersion) }
