package joiner

import (
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"
)

// These rules apply to a host with data while no quorum of its cluster answers. The data may belong to a cluster
// other than the token's, it may have been created by the installation of a package, or it may contain outdated
// addresses.

// checkDataMatchesToken handles data that does not belong to the token's cluster, while a member of the token's
// cluster answers without a quorum and lists this host. If that answer is verified by TLS, it refuses. An unverified
// list may be forged and must not keep this host down, so the host only waits as long as an election takes, and then
// resumes.
func (o Observation) checkDataMatchesToken(p Policy) *Plan {
	v, found := o.tokenViewListingHost(p)
	text := fmt.Sprintf("the data directory %q belongs to cluster %s, but %s answers as cluster %s, which is the cluster of %s and lists this host", p.DataDir, o.Disk.ClusterID, v.From, v.ClusterID, o.Discovery.Name())
	switch {
	case !found:
		return nil
	case v.Verified:
		return refuse(DataForeign, text, wrongDiskHint(p))
	case o.watchedFor() < resumeGrace && !o.credentialsRejected():
		return watch(text + ": waiting for a quorum of that cluster to confirm it")
	}
	return nil
}

func wrongDiskHint(p Policy) string {
	return fmt.Sprintf("pass the data directory of this host's member; if there is none, stop etcd and move this one away: %s", p.moveAwayCommand("foreign"))
}

// tokenViewListingHost returns a member of the token's cluster that lists this host, although the data belongs to
// another cluster. It prefers a verified member. Restored data is exempt, because the token may still be that of the
// former cluster, while the data is right.
func (o Observation) tokenViewListingHost(p Policy) (View, bool) {
	var found []View
	if other, known := o.Discovery.bootstrappedID(); known && o.Discovery.hasRegistrations() && other != o.Disk.ClusterID && !o.clusterAnswers(o.Disk.ClusterID) && !p.Defaulted && !o.Disk.Restored {
		for _, v := range o.Views {
			if v.ClusterID == other && (Cluster{Members: v.Members}).lists(p.PeerURLs) {
				found = append(found, v)
			}
		}
	}
	if len(found) == 0 {
		return View{}, false
	}
	return found[max(0, slices.IndexFunc(found, func(v View) bool { return v.Verified }))], true
}

// isStoppedWithoutQuorum reports whether this host has data, and no quorum of its cluster answers.
func (o Observation) isStoppedWithoutQuorum() bool {
	_, quorate := o.cluster(o.Disk.ClusterID)
	return o.Disk.State == DiskData && !o.Disk.Running && !quorate
}

// otherTokenWarning warns if the token and the data belong to different clusters. etcd resumes, so clients that know
// the hosts of both clusters may reach either one.
func (o Observation) otherTokenWarning(p Policy) (text string, warn bool) {
	other, known := o.Discovery.bootstrappedID()
	if !o.isStoppedWithoutQuorum() || !known || !o.Discovery.hasRegistrations() || other == o.Disk.ClusterID || o.clusterAnswers(o.Disk.ClusterID) {
		return "", false
	}
	mayBeSuccessor := p.Group && !o.Disk.Restored && !o.clusterAnswers(other) // the data of a host that joined a successor does not show that it is one
	if mayBeSuccessor || o.restoredAsSuccessor(p) {
		return "", false
	}
	text = fmt.Sprintf("%s belongs to cluster %s, but the data directory %q belongs to cluster %s", o.Discovery.Name(), other, p.DataDir, o.Disk.ClusterID)
	if o.Disk.Restored {
		return text + ", which was restored from a snapshot: remove the old token from the settings of all hosts, and keep the data", true
	}
	if v, found := o.tokenViewListingHost(p); found {
		text += fmt.Sprintf("; %s answers as cluster %s and lists this host, but this is not verified (pass --cacert), so etcd resumes", v.From, other)
	}
	return text + "; if this is the wrong disk, clients may reach two clusters: " + wrongDiskHint(p), true
}

