package simulator

import (
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// leftover is the data dir of a removed member.
type leftover struct {
	id      joiner.ID
	data    []joiner.Member
	applied bool // it applied its own removal
}

// Data returns what a member's data directory contains: the member list from when its etcd was last connected, and whether
// it has applied its own removal.
func (c *Cluster) Data(id joiner.ID) (members []joiner.Member, removed bool) {
	if m := c.Member(id); m != nil {
		return m.data, false
	}
	for _, l := range c.leftovers {
		if l.id == id {
			return l.data, l.applied
		}
	}
	return nil, false
}

// persistMembers writes the current member list to the data of all healthy members.
func (c *Cluster) persistMembers() {
	list := c.list()
	for i := range c.Members {
		if m := &c.Members[i]; m.State == Healthy {
			m.data = list
		}
	}
}

// list returns the member list as etcd returns it.
func (c *Cluster) list() []joiner.Member {
	list := make([]joiner.Member, len(c.Members))
	for i := range c.Members {
		list[i] = c.Members[i].asListed()
	}
	return list
}

func (m *Member) asListed() joiner.Member {
	seen := joiner.Member{ID: m.ID, PeerURLs: m.PeerURLs, Learner: m.Learner}
	if m.Named {
		seen.Name = m.Name
	}
	if m.Published {
		seen.ClientURLs = m.ClientURLs
	}
	return seen
}

// keepLeftover keeps the data of a member that is being removed.
func (c *Cluster) keepLeftover(m *Member) {
	c.leftovers = append(slices.Clip(c.leftovers), leftover{m.ID, m.data, m.State == Healthy})
}

// wasRemoved reports whether a removed member had this ID.
func (c *Cluster) wasRemoved(id joiner.ID) bool {
	return slices.ContainsFunc(c.leftovers, func(l leftover) bool { return l.id == id })
}

// disk returns the current data dir of a host.
func (c *Cluster) disk(h *Host) joiner.Disk {
	d := h.Disk
	if d.State == joiner.DiskData && d.ClusterID == c.ID {
		d.Members, d.Removed = c.Data(d.MemberID)
	}
	return d
}
