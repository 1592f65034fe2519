package simulator

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Join starts the etcd of a host. With data it resumes. Without data it joins if its
// initial cluster passes etcd's checks (etcdserver/bootstrap.go,
// bootstrapExistingClusterNoWAL).
func (c *Cluster) Join(h *Host, config joiner.EtcdConfig) error {
	if h.Disk.State == joiner.DiskData {
		return c.resume(h)
	}

	m := c.At(h.Policy.PeerURLs)
	switch {
	case !c.otherMemberAnswers(h):
		return ErrUnreachable
	case m == nil || !c.equalsMemberList(config.InitialCluster):
		return ErrWrongList
	case m.Log != NoLog:
		return ErrLostLog
	case c.Version.joinHangs() && c.hasHangingMember():
		return ErrHangs
	}

	m.Name = config.Name
	c.Start(m.ID)
	h.Disk = joiner.Disk{State: joiner.DiskData, MemberID: m.ID, ClusterID: c.ID}
	return nil
}

func (c *Cluster) resume(h *Host) error {
	m := c.Member(h.Disk.MemberID)
	if h.Disk.ClusterID != c.ID || m == nil {
		return ErrRemoved
	}
	c.Start(m.ID)
	return nil
}

// otherMemberAnswers reports whether a member with other URLs answers the new host.
func (c *Cluster) otherMemberAnswers(h *Host) bool {
	for i := range c.Members {
		if m := &c.Members[i]; h.reaches(m) && !sameURLs(m.PeerURLs, h.Policy.PeerURLs) {
			return true
		}
	}
	return false
}

// equalsMemberList reports whether an initial cluster equals the member list. The names may
// differ, but two entries with one name count as one.
func (c *Cluster) equalsMemberList(peers []joiner.Peer) bool {
	names := map[string]bool{}
	for _, p := range peers {
		names[p.Name] = true
		if c.At(p.URLs) == nil {
			return false
		}
	}
	return len(names) == len(c.Members) && len(peers) == len(c.Members)
}

func (c *Cluster) hasHangingMember() bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return m.State == Frozen || m.State == CutOff })
}

// Token is the discovery token with which InitialMembers bootstraps a cluster.
const Token = "http://disco/0123456789abcdef0123456789abcdef"

// InitialMembers turns c into a cluster that these hosts bootstrapped with a discovery token, as its initial members. The
// cluster and those initial members that it still has get the IDs that etcd would compute. All other members count as
// having joined later.
func (c *Cluster) InitialMembers(hosts ...int) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindV2, Token: Token, Size: len(hosts)}
	var ids []joiner.ID
	for _, n := range hosts {
		id := joiner.InitialMemberID([]string{URL(n)}, Token)
		c.rename(c.At([]string{URL(n)}), id)
		ids = append(ids, id)
		d.Entries = append(d.Entries, joiner.Registration(Name(n), []string{URL(n)}, Token))
	}
	c.ID = joiner.InitialClusterID(ids)
	c.persistMembers()
	return d
}

func (c *Cluster) rename(m *Member, id joiner.ID) {
	if m == nil {
		return
	}
	if c.Leader == m.ID {
		c.Leader = id
	}
	m.ID = id
}
