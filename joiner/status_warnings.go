package joiner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Warnings returns problems that do not stop the decision. A host with data resumes
// despite them.
func Warnings(p Policy, o Observation) []string { return advice.Strings(WarningsWithCommands(p, o)) }

// WarningsWithCommands is Warnings for a caller that adds flags to the commands in them.
func WarningsWithCommands(p Policy, o Observation) []advice.Advice {
	w := warner{p, o}
	list := slices.Concat(w.dataWarnings(), o.Preflight.Slips, o.Preflight.Doubts)
	if own, bad := findURL(p.PeerURLs, isLocalURL); bad && !w.isOnOneMachine() {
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

	for _, warning := range []func() (string, bool){
		w.versionWarning, w.otherTokenWarning, w.otherURLsWarning, w.changedAddressWarning, w.movedAwayWarning,
		w.v2Warning, w.oldEntriesWarning,
	} {
		if text, warn := warning(); warn {
			list = append(list, text)
		}
	}

	all := advice.Texts(list...)
	if text := w.quotaWarning(); text != nil {
		all = append(all, text)
	}

	for _, c := range o.Clusters {
		if text := c.spaceWarning(); text != nil {
			all = append(all, text)
		}
	}

	if text, warn := w.promotionWarning(); warn {
		all = append(all, advice.Text(text))
	}

	if d := o.Discovery; d.Error != "" || d.Missing {
		all = append(all, advice.Text(d.failureText()+": later hosts may not find this member, and may find removed members (elastic-etcd discovery gc)"))
	}

	if f, found := o.accessDenial(); found && len(o.Clusters) == 0 {
		all = append(all, advice.Text(fmt.Sprintf("cannot read the cluster (%s): %s", f.Denied, f.text())))
	}

	return all
}

// warner finds the problems that do not stop a decision.
type warner struct {
	p Policy
	o Observation
}

// isOnOneMachine reports whether all other members and registered hosts are at loopback
// addresses, too: a cluster for a test or a demonstration.
func (w warner) isOnOneMachine() bool {
	others := registeredURLs(w.o.Discovery.Entries)
	for _, c := range w.o.Clusters {
		others = append(others, peerURLsOf(c.Members)...)
	}
	others = slices.DeleteFunc(others, func(u string) bool { return overlap([]string{u}, w.p.PeerURLs) })
	_, far := findURL(others, isRemoteURL)
	return len(others) > 0 && !far
}

// dataWarnings returns the findings of the data check that did not lead to a refusal.
func (w warner) dataWarnings() (list []string) {
	if w.o.Disk.Warning != "" {
		list = append(list, w.o.Disk.Warning)
	}

	const left = "; etcd decides whether it starts"
	if w.o.Disk.State == DiskData && w.o.Disk.Detail != "" {
		list = append(list, w.o.Disk.damageText(w.p)+left)
	}

	c, _ := w.o.cluster(w.o.Disk.ClusterID)
	m, _ := c.member(w.o.Disk.MemberID)
	for _, refusal := range []*Plan{w.o.Disk.checkNotRolledBack(w.p, c, m), w.o.checkLostPromotions(w.p)} {
		if refusal != nil && w.p.LenientData {
			list = append(list, refusal.Text+left)
		}
	}

	strict := w.p
	strict.LenientData = false
	if proof := resumingOf(strict, w.o).otherHistory(); proof != "" && w.p.LenientData {
		list = append(list, "this member will serve other values than the rest, because its data has another history: "+proof)
	}

	return list
}

// isStoppedWithoutQuorum reports whether this host has data, and no quorum of its cluster answers.
func (w warner) isStoppedWithoutQuorum() bool {
	_, quorate := w.o.cluster(w.o.Disk.ClusterID)
	return w.o.Disk.State == DiskData && !w.o.Disk.Running && !quorate
}

// otherTokenWarning warns if the token and the data belong to different clusters. etcd resumes, so clients that know
// the hosts of both clusters may reach either one.
func (w warner) otherTokenWarning() (text string, warn bool) {
	other, known := w.o.Discovery.bootstrappedID()
	if !w.isStoppedWithoutQuorum() || !known || !w.o.Discovery.hasRegistrations() || other == w.o.Disk.ClusterID || w.o.clusterAnswers(w.o.Disk.ClusterID) {
		return "", false
	}

	// The data of a host that joined a successor does not show that it is one.
	mayBeSuccessor := w.p.FollowsSuccessor(w.o.Discovery) && !w.o.Disk.Restored && !w.o.clusterAnswers(other)
	if mayBeSuccessor || w.o.restoredAsSuccessor(w.p) {
		return "", false
	}

	text = fmt.Sprintf("%s belongs to cluster %s, but the data directory %q belongs to cluster %s", w.o.Discovery.Name(), other, w.p.DataDir, w.o.Disk.ClusterID)
	if w.o.Disk.Restored {
		return text + ", which was restored from a snapshot: remove the old token from the settings of all hosts, and keep the data", true
	}

	if v, found := w.o.tokenViewListingHost(w.p); found {
		text += fmt.Sprintf("; %s answers as cluster %s and lists this host, but this is not verified (pass --cacert), so etcd resumes", v.From, other)
	}

	return text + "; if this is the wrong disk, clients may reach two clusters: " + wrongDiskHint(w.p).String(), true
}

// otherURLsWarning warns if this host's etcd runs where the cluster lists it, but the settings have other peer URLs.
// The settings may predate a manual change.
func (w warner) otherURLsWarning() (text string, warn bool) {
	c, _ := w.o.cluster(w.o.Disk.ClusterID)
	m, listed := c.member(w.o.Disk.MemberID)
	if !listed || !w.o.Disk.Running || !w.p.Announces || sameURLs(m.PeerURLs, w.p.PeerURLs) || !onHosts(m.Health.Reached, m.PeerURLs) {
		return "", false
	}
	return fmt.Sprintf("cluster %s lists this host's member at %s, where it runs, but this host is configured with %s: "+
		"the next start of etcd updates the list or is refused, so if the member list is right, correct the settings before you restart etcd",
		c.ID, quoteFirstURLs(m.PeerURLs), quoteFirstURLs(w.p.PeerURLs)), true
}

// changedAddressWarning warns if this host's peer URLs differ from those in its data. A
// single-member cluster is updated automatically (promote-moved).
func (w warner) changedAddressWarning() (text string, warn bool) {
	m, known := memberIn(w.o.Disk.Members, w.o.Disk.MemberID)
	hasChanged := known && !w.p.Defaulted && !sameURLs(m.PeerURLs, w.p.PeerURLs)
	if !w.isStoppedWithoutQuorum() || len(w.o.Disk.Members) < 2 || !hasChanged || areAllUndialable(w.p.PeerURLs, m.PeerURLs) {
		return "", false
	}
	if i := slices.IndexFunc(w.o.Disk.Members, func(other Member) bool { return other.ID != m.ID && overlap(other.PeerURLs, w.p.PeerURLs) }); i >= 0 {
		return exchangedDisksText(w.p, m, w.o.Disk.Members[i]), true
	}
	return fmt.Sprintf("the data directory %q lists this host's member %s at %s, but this host is configured with %s. %s",
		w.p.DataDir, m.ID, quoteFirstURLs(m.PeerURLs), quoteFirstURLs(w.p.PeerURLs), w.howToRestoreOldAddresses()), true
}

// exchangedDisksText explains that this host has the address of another member. The old address of this host's member
// may be in use, so the text must not advise adding that address to this host.
func exchangedDisksText(p Policy, m, other Member) string {
	return fmt.Sprintf("the data directory %q has the data of member %s, which is listed at %s, "+
		"but this host is configured with the peer URLs of member %s, %s. Two hosts may have exchanged their disks or addresses, "+
		"and the members do not find each other. Stop etcd on both, then put the disks back, or give each host the address of its data",
		p.DataDir, describe(m), quoteFirstURLs(m.PeerURLs), describe(other), quoteFirstURLs(other.PeerURLs))
}

// movedAwayWarning warns if the configured addresses match none of the other members in the data. Host names are not
// compared, because etcd resolves them again.
func (w warner) movedAwayWarning() (text string, warn bool) {
	known := w.o.Disk.peerURLsInData()
	given := w.configuredPeerURLs()
	areComparable := len(known) > 0 && len(given) > 0 && areAllIPAddresses(known, given)
	if !w.isStoppedWithoutQuorum() || len(w.o.Disk.Members) < 2 || !areComparable || onSomeHost(known, given) {
		return "", false
	}
	text = fmt.Sprintf("the data directory %q lists the other members at %s, but this host is configured with %s",
		w.p.DataDir, quoteFirstURLs(known), quoteFirstURLs(given))
	if _, explained := w.changedAddressWarning(); explained {
		return text, true
	}
	return text + ". " + w.howToRestoreOldAddresses(), true
}

// howToRestoreOldAddresses explains how to recover a cluster after all hosts have moved.
func (w warner) howToRestoreOldAddresses() string {
	cause := fmt.Sprintf("While no quorum of cluster %s answers, its members contact each other at the old addresses. ", w.o.Disk.ClusterID)
	const add = "in addition to the new ones (ip address add OLD/PREFIX dev INTERFACE)"
	if w.p.HasSecret { // etcd listens only at one address, which --address selects
		restore := cause + "If they have moved, restore the old addresses on all hosts, " + add
		if w.p.HasHook {
			return restore + ", add --address OLD to the hook's line on each, and restart etcd. Once they have a quorum, " +
				"change that to --address NEW on one host after the other, and run: " +
				"systemctl daemon-reload && elastic-etcd restart. Then remove the old addresses"
		}
		return restore + ", and run on each: " +
			"elastic-etcd setup --address OLD --no-block. Once they have a quorum, run on one host after the other: " +
			"elastic-etcd setup --address NEW && elastic-etcd restart. Then remove the old addresses"
	}
	return cause + fmt.Sprintf("If they have moved, restore the old addresses on %d of the %d hosts, %s, "+
		"and start etcd there with its old peer URLs. Once they have a quorum, "+
		"update the address of each member: etcdctl member update ID --peer-urls=NEW (for this host: %s --peer-urls=%s)",
		quorum(len(w.o.Disk.Members)), len(w.o.Disk.Members), add, w.o.Disk.MemberID, strings.Join(w.p.PeerURLs, ","))
}

// configuredPeerURLs returns the configured peer URLs of other hosts. Registrations are
// excluded, as they may be outdated.
func (w warner) configuredPeerURLs() []string {
	var urls []string
	for _, h := range w.o.Hints {
		urls = append(urls, h.PeerURLs...)
	}
	if w.o.Discovery.Listed() {
		urls = append(urls, registeredURLs(w.o.Discovery.Entries)...)
	}
	return slices.DeleteFunc(urls, func(u string) bool { return overlap([]string{u}, w.p.PeerURLs) })
}

// quotaWarning warns if this host would be the first to stop the writes of the cluster.
func (w warner) quotaWarning() advice.Advice {
	own := w.o.Preflight.Quota
	c, _ := w.o.clusterToJoin()
	if c == nil || own.Bytes == 0 {
		return nil
	}

	others := filter.Drop(c.Members, func(m Member) bool { return m.ID == w.o.Disk.MemberID || m.Details.DBQuota == 0 })
	if len(others) == 0 {
		if w.o.Disk.State != DiskFresh {
			return nil
		}
		return own.warning("the database of cluster "+c.ID.String(), c.snapshotSender().Details.DBSize)
	}

	if slices.ContainsFunc(others, func(m Member) bool { return m.Details.DBQuota > 0 && m.Details.DBQuota <= own.Bytes }) {
		return nil
	}

	return advice.Of("%s, less than the other members, and cluster %s accepts no writes above the smallest quota: "+
		"set etcd's quota-backend-bytes to %d, as on member %s",
		own, c.ID, others[0].Details.DBQuota, describe(others[0]))
}

// promotionWarning warns a host that joins as a learner, or joins a cluster with a
// learner.
func (w warner) promotionWarning() (text string, warn bool) {
	c, several := w.o.clusterToJoin()
	if c == nil || several || w.o.Disk.State == DiskData {
		return "", false
	}
	j := joining{inCluster{w.p, w.o, *c}}
	text = j.promotionDefectText()
	return text, text != "" && j.expectsPromotion()
}
