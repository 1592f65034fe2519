package joiner

import "slices"

// Versions holds the facts from an observation that determine which etcd version a host can run. A version is zero
// if it is unknown, or if the members have not agreed on it.
type Versions struct {
	HasData  bool
	Recovers bool    // an operator has confirmed a recovery from the data
	Data     Version // the cluster version that is stored in the data
	Format   Version // the storage format of the data: see Disk.StorageVersion
	// OldEntries is V2Data.OldEntries of the data.
	OldEntries bool
	// Cluster is the version of the cluster that the host is a member of, or would join.
	Cluster     Version
	Downgrading bool // according to that cluster, or else to the data
	// Servers are the versions of the other members, if the cluster has no version yet.
	Servers []Version
	// JoinsGroup reports that this is a new host of a group, and that Cluster is known. NoUpgrade then
	// says why it must not join with the next minor version, or is "".
	JoinsGroup bool
	NoUpgrade  string
}

// Versions extracts the version facts from the observation. It accepts the same answers as Decide.
func (o Observation) Versions(p Policy) Versions {
	v := Versions{HasData: o.Disk.State != DiskFresh, Recovers: o.Disk.Recovery != nil, Format: o.Disk.StorageVersion, OldEntries: o.Disk.V2.OldEntries}
	if (Cluster{Version: o.Disk.ClusterVersion}).hasAgreedVersion() {
		v.Data, v.Downgrading = o.Disk.ClusterVersion, o.Disk.Downgrading
	}
	c := o.clusterToRunIn()
	if c.hasAgreedVersion() {
		v.Cluster, v.Downgrading = c.Version, c.Downgrading
	}
	if p.Group && !v.HasData && c.hasAgreedVersion() {
		v.JoinsGroup, v.NoUpgrade = true, joining{p, o, c}.whyNoUpgrade()
	}
	if v.Data.Known() || v.Cluster.Known() {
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
		believed := !v.HasData || o.Disk.listsAt(m.ID, m.Health.Reached)
		if m.Version.Known() && !isOwn(m) && believed {
			v.Servers = append(v.Servers, m.Version)
		}
	}
	return v
}

// clusterToRunIn returns the cluster with a quorum in which the etcd of this host would start, or else
// the zero value.
func (o Observation) clusterToRunIn() Cluster {
	if c, _ := o.cluster(o.Disk.ClusterID); o.IsMember() && o.Disk.acceptsVersion(c) {
		return c
	}
	if c, several := o.clusterToJoin(); o.Disk.State == DiskFresh && c != nil && !several {
		return *c
	}
	return Cluster{}
}

// Lack describes an etcd version that a host needs but has not installed.
type Lack struct {
	Text string `json:"text"`
	Hint string `json:"hint"`
}
