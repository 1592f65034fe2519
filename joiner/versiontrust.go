package joiner

import "slices"

// This file decides whose report of a version can keep a host with data from starting. The host's etcd may crash an
// older member, but an unrelated server at the address of a dead member can claim any version. The claim must
// therefore be consistent with what this host knows independently, from its data and from the leader's log.

// checkVersionSkew returns a refusal if the version of this host's etcd must not run in this cluster.
func (o Observation) checkVersionSkew(p Policy, c Cluster) *Plan {
	if o.Disk.acceptsVersion(c) {
		return (joining{p, o, c}).checkVersionForResume()
	}
	return o.checkVersionAgainst(c.ID, c.Members, false)
}

// acceptsVersion reports whether the answers are trustworthy enough to accept the version of a cluster.
func (d Disk) acceptsVersion(c Cluster) bool {
	isPlausible := d.Trusts(c) && !d.refutes(c.Version)
	return d.hasStrongEvidence(c) || isPlausible
}

// checkVersionAgainstViews is like checkVersionAgainst, but for clusters without a quorum.
func (o Observation) checkVersionAgainstViews() *Plan {
	for _, v := range o.Views {
		if plan := o.checkVersionAgainst(v.ClusterID, v.Members, v.Verified); plan != nil {
			return plan
		}
	}
	return nil
}

// checkVersionAgainst checks the members that answer at addresses listed in this host's data. A single credible member
// is enough to refuse, because this host's etcd would crash it.
func (o Observation) checkVersionAgainst(cluster ID, members []Member, verified bool) *Plan {
	met := slices.DeleteFunc(slices.Clone(members), func(m Member) bool {
		return cluster != o.Disk.ClusterID || !o.Disk.listsAt(m.ID, m.Health.Reached)
	})
	met = o.Disk.credibleMembers(met, verified)
	if plan := o.refuseCrashingMembers(cluster, met); plan != nil {
		return plan
	}
	return o.refuseMembersReturnAmong(cluster, met)
}

// participatingMembers returns the members, except those that are known not to be caught up with the leader. An
// unrelated server cannot be caught up.
func (c Cluster) participatingMembers() []Member {
	return slices.DeleteFunc(slices.Clone(c.Members), func(m Member) bool { return c.ProgressUnknown == "" && !m.Health.Following })
}

// credibleMembers drops the members that claim a version which this host's data refutes. The cluster may have been
// downgraded since the data was written, so those members are kept if TLS verifies their answers, or if they are on at
// least two hosts.
func (d Disk) credibleMembers(members []Member, verified bool) []Member {
	refuted := func(m Member) bool { return d.refutes(m.Version) }
	hosts := map[string]bool{}
	for _, m := range members {
		if refuted(m) {
			hosts[hostOf(m.Health.Reached)] = true
		}
	}
	if verified || len(hosts) >= witnessesToChangeData {
		return members
	}
	return slices.DeleteFunc(members, refuted)
}

// refutes reports whether v is older than the cluster version in the data. No member can have had such a version when
// the data was written, because an etcd that is older than its cluster does not start.
func (d Disk) refutes(v Version) bool { return v.Known() && !v.atLeast(d.ClusterVersion) }
