package joiner

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// admission checks whether the etcd of this host could start in a cluster, before anything is changed for it.
type admission struct{ inCluster }

// checkBeforeJoin returns a refusal if this host must not or could not join. It is checked before the first change,
// because a voter that is added and never starts weakens the quorum.
func (a admission) checkBeforeJoin() *Plan {
	disk, own := a.o.Disk, a.o.Preflight
	return first(
		own.checkSettingsSyntax, a.checkPermission, imageUpgrade(a).checkImageVersion,
		// this host
		disk.checkWritable, disk.checkDiskSpace, own.checkDeliverable, a.p.checkRealName, a.checkOwnAddress, a.checkOwnScheme,
		a.checkCertificateForJoin, own.checkStartable, own.checkNamesResolve,
		// the members
		a.checkMembersDialable, a.checkMembersSecrets, a.checkPeerPorts, a.c.checkAlarms, a.checkQuota, a.checkURLsListable,
		a.checkVersion, a.checkNoV2Data, a.checkLeaderAgrees,
	)
}

// checkBeforeAdopting returns a refusal if this host's etcd could not or must not start as this entry.
func (a admission) checkBeforeAdopting(m Member) *Plan {
	return first(
		a.o.Preflight.checkDeliverable, a.o.Preflight.checkStartable, a.checkQuota, a.checkURLsListable, a.checkAnyMemberDialable,
		imageUpgrade(a).checkImageVersion, func() *Plan { return a.checkVersionForEntry(m) }, a.checkNoV2Data,
		a.checkLeaderAgrees,
	)
}

// checkBeforeURLUpdate returns a refusal if the peer URLs of this host's member must not be updated.
// A cluster migrates from http to https by such updates.
func (a admission) checkBeforeURLUpdate() *Plan {
	own := a.o.Preflight
	return first(a.checkPermission, own.checkDeliverable, a.checkOwnAddress, a.checkKeepsTLS, own.checkCertificateFlawless, own.checkNamesResolve)
}

// checkKeepsTLS refuses to go back to http while all other members use https, because the setting must be out of date.
func (a admission) checkKeepsTLS() *Plan {
	m, _ := a.c.member(a.o.Disk.MemberID)
	if _, plain := findURL(m.PeerURLs, func(u *url.URL) bool { return u.Scheme != "https" }); plain {
		return nil
	}
	return checkScheme(a.p, a.otherPeerURLs(), "https")
}

// checkOwnAddress refuses a loopback address if another member is on another host.
func (a admission) checkOwnAddress() *Plan { return checkAddressReachable(a.p, a.otherPeerURLs()) }

// BlocksRejoin returns the refusal that a member of cluster c would get if it lost its data, and
// nothing else changed.
func BlocksRejoin(p Policy, o Observation, c Cluster) (Plan, bool) {
	o.Disk.Short = "" // the lost data would make room
	return planIfAny(admission{inCluster{p, o, c}}.checkBeforeJoin())
}

// checkOwnScheme refuses http if all members use https, and the reverse. A cluster with
// both schemes is migrating, so it accepts either.
func (a admission) checkOwnScheme() *Plan {
	return checkScheme(a.p, a.otherPeerURLs(), "http", "https")
}

// otherPeerURLs returns the peer URLs of the started members other than this host.
func (a admission) otherPeerURLs() (urls []string) {
	for _, m := range a.c.Members {
		if m.Started() && m.ID != a.o.Disk.MemberID && !overlap(m.PeerURLs, a.p.PeerURLs) {
			urls = append(urls, m.PeerURLs...)
		}
	}
	return urls
}

// checkCertificateForJoin checks the peer certificate before a join. If the members might accept the certificate
// despite a fault, and a peer-port probe has presented it to them, their answers decide: see checkPeerPorts.
func (a admission) checkCertificateForJoin() *Plan {
	if slices.ContainsFunc(a.o.Preflight.Peers, func(peer PeerAnswer) bool { return strings.HasPrefix(peer.URL, "https://") }) {
		return a.o.Preflight.checkCertificateUsable()
	}
	return a.o.Preflight.checkCertificateFlawless()
}

// The following rules check the existing members before this host joins.

