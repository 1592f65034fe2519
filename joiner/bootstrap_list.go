package joiner

import (
	"fmt"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// checkStaticList applies the additional rules for static lists. A list has no registration step, so a host writes its
// bootstrap record only after it has watched for the other initial members. Once the record exists, the general
// rules apply.
func (b bootstrapping) checkStaticList() *Plan {
	if !b.o.Discovery.Listed() {
		return nil
	}

	if err := b.list.checkConflict(b.ownEntry); err != nil {
		return b.refuseName(err.Error(), advice.Of("set the name and peer URLs of this host as in the list, or choose unique ones"))
	}

	switch {
	case !b.list.has(b.ownEntry) && b.o.Discovery.Kind == KindSRV:
		return first(b.o.Preflight.checkStartable, b.waitAsUnlistedHost) // a record that came late needs a new run
	case !b.list.has(b.ownEntry):
		return b.waitAsUnlistedHost()
	case b.p.WhenEmpty:
		return b.checkAllEmpty()
	case b.p.Size > b.list.size && b.o.Discovery.dependsOnDNS():
		return b.waitForMoreDNSRecords()
	case b.hasRecord():
		return b.awaitStableDNS()
	case b.o.seesStartedMember():
		return waitForQuorum(b.o)
	case b.hasSpentRecord():
		return b.waitAfterLostDisk()
	}

	return first(b.checkNoEarlierAnswer, b.checkBeforeRegistering, b.checkNoHangingServer, b.watchForMembers, b.awaitStableDNS, b.recordAfterWatch)
}

func (b bootstrapping) recordAfterWatch() *Plan {
	plan := b.list.recordStep(b.ownEntry)
	if b.allProveEmpty() {
		plan.Text += "; the others have proved that they have no data"
	}
	return plan
}

// checkNoEarlierAnswer keeps an initial member without a record from bootstrapping if members have answered earlier
// in this run. They may have writes that this host acknowledged, however long they have been unreachable since.
func (b bootstrapping) checkNoEarlierAnswer() *Plan {
	if !b.o.Heard {
		return nil
	}

	start := advice.Of("start the other members")
	if !b.p.WhenEmpty {
		start = advice.Of("%s, and %s", start, b.o.Discovery.howToDisableBootstrap("pass "))
	}
	return wait(ClusterUnreachable, fmt.Sprintf("%s: %s, but members of a cluster answered earlier in this run: "+
		"this host waits for them%s", b.list.source, b.list.roleText(), b.o.failureRemark()),
		advice.Of("%s; if that was another etcd, and this cluster is new, try again", start))
}

// watchForMembers watches for other members for the whole of --dead-after before an initial member without a record
// bootstraps. This host may have lost its disk, and the others may be about to start with writes that it acknowledged.
// While a server denies access, the watch does not end, because that server may be a member. It ends early if all
// other hosts prove that they have no data (see EmptyHost).
func (b bootstrapping) watchForMembers() *Plan {
	_, barred := b.o.accessDenial()
	watchedLongEnough := b.o.watchedFor() >= b.p.DeadAfter && !barred
	if !b.o.mayHaveOthers(b.p) || watchedLongEnough || b.allProveEmpty() {
		return nil
	}

	seen := b.o.failureRemark()
	if b.exchangesProofs() {
		seen = b.missingProofsRemark()
	}

	if text, unreached := (warner{b.p, b.o}).unreachedHostsWarning(); unreached {
		seen = "; " + text
	}

	plan := Plan{
		Step:   StepWatch,
		Reason: FounderWatch,
		Exit:   ExitNotNow,
		Text: fmt.Sprintf("%s: %s, and no record proves that its etcd never ran: watching for other members for %s%s",
			b.list.source, b.list.roleText(), b.p.DeadAfter, seen),
	}
	return plan.WithHint(advice.Of("if the cluster has run before, start the other members first, and %s; "+
		"if it is new, try again, or allow more time (%s)", b.o.Discovery.howToDisableBootstrap("pass "), flagTimeout))
}

// mayHaveOthers reports whether the cluster of a static list may have other members than this host.
func (o Observation) mayHaveOthers(p Policy) bool {
	return o.Discovery.Size > 1 || o.mayHaveUnlisted(p)
}

// mayHaveUnlisted reports whether the cluster of a static list may have grown since its bootstrap, because its size
// allows that or other sources name members.
func (o Observation) mayHaveUnlisted(p Policy) bool {
	mayGrow := p.Group || p.Size > max(o.Discovery.Size, 1) || p.Size == 0 // zero is no limit
	return mayGrow || p.Endpoints || len(o.Hints) > 0
}

// staticListWarning warns about a static list with --initial-cluster-state=new, because only files on this host's disk
// show that the host has bootstrapped before. If it loses that disk, it may bootstrap again.
func (w warner) staticListWarning() (text string, warn bool) {
	if !w.o.Discovery.Listed() || w.p.WhenEmpty || !w.o.mayHaveOthers(w.p) {
		return "", false
	}
	mend := "--initial-cluster-state=new is set: set it to existing once the cluster is running"
	if w.o.Discovery.Source == SourceHosts {
		mend = "--new is given: leave it out once the cluster is running (on a host that was configured with setup, this is automatic)"
	}
	risk := "an initial member that loses its disk, and reaches no other member during --dead-after, bootstraps a second cluster without the acknowledged writes"
	if namesNoOthers := w.o.Discovery.Size == 1 && !w.p.Endpoints && len(w.o.Hints) == 0; namesNoOthers && !w.o.Discovery.FromDNS {
		risk = "this host bootstraps a second cluster if it loses its disk, even while the others run, because the list contains none of their addresses"
	}
	return fmt.Sprintf("%s can bootstrap a cluster, because %s. Otherwise %s", w.o.Discovery.Name(), mend, risk), true
}

func (b bootstrapping) waitAsUnlistedHost() *Plan {
	if b.o.seesStartedMember() {
		return waitForQuorum(b.o)
	}

	beListed := "add its name and peer URLs to the list exactly as shown"
	if b.o.Discovery.Kind == KindSRV {
		beListed = "it needs an SRV record (in _etcd-server-ssl for https, in _etcd-server for http) " +
			"whose target resolves to this host only, and a peer URL with that target and port"
	}

	return wait(FounderNotListed, fmt.Sprintf("%s has %d initial members (%s), but not %q at %q: this host waits for their cluster%s",
		b.list.source, b.list.size, b.list.names(), b.p.Name, b.p.PeerURLs, b.o.failureRemark()),
		b.o.withStaleHostsHint("start the initial members; if this host should be an initial member, "+beListed))
}

// recordLateInitialMember writes the bootstrap record of an initial member of a static list that starts after the
// others have formed a quorum. Its member entry has never been used, but the host had no chance to write the record
// before the quorum formed.
func (j joining) recordLateInitialMember(m Member) *Plan {
	d, r := j.o.Discovery, j.o.Disk.Record
	if !d.Listed() || m.Started() || m.Health.Match > 0 || j.c.ProgressUnknown != "" {
		return nil
	}
	mine := Registration(j.p.Name, j.p.PeerURLs, d.Token)
	l, err := initialMembersOf(d)
	hasRecord := r != nil && r.Token == d.Token
	if err != nil || !l.has(mine) || l.clusterID() != j.c.ID || hasRecord {
		return nil
	}
	return l.recordStep(mine)
}

// A list of initial members that comes from DNS is not necessarily the same on all hosts. A name gains an address
// as each host of a group boots, and a cache may serve an older answer. Hosts with different lists bootstrap
// different clusters, and each of these may get a quorum, such as {n1} and {n1, n2, n3}.
//
// If the size is configured and there are no more hosts than that, an answer with that many addresses is the only
// complete one, so all hosts use the same list. In any other case, a host waits until the answer has stopped changing.
// That makes equal lists likely but not certain, so the host logs a warning.

// dependsOnDNS reports whether DNS says who the initial members are.
func (d Discovery) dependsOnDNS() bool { return d.FromDNS || d.Kind == KindSRV }

// waitForMoreDNSRecords waits until DNS lists as many hosts as the configured cluster size.
func (b bootstrapping) waitForMoreDNSRecords() *Plan {
	text := fmt.Sprintf("%s: %d of %d initial members (%s)", b.list.source, b.list.size, b.p.Size, b.list.names())
	hint := advice.Of("add the DNS records of the other initial members, or pass their number as %s", flagClusterSize)
	if b.o.Discovery.FromDNS {
		hint = advice.Of("%s; to bootstrap with fewer hosts than the size, list their addresses, or write each as NAME=HOST", hint)
	}
	return wait(FoundersMissing, text, hint)
}

// awaitStableDNS watches until DNS has returned the same list for the whole of --dead-after. A bootstrap record does
// not shorten this watch, because the record does not say which list the host saw when it wrote the record.
func (b bootstrapping) awaitStableDNS() *Plan {
	if !b.o.Discovery.dependsOnDNS() || b.o.watchedFor() >= b.p.DeadAfter {
		return nil
	}
	plan := Plan{
		Step:   StepWatch,
		Reason: FounderWatch,
		Exit:   ExitNotNow,
		Text: fmt.Sprintf("%s: %s, but DNS may not list all hosts yet: waiting until its answer has stayed the same for %s",
			b.list.source, b.list.roleText(), b.p.DeadAfter),
	}
	return plan.WithHint(advice.Of("try again, or allow more time (%s); if the answer keeps changing, "+
		"use a discovery token: `elastic-etcd discovery new`", flagTimeout))
}

// dnsWarning warns a host that is about to bootstrap a cluster from a list in DNS.
func (w warner) dnsWarning() (text string, warn bool) {
	bootstraps := w.o.Disk.State == DiskFresh && len(w.o.Clusters) == 0
	if !bootstraps || !w.o.Discovery.dependsOnDNS() {
		return "", false
	}
	return DNSBootstrapWarning(w.p), true
}

// DNSBootstrapWarning states when initial members that are listed in DNS can bootstrap two clusters.
func DNSBootstrapWarning(p Policy) string {
	risk := "hosts that get different answers can bootstrap two clusters, and without --cluster-size an incomplete answer cannot be recognized"
	if p.hasConfiguredSize() {
		risk = fmt.Sprintf("if there are more than %d hosts, those that get different answers can bootstrap two clusters", p.Size)
	}
	return "the initial members come from DNS: " + risk + ". A discovery token has no such limit: elastic-etcd discovery new"
}
