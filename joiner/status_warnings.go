package joiner

import (
	"fmt"
	"slices"
	"strings"
)

// Warnings returns problems that do not stop the decision. A host with data resumes
// despite them.
func Warnings(p Policy, o Observation) []string {
	list := slices.Concat(o.dataWarnings(p), o.Preflight.Slips, o.Preflight.Doubts)
	if own, bad := findURL(p.PeerURLs, isLocalURL); bad && !o.isOnOneMachine(p) {
		list = append(list, fmt.Sprintf("this host advertises %s: other hosts cannot reach this address", own))
	}
	for _, f := range o.Preflight.Unstartable {
		list = append(list, "etcd may fail to start: "+f.String())
	}
	for _, f := range slices.Concat(o.Preflight.Certificate, o.Preflight.Unresolved) {
		list = append(list, "the other members may not reach or trust this host: "+f.String())
	}
	for _, a := range o.Preflight.Peers {
		if a.Rejects {
			list = append(list, a.String())
		}
	}
	for _, warning := range []func(Policy) (string, bool){o.versionWarning, o.otherTokenWarning, o.otherURLsWarning, o.changedAddressWarning, o.movedAwayWarning, o.staticListWarning, o.dnsWarning, o.unreachedHostsWarning, o.v2Warning, o.oldEntriesWarning, o.quotaWarning} {
		if text, warn := warning(p); warn {
			list = append(list, text)
		}
	}
	for _, c := range o.Clusters {
		if text := c.spaceWarning(); text != "" {
			list = append(list, text)
		}
	}
	if text, warn := o.promotionWarning(p); warn {
		list = append(list, text)
	}
	if d := o.Discovery; d.Error != "" || d.Missing {
		list = append(list, fmt.Sprintf("%s: later hosts may not find this member, and may find removed members (elastic-etcd discovery gc)", d.failureText()))
	}
	if f, found := o.accessDenial(); found && len(o.Clusters) == 0 {
		list = append(list, fmt.Sprintf("cannot read the cluster (%s): %s", f.Denied, f.text()))
	}
	return list
}

// isOnOneMachine reports whether all other members and registered hosts are at loopback
// addresses, too: a cluster for a test or a demonstration.
func (o Observation) isOnOneMachine(p Policy) bool {
	others := registeredURLs(o.Discovery.Entries)
	for _, c := range o.Clusters {
		for _, m := range c.Members {
			others = append(others, m.PeerURLs...)
		}
	}
	others = slices.DeleteFunc(others, func(u string) bool { return overlap([]string{u}, p.PeerURLs) })
	_, far := findURL(others, isRemoteURL)
	return len(others) > 0 && !far
}

// dataWarnings returns the findings of the data check that did not lead to a refusal.
func (o Observation) dataWarnings(p Policy) (list []string) {
	if o.Disk.Warning != "" {
		list = append(list, o.Disk.Warning)
	}
	const left = "; etcd decides whether it starts"
	if o.Disk.State == DiskData && o.Disk.Detail != "" {
		list = append(list, o.damageText(p)+left)
	}
	c, _ := o.cluster(o.Disk.ClusterID)
	m, _ := c.member(o.Disk.MemberID)
	for _, refusal := range []*Plan{o.checkNotRolledBack(p, c, m), o.checkLostPromotions(p)} {
		if refusal != nil && p.LenientData {
			list = append(list, refusal.Text+left)
		}
	}
	return list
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

// configuredPeerURLs returns the configured peer URLs of other hosts. Registrations are
// excluded, as they may be outdated.
func (o Observation) configuredPeerURLs(p Policy) []string {
	var urls []string
	for _, h := range o.Hints {
		urls = append(urls, h.PeerURLs...)
	}
	if o.Discovery.Listed() {
		urls = append(urls, registeredURLs(o.Discovery.Entries)...)
	}
	return slices.DeleteFunc(urls, func(u string) bool { return overlap([]string{u}, p.PeerURLs) })
}

// quotaWarning warns if this host would be the first to stop the writes of the cluster.
func (o Observation) quotaWarning(Policy) (text string, warn bool) {
	own := o.Preflight.Quota
	c, _ := o.clusterToJoin()
	if c == nil || own.Bytes == 0 {
		return "", false
	}
	others := except(c.Members, func(m Member) bool { return m.ID == o.Disk.MemberID || m.Details.DBQuota == 0 })
	if len(others) == 0 {
		text = own.Warning("the database of cluster "+c.ID.String(), c.snapshotSender().Details.DBSize)
		return text, text != "" && o.Disk.State == DiskFresh
	}
	if slices.ContainsFunc(others, func(m Member) bool { return m.Details.DBQuota > 0 && m.Details.DBQuota <= own.Bytes }) {
		return "", false
	}
	return fmt.Sprintf("%s, less than the other members, and cluster %s accepts no writes above the smallest quota: set etcd's quota-backend-bytes to %d, as on member %s",
		own, c.ID, others[0].Details.DBQuota, describe(others[0])), true
}

// promotionWarning warns a host that joins as a learner, or joins a cluster with a
// learner.
func (o Observation) promotionWarning(p Policy) (text string, warn bool) {
	c, several := o.clusterToJoin()
	if c == nil || several || o.Disk.State == DiskData {
		return "", false
	}
	j := joining{p, o, *c}
	text = j.promotionDefectText()
	return text, text != "" && j.expectsPromotion()
}