// checkAlarms refuses while the CORRUPT alarm is raised. etcd then rejects all requests,
// and a new member could copy wrong data.
func (c Cluster) checkAlarms() *Plan {
	if slices.Contains(c.Alarms, AlarmRecovery) {
		return wait(RecoveryUnfinished, fmt.Sprintf("cluster %s was recovered on one host, but recover apply has not finished there: "+
			"the cluster accepts no writes yet", c.ID),
			"run the same elastic-etcd recover command on that host again")
	}

	who := ""
	for _, m := range c.Members {
		if slices.Contains(m.Alarms, "CORRUPT") {
			who = " for member " + describe(m)
		}
	}

	if who == "" && !slices.Contains(c.Alarms, "CORRUPT") {
		return nil
	}

	return refuse(AlarmCorrupt, fmt.Sprintf("the CORRUPT alarm is raised in cluster %s%s: the members hold different data", c.ID, who),
		advice.Of("find the member with wrong data (etcdctl endpoint hashkv --cluster), "+
			"remove it (elastic-etcd leave on its host), then run: `etcdctl alarm disarm`").On(advice.ThoseHosts))
}

// checkURLsListable refuses if a peer URL contains a separator. etcd accepts such a URL in an
// add, but would split it in --initial-cluster.
func (a admission) checkURLsListable() *Plan {
	for _, m := range a.c.Members {
		if slices.ContainsFunc(m.PeerURLs, func(u string) bool { return strings.ContainsAny(u, ",\"' \t\r\n") }) {
			return refuse(MemberUnlistable, fmt.Sprintf("member %s has the peer URLs %q, which --initial-cluster cannot represent", describe(m), m.PeerURLs),
				advice.Of("change its URLs with etcdctl member update %s and the flag --peer-urls; or remove it", m.ID))
		}
	}
	return nil
}

// spaceWarning explains how to clear the NOSPACE alarm, or returns "" if it is not
// raised.
func (c Cluster) spaceWarning() advice.Advice {
	raised := slices.Contains(c.Alarms, "NOSPACE") || slices.ContainsFunc(c.Members, func(m Member) bool { return slices.Contains(m.Alarms, "NOSPACE") })
	if !raised {
		return nil
	}
	return advice.Of("the NOSPACE alarm is raised in cluster %s, which accepts no writes: "+
		"to free space and clear it, run: `elastic-etcd maintain --nospace`", c.ID)
}

// A member that advertises a loopback address works only for members on its own
// machine. The etcd of a new member on another machine would connect to itself and
// never start.

// checkMembersDialable refuses an add unless this host can reach every member that stays.
func (a admission) checkMembersDialable() *Plan {
	for _, m := range a.c.Members {
		if a.hasUndialableAddress(m) && a.staysMember(m) {
			return a.refuseUndialable(m)
		}
	}
	return nil
}

// staysMember reports whether a member will not be removed for this host's join.
func (a admission) staysMember(m Member) bool {
	return !a.p.mayRemoveMembers() || presumedAlive(verdictOn(a.p, a.c, m))
}

// checkAnyMemberDialable refuses to start with an existing entry if this host can reach no member.
// etcd needs one member to start.
func (a admission) checkAnyMemberDialable() *Plan {
	others := filter.Drop(a.c.Members, func(m Member) bool {
		return !m.Started() || overlap(m.PeerURLs, a.p.PeerURLs)
	})
	if len(others) == 0 || slices.ContainsFunc(others, func(m Member) bool { return !a.hasUndialableAddress(m) }) {
		return nil
	}
	return a.refuseUndialable(others[0])
}

// hasUndialableAddress reports whether this host cannot reach any peer URL of another member. If
// this host advertises a loopback address too, both are on the same machine.
func (in inCluster) hasUndialableAddress(m Member) bool {
	return !overlap(m.PeerURLs, in.p.PeerURLs) && areAllUndialable(m.PeerURLs, in.p.PeerURLs)
}

func areAllUndialable(urls, own []string) bool {
	_, reachable := findURL(urls, func(u *url.URL) bool {
		isInReach := !isLocalURL(u) || slices.ContainsFunc(own, Loopback)
		return !isUndialableURL(u) && isInReach
	})
	return len(urls) > 0 && !reachable
}

