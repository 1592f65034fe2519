package simulator

import "github.com/sttts/elastic-etcd/joiner"

// Token is the discovery token with which Founders bootstraps a cluster.
const Token = "http://disco/0123456789abcdef0123456789abcdef"

// Founders turns c into a cluster that these hosts bootstrapped with a discovery token, as its initial members. The
// cluster and those initial members that it still has get the IDs that etcd would compute. All other members count as
// having joined later.
func (c *Cluster) Founders(hosts ...int) joiner.Discovery {
	d := joiner.Discovery{Kind: joiner.KindV2, Token: Token, Size: len(hosts)}
	var ids []joiner.ID
	for _, n := range hosts {
		id := joiner.FounderID([]string{URL(n)}, Token)
		c.rename(c.At([]string{URL(n)}), id)
		ids = append(ids, id)
		d.Entries = append(d.Entries, joiner.Registration(Name(n), []string{URL(n)}, Token))
	}
	c.ID = joiner.FoundingID(ids)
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
