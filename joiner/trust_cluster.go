package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// mayJoin reports whether this host is allowed to join a cluster: the token's cluster, or a cluster at an address
// that the administrator configured. The second case is needed because a cluster that was restored from a backup
// has a new ID.
//
// A configured address may belong to another cluster by now. It is therefore ignored if another configured address
// leads to a different cluster without a quorum, or if a static list does not match the members.
func (o Observation) mayJoin(c Cluster) bool {
	isConfigured := c.Named && !o.configuresOtherCluster(c) && o.matchesStaticList(c)
	return o.Discovery.LeadsTo(c.ID) || isConfigured
}

// configuresOtherCluster reports whether a configured address leads to a cluster other than c that
// has no quorum.
func (o Observation) configuresOtherCluster(c Cluster) bool {
	return slices.ContainsFunc(o.Views, func(v View) bool {
		_, quorate := o.cluster(v.ClusterID)
		return v.Named && v.ClusterID != c.ID && !quorate
	})
}

// matchesStaticList reports whether at least half of the hosts in a static list are members of the cluster. Members
// change over time, so a full match is not required. A recovered cluster starts again with one member, so there it is
// enough that all its members are in the list. A list from DNS may have grown since the bootstrap, so there it is
// enough that half of the members are in the list.
func (o Observation) matchesStaticList(c Cluster) bool {
	if !o.Discovery.Listed() {
		return true
	}
	n := count(o.Discovery.Entries, c.hasMemberOf)
	recovered := slices.ContainsFunc(o.Recoveries, func(r Recovery) bool { return r.Unread == "" && c.Witnesses.has(r.From) })
	hasGrown := o.Discovery.dependsOnDNS() && 2*n >= len(c.Members)
	isRecoveredFromList := recovered && n == len(c.Members)
	return 2*n >= len(o.Discovery.Entries) || hasGrown || isRecoveredFromList
}

// isOurs reports whether a cluster is certainly this host's cluster. One of these
// holds:
//   - It is the token's cluster.
//   - It lists this host's peer URLs.
//   - It answers at most of the configured addresses.
//
// One host without verified TLS is not enough, as anyone can compute the ID of a token's
// cluster.
func (o Observation) isOurs(c Cluster, p Policy) bool {
	most := 2*c.NamedAt > o.Named
	switch {
	case !o.mayJoin(c):
		return false
	case c.isCertain():
		return most || o.Discovery.LeadsTo(c.ID) || c.lists(p.PeerURLs)
	}
	return most && c.NamedAt > 1
}

// handleForeignCluster handles clusters that are not this host's. It prevents the host from joining them, and from
// bootstrapping a cluster while another one answers at the addresses of this token.
func (s searching) handleForeignCluster() *Plan {
	if len(s.o.Clusters) == 0 {
		return nil
	}

	if plan := s.o.checkOwnURLsFree(s.p, nil); plan != nil {
		return plan
	}

	c := s.o.Clusters[0]
	if s.o.Discovery.Kind == "" || s.o.configuresOtherCluster(c) {
		return nil
	}

	if s.o.Discovery.Kind == KindBucket && s.o.Discovery.Origin() == 0 {
		return wait(ClusterForeign, fmt.Sprintf("cluster %s answers at %s, but %s does not name a cluster, "+
			"as after a loss of objects in the bucket: this host waits for the repair of the token",
			c.ID, c.From, s.o.Discovery.Name()), advice.Of("the members repair it within a minute, "+
			"or at once with: `elastic-etcd maintain`"))
	}

	return wait(ClusterForeign, fmt.Sprintf("%s leads to cluster %s (%s), which its initial members did not bootstrap: "+
		"this host does not join it", s.o.Discovery.Name(), c.ID, c.From),
		adviseStart("start the initial members", advice.Of("or, if this host belongs to that cluster (a cluster restored from a backup has a new ID), "+
			"pass its members with %s, and %s", flagEndpoints, s.o.Discovery.howToDisableBootstrap("with a list also "))))
}