// otherURLsWarning warns if this host's etcd runs where the cluster lists it, but the settings have other peer URLs.
// The settings may predate a manual change.
func (o Observation) otherURLsWarning(p Policy) (text string, warn bool) {
	c, _ := o.cluster(o.Disk.ClusterID)
	m, listed := c.member(o.Disk.MemberID)
	if !listed || !o.Disk.Running || !p.Announces || sameURLs(m.PeerURLs, p.PeerURLs) || !onHosts(m.Health.Reached, m.PeerURLs) {
		return "", false
	}
	return fmt.Sprintf("cluster %s lists this host's member at %s, where it runs, but this host is configured with %s: the next start of etcd updates the list or is refused, so if the member list is right, correct the settings before you restart etcd",
		c.ID, quoteFirstURLs(m.PeerURLs), quoteFirstURLs(p.PeerURLs)), true
}

// changedAddressWarning warns if this host's peer URLs differ from those in its data. A
// single-member cluster is updated automatically (promote-moved).
func (o Observation) changedAddressWarning(p Policy) (text string, warn bool) {
	m, known := memberIn(o.Disk.Members, o.Disk.MemberID)
	if !o.isStoppedWithoutQuorum() || len(o.Disk.Members) < 2 || !known || p.Defaulted || sameURLs(m.PeerURLs, p.PeerURLs) || areAllUndialable(p.PeerURLs, m.PeerURLs) {
		return "", false
	}
	if i := slices.IndexFunc(o.Disk.Members, func(other Member) bool { return other.ID != m.ID && overlap(other.PeerURLs, p.PeerURLs) }); i >= 0 {
		return exchangedDisksText(p, m, o.Disk.Members[i]), true
	}
	return fmt.Sprintf("the data directory %q lists this host's member %s at %s, but this host is configured with %s. %s", p.DataDir, m.ID, quoteFirstURLs(m.PeerURLs), quoteFirstURLs(p.PeerURLs), o.howToRestoreOldAddresses(p)), true
}

// exchangedDisksText explains that this host has the address of another member. The old address of this host's member
// may be in use, so the text must not advise adding that address to this host.
func exchangedDisksText(p Policy, m, other Member) string {
	return fmt.Sprintf("the data directory %q has the data of member %s, which is listed at %s, but this host is configured with the peer URLs of member %s, %s. Two hosts may have exchanged their disks or addresses, and the members do not find each other. Stop etcd on both, then put the disks back, or give each host the address of its data",
		p.DataDir, describe(m), quoteFirstURLs(m.PeerURLs), describe(other), quoteFirstURLs(other.PeerURLs))
}

// movedAwayWarning warns if the configured addresses match none of the other members in the data. Host names are not
// compared, because etcd resolves them again.
func (o Observation) movedAwayWarning(p Policy) (text string, warn bool) {
	known, given := o.peerURLsInData(), o.configuredPeerURLs(p)
	if !o.isStoppedWithoutQuorum() || len(o.Disk.Members) < 2 || len(known) == 0 || len(given) == 0 || !areAllIPAddresses(known, given) || onSomeHost(known, given) {
		return "", false
	}
	text = fmt.Sprintf("the data directory %q lists the other members at %s, but this host is configured with %s", p.DataDir, quoteFirstURLs(known), quoteFirstURLs(given))
	if _, explained := o.changedAddressWarning(p); explained {
		return text, true
	}
	return text + ". " + o.howToRestoreOldAddresses(p), true
}

// howToRestoreOldAddresses explains how to recover a cluster after all hosts have moved.
func (o Observation) howToRestoreOldAddresses(p Policy) string {
	n := quorum(len(o.Disk.Members))
	return fmt.Sprintf("While no quorum of cluster %s answers, its members contact each other at the old addresses, and no command can change that. If they have moved, restore the old addresses on %d of the %d hosts, in addition to the new ones (ip address add OLD/PREFIX dev INTERFACE), and start etcd there. Once they have a quorum, update the address of each member: etcdctl member update ID --peer-urls=NEW (for this host: %s --peer-urls=%s)",
		o.Disk.ClusterID, n, len(o.Disk.Members), o.Disk.MemberID, strings.Join(p.PeerURLs, ","))
}

// peerURLsInData returns the peer URLs of the other members as stored in the data.
func (o Observation) peerURLsInData() []string {
	var urls []string
	for _, m := range o.Disk.Members {
		if m.ID != o.Disk.MemberID {
			urls = append(urls, m.PeerURLs...)
		}
	}
	return urls
}

