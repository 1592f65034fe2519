package joiner

import (
	"fmt"
	"net/url"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// These rules apply to a host with data while no quorum of its cluster answers. The data may belong to a cluster
// other than the token's, it may have been created by the installation of a package, or it may contain outdated
// addresses.

// checkDataMatchesToken handles data that does not belong to the token's cluster, while a member of the token's
// cluster answers without a quorum and lists this host. If that answer is verified by TLS, it refuses. An unverified
// list may be forged and must not keep this host down, so the host only waits as long as an election takes, and then
// resumes.
func (r resuming) checkDataMatchesToken() *Plan {
	v, found := r.o.tokenViewListingHost(r.p)
	text := fmt.Sprintf("the data directory %q belongs to cluster %s, but %s answers as cluster %s, "+
		"which is the cluster of %s and lists this host", r.p.DataDir, r.o.Disk.ClusterID, v.From, v.ClusterID, r.o.Discovery.Name())
	switch {
	case !found:
		return nil
	case v.Verified:
		return refuse(DataForeign, text, wrongDiskHint(r.p))
	case r.o.watchedFor() < resumeGrace && !r.credentialsRejected():
		return watch(text + ": waiting for a quorum of that cluster to confirm it")
	}
	return nil
}

func wrongDiskHint(p Policy) advice.Advice {
	return advice.Of("pass the data directory of this host's member; if there is none, "+
		"stop etcd and move this one away: %s", p.moveAway("foreign"))
}

// tokenViewListingHost returns a member of the token's cluster that lists this host, although the data belongs to
// another cluster. It prefers a verified member. Restored data is exempt, because the token may still be that of the
// former cluster, while the data is right.
func (o Observation) tokenViewListingHost(p Policy) (View, bool) {
	other, known := o.Discovery.bootstrappedID()
	isOtherToken := known && o.Discovery.hasRegistrations() && other != o.Disk.ClusterID
	if !isOtherToken || o.clusterAnswers(o.Disk.ClusterID) || p.Defaulted || o.Disk.Restored {
		return View{}, false
	}
	listsHost := func(v View) bool { return v.ClusterID == other && (Cluster{Members: v.Members}).lists(p.PeerURLs) }
	if v, found := find(o.Views, func(v View) bool { return v.Verified && listsHost(v) }); found {
		return v, true
	}
	return find(o.Views, listsHost)
}

// peerURLsInData returns the peer URLs of the other members as stored in the data.
func (d Disk) peerURLsInData() []string {
	return peerURLsOf(filter.Drop(d.Members, func(m Member) bool { return m.ID == d.MemberID }))
}

// Some packages start etcd during their installation. This leaves the data of a single-member cluster at etcd's
// default URL, with the same IDs on every host. An etcd that resumes from that data runs a separate cluster that
// accepts writes.

// checkNotPackageData refuses such data if this host is configured for a larger cluster. It does not refuse if the
// administrator configured a loopback peer URL, because that means a cluster on one machine.
func (r resuming) checkNotPackageData() *Plan {
	at, alone := r.o.Disk.aloneAtLoopback()
	_, reachable := findURL(r.p.PeerURLs, isRemoteURL)
	isLocalOnPurpose := !reachable && !r.p.Defaulted
	if !alone || r.o.Disk.bootstrappedWith(r.o.Discovery.Token) || isLocalOnPurpose || !r.expectsLargerCluster() {
		return nil
	}

	own := "http://ADDRESS:2380"
	host := "this host, which was given no peer URL (--initial-advertise-peer-urls),"
	if reachable {
		own, host = r.p.PeerURLs[0], fmt.Sprintf("this host at %q", r.p.PeerURLs)
	}

	return refuse(DataPackaged,
		fmt.Sprintf("the data directory %q holds a single-member cluster at %s, "+
			"as created by the first start of an etcd package, but %s is configured for a larger cluster", r.p.DataDir, at, host),
		advice.Of("to join the larger cluster, stop etcd and move the data away: %s; "+
			"to grow a cluster from this data instead, start etcd here without elastic-etcd, and run: "+
			"`etcdctl member update %s --peer-urls=%s`; "+
			"then pass %s with this host's client URL on the other hosts, which must not have such data",
			r.p.moveAway("package"), r.o.Disk.MemberID, own, flagEndpoints))
}

// aloneAtLoopback returns the peer URL of the only member in the data, if it is a
// loopback address.
func (d Disk) aloneAtLoopback() (at string, alone bool) {
	if len(d.Members) != 1 || len(d.Members[0].PeerURLs) == 0 {
		return "", false
	}
	urls := d.Members[0].PeerURLs
	_, far := findURL(urls, isRemoteURL)
	return urls[0], !far
}

// IsAloneAtLocalhost reports whether the cluster has a single member, which is listed only at loopback addresses.
func (c Cluster) IsAloneAtLocalhost() bool {
	_, alone := Disk{Members: c.Members}.aloneAtLoopback()
	return alone
}

// bootstrappedWith reports whether the only member in the data bootstrapped its cluster with this discovery token, or
// with the token in its bootstrap record. In that case the data does not come from a package.
func (d Disk) bootstrappedWith(token string) bool {
	gives := func(token string) bool {
		return token != "" && d.ClusterID == InitialClusterID([]ID{InitialMemberID(d.Members[0].PeerURLs, token)})
	}
	return gives(token) || (token == "" && d.Record != nil && gives(d.Record.Token))
}

// expectsLargerCluster reports whether the sources or settings of this host refer to more than one member. If no peer
// URL is configured, the cluster may be on this machine alone, so only the sources count.
func (r resuming) expectsLargerCluster() bool {
	others := func(h Hint) bool {
		_, found := findURL(slices.Concat(h.PeerURLs, h.ClientURLs), func(u *url.URL) bool { return !isLocalURL(u) && !onHosts(u.String(), r.p.PeerURLs) })
		return found
	}
	tokenMayBeLarger := r.o.Discovery.hasRegistrations() && r.o.Discovery.Size != 1
	bySources := r.o.Discovery.Size > 1 || tokenMayBeLarger || slices.ContainsFunc(r.o.Hints, others)
	wasAdoptedAlone := r.o.RanAlone && r.p.hasConfiguredSize() // its endpoints name only itself
	namesOthers := r.p.Endpoints && !wasAdoptedAlone
	expectsOthers := r.p.Size > 1 || r.p.Group || namesOthers
	bySettings := !r.p.Defaulted && expectsOthers
	return bySources || bySettings
}

// HasDataOfOtherCluster reports whether there is evidence that the discovery sources of this host are those of a cluster
// other than that of its data. setup asks this about data that it finds on a new system. It is stricter than a start of
// etcd, which must not keep a member down because a source is out of date.
func (o Observation) HasDataOfOtherCluster(p Policy) bool {
	id := o.Disk.ClusterID
	c, hasQuorum := o.cluster(id)
	tokenIsKnown := o.Discovery.hasRegistrations() && o.Discovery.Size > 0
	given := o.Discovery.peerURLs()
	for _, h := range o.Hints {
		given = slices.Concat(given, h.PeerURLs)
	}

	namesMember := (Cluster{Members: slices.Concat(o.Disk.Members, c.Members)}).lists(given)
	switch {
	case o.Discovery.LeadsTo(id):
		return false
	case o.leadsToOtherCluster(p):
		return true
	}

	return !namesMember && !c.Named && (tokenIsKnown || hasQuorum)
}

// WouldLeaveWorkingCluster reports whether the cluster of this host's data has a quorum, while the discovery sources lead
// to another one. setup asks this before it changes the sources of a member.
func (o Observation) WouldLeaveWorkingCluster(p Policy) bool {
	_, hasQuorum := o.cluster(o.Disk.ClusterID)
	return hasQuorum && o.leadsToOtherCluster(p)
}

func (o Observation) leadsToOtherCluster(p Policy) bool {
	id := o.Disk.ClusterID
	c, hasQuorum := o.cluster(id)
	isOurs := o.Discovery.LeadsTo(id) || (hasQuorum && o.isOurs(c, p))
	return !isOurs && slices.ContainsFunc(o.Clusters, func(other Cluster) bool { return other.ID != id && o.isOurs(other, p) })
}

// AnsweringMembers returns the members that have answered as members of a cluster, with or without a quorum.
func (o Observation) AnsweringMembers(cluster ID) []Member {
	c, found := o.cluster(cluster)
	if i := slices.IndexFunc(o.Views, func(v View) bool { return v.ClusterID == cluster }); i >= 0 && !found {
		c.Members = o.Views[i].Members
	}
	return filter.Keep(c.Members, func(m Member) bool { return m.Health.Reached != "" })
}