func (a admission) refuseUndialable(m Member) *Plan {
	return refuse(MemberUndialable,
		fmt.Sprintf("member %s is listed at %q: other hosts cannot reach this address, so this host's etcd could not start", describe(m), m.PeerURLs),
		advice.Of("let the etcd of that member listen at a reachable address (--listen-peer-urls), "+
			"and update its entry: `etcdctl member update %s --peer-urls=%s`", m.ID, m.likelyPeerURL()))
}

// likelyPeerURL guesses the peer URL of a member from its client URLs.
func (m Member) likelyPeerURL() string {
	scheme := "http"
	if _, tls := findURL(m.PeerURLs, func(u *url.URL) bool { return u.Scheme == "https" }); tls {
		scheme = "https"
	}
	for _, u := range m.ClientURLs {
		addr, err := netip.ParseAddr(hostOf(u))
		if _, far := findURL([]string{u}, func(u *url.URL) bool { return !isLocalURL(u) && !isUndialableURL(u) }); far && err == nil && addr.Zone() == "" {
			return scheme + "://" + netip.AddrPortFrom(addr, 2380).String()
		}
	}
	return scheme + "://ADDRESS:2380"
}

// checkMembersSecrets refuses a join if a running member signs with a secret that this host lacks. That happens in the
// middle of a rotation, when the other members still accept this host. The two members could never talk to each other.
func (a admission) checkMembersSecrets() *Plan {
	for _, m := range a.c.Members {
		f, lacksSecret := find(a.o.Failures, func(f Failure) bool {
			return f.Secret != "" && slices.Contains(slices.Concat(m.PeerURLs, m.ClientURLs), f.URL)
		})
		if lacksSecret && !m.Health.IsDisplaced() && verdictOn(a.p, a.c, m) == alive {
			return refuseForNow(PeerCertificate,
				fmt.Sprintf("member %s signs with the secret %s, which this host does not have", describe(m), f.Secret), missingSecretHint(f.Secret))
		}
	}
	return nil
}

// PeerAnswer is the result of a peer-port probe: a request to a member that is made in the same way as this host's
// etcd would make it.
type PeerAnswer struct {
	Member ID     `json:"member"`
	URL    string `json:"url"`
	// Error is "" if the member answered. Otherwise it gives the likely cause.
	Error string `json:"error,omitempty"`
	// Rejects reports that TLS failed. Any other error means that the port is unreachable.
	Rejects bool `json:"rejects,omitempty"`
	// Dated has the same meaning as in Fault.
	Dated bool `json:"dated,omitempty"`
	// Certificate is the file that was presented to a member that rejected it, or "" if none was presented.
	Certificate string `json:"certificate,omitempty"`
}

func (a PeerAnswer) String() string {
	if !a.Rejects {
		return fmt.Sprintf("no answer at %s: %s", a.URL, a.Error)
	}
	return fmt.Sprintf("TLS to %s fails with this host's peer certificate %s: %s", a.URL, cmp.Or(a.Certificate, "of --peer-auto-tls"), a.Error)
}

// Peers returns the other members of this host's cluster that are known to be running. The remaining members are
// not probed, because an unrelated server may answer at their address, and must not block their removal.
func (o Observation) Peers(p Policy) []Member {
	c, _ := o.targetCluster()
	return filter.Keep(c.Members, func(m Member) bool {
		isUnclearButCaughtUp := m.Health.Following && m.Health.Unclear != ""
		runs := m.Health.Reached != "" || isUnclearButCaughtUp
		return runs && m.Started() && m.ID != o.Disk.MemberID && !overlap(m.PeerURLs, p.PeerURLs)
	})
}

// ToleratesRejections reports whether this host's etcd can work although some members reject it at their peer ports.
// etcd starts if one member answers. But a new member gets its log from the leader, so the leader must accept its
// connections, and so must at least half of the members that answer, because any of them may be the next leader.
func (o Observation) ToleratesRejections(p Policy) bool {
	peers := o.Peers(p)
	accepting, rejecting := 0, 0
	for _, a := range o.Preflight.Peers {
		_, runs := memberIn(peers, a.Member)
		leads := slices.ContainsFunc(o.Clusters, func(c Cluster) bool { return c.Leader == a.Member })
		switch {
		case !runs:
		case a.Rejects && leads:
			return false
		case a.Rejects:
			rejecting++
		case a.Error == "":
			accepting++
		}
	}

	return accepting >= rejecting
}

