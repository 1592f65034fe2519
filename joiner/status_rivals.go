package joiner

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Rivals returns a URL of each host that should be in this host's cluster, but has a quorum of its own, so that both sides
// accept writes. That is so after a snapshot was restored on each host alone, or when the hosts that a recovery or a
// restore has left behind return. The former case needs Sightings of the other hosts in etcd's initial-cluster: see OfListed.
func (o Observation) Rivals() (urls []string) {
	d := o.Disk
	own, isListed := memberIn(d.Members, d.MemberID)
	if !isListed {
		return nil
	}
	if !d.Running {
		return o.leftBehindQuorum()
	}

	// Members that were restored with etcd's defaults all have the same ID.
	isOwn := func(m Member) bool {
		return m.ID == own.ID && m.Name == own.Name && sameURLs(m.ClientURLs, own.ClientURLs)
	}
	isThisSide := func(members []Member) bool {
		_, listed := memberIn(members, own.ID)
		return listed && !slices.ContainsFunc(members, func(m Member) bool { return slices.Contains(d.Gone, m.ID) })
	}
	wasMember := func(m Member) bool {
		_, listed := memberIn(d.Members, m.ID)
		return listed || slices.Contains(d.Gone, m.ID)
	}
	add := func(url string) {
		if !slices.ContainsFunc(urls, func(known string) bool { return hostOf(known) == hostOf(url) }) {
			urls = append(urls, url)
		}
	}

	claims := filter.Keep(o.Views, func(v View) bool { return v.Claims && v.ClusterID == d.ClusterID })
	ours, hasQuorum := o.votersOf(isThisSide, claims)
	if !hasQuorum {
		return nil
	}

	// Any server can claim the cluster's ID and a quorum, but no member votes on both sides.
	mayVoteThere := func(m Member) bool { return !slices.Contains(ours, m.ID) }
	for _, v := range claims {
		if !isThisSide(v.Members) && slices.ContainsFunc(v.Members, wasMember) && QuorumOf(v.Members, mayVoteThere) {
			add(v.From)
		}
	}

	for _, url := range o.acrossRestore() {
		add(url)
	}

	// An old initial-cluster may lead to an unrelated cluster by now, so an answer alone is no evidence.
	for _, s := range o.Sightings {
		if len(d.Members) == 1 && len(s.Members) == 1 && !isOwn(s.Members[0]) &&
			(s.Cluster == d.ClusterID || sameURLs(s.Members[0].PeerURLs, s.For)) {
			add(s.URL)
		}
	}

	return urls
}

// votersOf returns the members that confirm the quorum of one side of this host's cluster.
func (o Observation) votersOf(isSide func([]Member) bool, claims []View) (ids []ID, hasQuorum bool) {
	if c, found := o.cluster(o.Disk.ClusterID); found && isSide(c.Members) {
		ids, hasQuorum = mapped(c.Witnesses, func(w Witness) ID { return w.Member }), true
	}
	for _, v := range filter.Keep(claims, func(v View) bool { return isSide(v.Members) }) {
		hasQuorum = true
		if m, found := find(v.Members, func(m Member) bool { return overlap([]string{v.From}, slices.Concat(m.PeerURLs, m.ClientURLs)) }); found {
			ids = append(ids, m.ID)
		}
	}
	return ids, hasQuorum
}

// acrossRestore returns the URLs of a quorum whose restore has left this host behind, or that this host's restore has.
func (o Observation) acrossRestore() (urls []string) {
	for _, r := range o.Recoveries {
		if r.Restored != 0 && r.Unread == "" && r.Claims {
			urls = append(urls, r.From.URL)
		}
	}
	for _, v := range o.claimedQuorums() {
		if v.ClusterID != o.Disk.ClusterID && o.Disk.Restore.leftClusterBehind(Cluster{ID: v.ClusterID, Members: v.Members}) {
			urls = append(urls, v.From)
		}
	}
	return urls
}

func (o Observation) claimedQuorums() []View {
	views := filter.Keep(o.Views, func(v View) bool { return v.Claims })
	for _, c := range o.Clusters {
		views = append(views, View{From: c.From, ClusterID: c.ID, Members: c.Members})
	}
	return views
}

// leftBehindQuorum returns the URL of a quorum that has members which this host's data records as removed. A start of
// this host's etcd would split the cluster again, or make those members exit with their later writes.
func (o Observation) leftBehindQuorum() []string {
	for _, v := range o.claimedQuorums() {
		hasGone := slices.ContainsFunc(v.Members, func(m Member) bool { return slices.Contains(o.Disk.Gone, m.ID) })
		if v.ClusterID == o.Disk.ClusterID && hasGone {
			return []string{v.From}
		}
	}
	return nil
}

// OfListed returns the sightings of the hosts in an initial-cluster. A server counts as such a host only if it has the
// listed name.
func OfListed(seen []Sighting, listed []Member) []Sighting {
	seen = slices.Clone(seen)
	for i, s := range seen {
		isListed := func(l Member) bool {
			return len(s.Members) > 0 && l.Name == s.Members[0].Name && sameURLs(l.PeerURLs, s.For)
		}
		if !slices.ContainsFunc(listed, isListed) {
			seen[i].For = nil
		}
	}
	return seen
}
