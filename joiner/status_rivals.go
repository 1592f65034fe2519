package joiner

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Rivals returns the answers of hosts that should be in this host's cluster, but have a quorum of their own. Both sides
// then accept writes. That is so after a snapshot was restored on each host alone, or when the hosts that a recovery has
// left behind return. It returns one answer for each host, and none unless this host's member has a quorum.
func (o Observation) Rivals(s Status) (rivals []View) {
	if !s.Quorum || s.Data != OwnMember {
		return nil
	}

	views := filter.Keep(o.Views, func(v View) bool { return v.Claims })
	for _, c := range o.Clusters {
		if c.ID != s.Cluster.ID {
			views = append(views, View{From: c.From, ClusterID: c.ID, Members: c.Members})
		}
	}

	for _, v := range views {
		isKnown := slices.ContainsFunc(rivals, func(r View) bool { return hostOf(r.From) == hostOf(v.From) })
		if !isKnown && v.isRivalOf(s) {
			rivals = append(rivals, v)
		}
	}
	return rivals
}

// isRivalOf needs more than an address in an old initial-cluster, which may lead to an unrelated cluster by now.
func (v View) isRivalOf(s Status) bool {
	// Members that were restored with etcd's defaults all have the same ID.
	own := s.Own()
	isOwn := func(m Member) bool {
		return m.ID == own.ID && m.Name == own.Name && sameURLs(m.ClientURLs, own.ClientURLs)
	}
	if slices.ContainsFunc(v.Members, isOwn) || Loopback(v.From) {
		return false
	}

	isNamedAsOwn := slices.ContainsFunc(v.Members, func(m Member) bool {
		return slices.ContainsFunc(s.Cluster.Members, func(ours Member) bool { return m.Name == ours.Name && sameURLs(m.PeerURLs, ours.PeerURLs) })
	})
	areBothAlone := len(v.Members) == 1 && len(s.Cluster.Members) == 1
	return v.ClusterID == s.Cluster.ID || (len(v.Members) > 0 && (isNamedAsOwn || areBothAlone))
}