// checkOwnURLsFree refuses if an etcd outside the cluster to join already uses a peer URL of this
// host. This host's etcd could not start there, and the members would connect to the
// wrong server.
func (o Observation) checkOwnURLsFree(p Policy, ours *Cluster) *Plan {
	who, found := o.otherEtcdAt(p.PeerURLs, ours)
	if !found {
		return nil
	}
	return refuse(OwnURLsInUse, who+" runs at the peer URLs of this host", "stop that etcd, or give this host another peer URL")
}

// otherEtcdAt describes an etcd that answers at one of these peer URLs but is not listed there
// by our cluster. Its member may be listed under another spelling.
func (o Observation) otherEtcdAt(peerURLs []string, ours *Cluster) (who string, found bool) {
	for _, c := range o.Clusters {
		i := slices.IndexFunc(c.Members, func(m Member) bool { return overlap(m.PeerURLs, peerURLs) && onHosts(m.Health.Reached, peerURLs) })
		isOurs := ours != nil && c.ID == ours.ID
		if i >= 0 && !isOurs {
			return fmt.Sprintf("member %s of another cluster, %s,", describe(c.Members[i]), c.ID), true
		}
	}

	for _, v := range o.Views {
		switch {
		case ours == nil || !overlap(peerURLs, []string{v.From}):
		case v.ClusterID != ours.ID:
			return fmt.Sprintf("an etcd of another cluster, %s,", v.ClusterID), true
		case !ours.lists(peerURLs):
			return fmt.Sprintf("a member of cluster %s that is listed at other peer URLs", v.ClusterID), true
		}
	}

	return "", false
}

func (c Cluster) lists(peerURLs []string) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return overlap(m.PeerURLs, peerURLs) })
}

// clusterToJoin returns the cluster to join, or nil if no such cluster has a quorum. If several clusters qualify, the
// one that belongs to the discovery token is preferred. The result several is true if the choice is ambiguous: two
// clusters belong to the token, or none of the candidates does.
func (o Observation) clusterToJoin() (c *Cluster, several bool) {
	some := o.joinableClusters()
	ofToken := func(c Cluster) bool { return o.Discovery.LeadsTo(c.ID) }
	if i := slices.IndexFunc(some, ofToken); i >= 0 {
		return &some[i], slices.ContainsFunc(some[i+1:], ofToken)
	}
	if len(some) == 0 {
		return nil, false
	}
	return &some[0], len(some) > 1
}

// joinableClusters returns the clusters that this host is allowed to join. If one of them is at a configured address
// and its member list cannot have been forged, it ignores each cluster that is at no configured address and may have
// been forged. Otherwise one unverified server could block the join by posing as a second cluster.
func (o Observation) joinableClusters() []Cluster {
	some := filter.Keep(o.Clusters, func(c Cluster) bool { return o.mayJoin(c) })
	some = filter.Drop(some, func(c Cluster) bool {
		return !o.Discovery.LeadsTo(c.ID) && slices.ContainsFunc(some, c.hasReusedAddressesOf)
	})
	if len(some) < 2 || !slices.ContainsFunc(some, func(c Cluster) bool { return c.Named && c.isCertain() }) {
		return some
	}
	return slices.DeleteFunc(some, func(c Cluster) bool { return !c.Named && !c.isCertain() })
}

func (s searching) refuseAmbiguousClusters() *Plan {
	some := s.o.joinableClusters()
	a, b := some[0], some[1]
	hint := advice.Of("pass %s of one cluster only, or use a separate discovery token for each cluster", flagEndpoints)
	if _, hasHosts := s.o.hostsHint(); hasHosts {
		hint = advice.Of("name the hosts of one cluster only, in --hosts and in any other source of members")
	}
	return refuse(ClustersAmbiguous,
		fmt.Sprintf("two clusters answer: %s at %s and %s at %s", a.ID, a.From, b.ID, b.From), hint)
}

// targetCluster returns the cluster that a command acts on: the cluster of this host's data or, without data, the
// cluster that the sources lead to.
func (o Observation) targetCluster() (Cluster, bool) {
	if o.Disk.State == DiskData {
		return o.cluster(o.Disk.ClusterID)
	}
	c, several := o.clusterToJoin()
	if c == nil || several {
		return Cluster{}, false
	}
	return *c, true
}
