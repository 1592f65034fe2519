package joiner

import "slices"

// Versions is what an observation says of the etcd that fits a host. A version that is not known, or
// that the members have not agreed on, is zero.
type Versions struct {
	HasData  bool
	Recovers bool    // a recovery from the data is confirmed
	Data     Version // of the cluster, as the data knows it
	Format   Version // see Disk.StorageVersion
	// Cluster is the version of the cluster that the host is a member of, or would join.
	Cluster     Version
	Downgrading bool
	// Servers are the versions of the other members, for a host without data whose cluster has no version.
	Servers []Version
}

// Versions returns them. It believes the answers that Decide would believe.
func (o Observation) Versions(p Policy) Versions {
	v := Versions{HasData: o.Disk.State != DiskFresh, Recovers: o.Disk.Recovery != nil, Format: o.Disk.StorageVersion}
	if (Cluster{Version: o.Disk.ClusterVersion}).decided() {
		v.Data = o.Disk.ClusterVersion
	}
	c, found := o.clusterToRunIn()
	if found && c.decided() {
		v.Cluster, v.Downgrading = c.Version, c.Downgrading
	}
	if v.HasData || v.Cluster.Known() {
		return v
	}
	isOwn := func(m Member) bool { return overlap(m.PeerURLs, p.PeerURLs) }
	members := slices.Clone(c.Members)
	for _, view := range o.Views {
		if slices.ContainsFunc(view.Members, isOwn) {
			members = append(members, view.Members...)
		}
	}
	for _, m := range members {
		if m.Version.Known() && !isOwn(m) {
			v.Servers = append(v.Servers, m.Version)
		}
	}
	return v
}

// clusterToRunIn returns the cluster with a quorum in which the etcd of this host would start.
func (o Observation) clusterToRunIn() (Cluster, bool) {
	if o.Disk.State != DiskFresh {
		c, _ := o.cluster(o.Disk.ClusterID)
		return c, o.IsMember() && o.Disk.believesVersion(c)
	}
	c, several := o.ours()
	if c == nil || several {
		return Cluster{}, false
	}
	return *c, true
}

// Lack is an etcd that a host needs, and does not have.
type Lack struct {
	Text string `json:"text"`
	Hint string `json:"hint"`
}