// checkPeerPorts refuses if the running members reject this host's etcd at their peer ports, and waits if none of
// them answers there. It only applies to a host that is about to join.
func (a admission) checkPeerPorts() *Plan {
	var silent []PeerAnswer
	peers := a.o.Peers(a.p)
	tolerated := a.o.ToleratesRejections(a.p)
	for _, answer := range a.o.Preflight.Peers {
		m, runs := memberIn(peers, answer.Member)
		failed := runs && answer.Error != ""
		excused := answer.Rejects && tolerated
		if !failed || excused {
			continue
		}
		text := fmt.Sprintf("this host's etcd could not connect to member %s: %s", describe(m), answer)
		switch {
		case !answer.Rejects:
			silent = append(silent, answer)
		case answer.Dated:
			return refuseForNow(PeerCertificate, text, "renew the certificate, or correct the clock of this host or of that member")
		default:
			return refuse(PeerCertificate, text,
				`give etcd a peer certificate like those of the members; the log of that member has the exact cause, after "rejected connection"`)
		}
	}

	if len(silent) == 0 || len(silent) < len(peers) {
		return nil
	}

	return wait(MemberUndialable, fmt.Sprintf("no member answers this host at its peer port, so this host's etcd could not start: %s", silent[0]),
		"open the peer ports of the members for this host, in their firewalls and in --listen-peer-urls")
}

// snapshotSender returns the member whose database a new member would receive: the leader, which sends its whole file.
// If the size of the leader's database is unknown, it returns the voter with the smallest one.
func (c Cluster) snapshotSender() (m Member) {
	for _, other := range c.Members {
		switch size := other.Details.DBSize; {
		case size == 0 || other.Learner:
		case other.ID == c.Leader:
			return other
		case m.Details.DBSize == 0 || size < m.Details.DBSize:
			m = other
		}
	}
	return m
}

// SizeToJoin returns the size of the database that this host would receive as a new member, or 0. Only the cluster that it
// would join counts, so that no other server can keep it out with a large size.
func (o Observation) SizeToJoin() int64 {
	if c, _ := o.clusterToJoin(); c != nil {
		return c.snapshotSender().Details.DBSize
	}
	return 0
}

// ClusterThatSendsItsLog returns the cluster that this host would join, if its leader may send a new member the whole log
// in place of its database. Before 3.6, etcd does that until 100,000 entries have been written, however large they are.
func (o Observation) ClusterThatSendsItsLog() (_ Cluster, sendsLog bool) {
	c, _ := o.clusterToJoin()
	if c == nil || c.API != "v3" || c.Version.atLeast(Version{3, 6}) {
		return Cluster{}, false
	}
	return *c, true
}

// checkQuota refuses a host whose quota would stop the writes of the cluster. If the cluster has already reached
// its own quota, this host makes nothing worse, and is allowed to replace a member.
func (a admission) checkQuota() *Plan {
	own, m := a.o.Preflight.Quota, a.c.snapshotSender()
	theirs := m.Details.DBQuota
	reachedTheirs := theirs > 0 && theirs <= own.Bytes
	alarmSaysSo := theirs == 0 && a.c.spaceWarning() != nil
	fullAlready := reachedTheirs || alarmSaysSo
	if own.Assumed || !own.ReachedBy(m.Details.DBSize) || fullAlready {
		return nil
	}

	hint := "set etcd's quota-backend-bytes on this host to the same value as on the members"
	if theirs != 0 {
		hint += fmt.Sprintf(", for example with ETCD_QUOTA_BACKEND_BYTES=%d", theirs)
	}

	return refuse(DataNoSpace, fmt.Sprintf("the database of member %s has %d bytes, and %s: "+
		"as a member, it would stop the writes of cluster %s", describe(m), m.Details.DBSize, own, a.c.ID), hint)
}