// configuredPeerURLs returns the configured peer URLs of other hosts. Registrations are
// excluded, as they may be outdated.
func (o Observation) configuredPeerURLs(p Policy) []string {
	var urls []string
	for _, h := range o.Hints {
		urls = append(urls, h.PeerURLs...)
	}
	for _, e := range o.Discovery.Entries {
		if peer, err := e.Peer(); err == nil && o.Discovery.Listed() {
			urls = append(urls, peer.URLs...)
		}
	}
	return slices.DeleteFunc(urls, func(u string) bool { return overlap([]string{u}, p.PeerURLs) })
}

func areAllIPAddresses(lists ...[]string) bool {
	return !slices.ContainsFunc(slices.Concat(lists...), func(u string) bool {
		_, err := netip.ParseAddr(hostOf(u))
		return err != nil
	})
}

func onSomeHost(urls, others []string) bool {
	return slices.ContainsFunc(urls, func(u string) bool { return onHosts(u, others) })
}

// quoteFirstURLs quotes the first URLs and counts the rest.
func quoteFirstURLs(urls []string) string {
	const most = 3
	text := fmt.Sprintf("%q", urls[:min(len(urls), most)])
	if len(urls) > most {
		text += fmt.Sprintf(" and %d more", len(urls)-most)
	}
	return text
}

// Some packages start etcd during their installation. This leaves the data of a single-member cluster at etcd's
// default URL, with the same IDs on every host. An etcd that resumes from that data runs a separate cluster that
// accepts writes.

// checkNotPackageData refuses such data if this host is configured for a larger cluster. It does not refuse if the
// administrator configured a loopback peer URL, because that means a cluster on one machine.
func (o Observation) checkNotPackageData(p Policy) *Plan {
	at, alone := o.Disk.aloneAtLoopback()
	_, reachable := findURL(p.PeerURLs, func(u *url.URL) bool { return !isLocalURL(u) })
	isLocalOnPurpose := !reachable && !p.Defaulted
	if !alone || o.Disk.bootstrappedWith(o.Discovery.Token) || isLocalOnPurpose || !o.expectsLargerCluster(p) {
		return nil
	}
	own, host := "http://ADDRESS:2380", "this host, which was given no peer URL (--initial-advertise-peer-urls),"
	if reachable {
		own, host = p.PeerURLs[0], fmt.Sprintf("this host at %q", p.PeerURLs)
	}
	return refuse(DataPackaged,
		fmt.Sprintf("the data directory %q holds a single-member cluster at %s, as created by the first start of an etcd package, but %s is configured for a larger cluster", p.DataDir, at, host),
		advise("to join the larger cluster, stop etcd and move the data away: %s; to grow a cluster from this data instead, start etcd here without elastic-etcd, and run: etcdctl member update %s --peer-urls=%s; then pass %s with this host's client URL on the other hosts, which must not have such data", p.moveAwayCommand("package"), o.Disk.MemberID, own, flagEndpoints))
}

// aloneAtLoopback returns the peer URL of the only member in the data, if it is a
// loopback address.
func (d Disk) aloneAtLoopback() (at string, alone bool) {
	if len(d.Members) != 1 || len(d.Members[0].PeerURLs) == 0 {
		return "", false
	}
	urls := d.Members[0].PeerURLs
	_, far := findURL(urls, func(u *url.URL) bool { return !isLocalURL(u) })
	return urls[0], !far
}

// bootstrappedWith reports whether the only member in the data bootstrapped its cluster with this token. In that case
// the data does not come from a package.
func (d Disk) bootstrappedWith(token string) bool {
	return token != "" && d.ClusterID == FoundingID([]ID{FounderID(d.Members[0].PeerURLs, token)})
}

// expectsLargerCluster reports whether the sources or settings of this host refer to more than one member. If no peer
// URL is configured, the cluster may be on this machine alone, so only the sources count.
func (o Observation) expectsLargerCluster(p Policy) bool {
	others := func(h Hint) bool {
		_, found := findURL(slices.Concat(h.PeerURLs, h.ClientURLs), func(u *url.URL) bool { return !isLocalURL(u) && !onHosts(u.String(), p.PeerURLs) })
		return found
	}
	tokenMayBeLarger := o.Discovery.hasRegistrations() && o.Discovery.Size != 1
	bySources := o.Discovery.Size > 1 || tokenMayBeLarger || slices.ContainsFunc(o.Hints, others)
	expectsOthers := p.Size > 1 || p.Group || p.Endpoints
	bySettings := !p.Defaulted && expectsOthers
	return bySources || bySettings
}
