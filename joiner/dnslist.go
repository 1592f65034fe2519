package joiner

import "fmt"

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
func (f bootstrapping) waitForMoreDNSRecords() *Plan {
	text := fmt.Sprintf("%s: %d of %d initial members (%s)", f.list.source, f.list.size, f.p.Size, f.list.names())
	hint := advise("add the DNS records of the other initial members, or pass their number as %s", flagClusterSize)
	if f.o.Discovery.FromDNS {
		hint = advise("%s; to bootstrap with fewer hosts than the size, list their addresses, or write each as NAME=HOST", hint)
	}
	return wait(FoundersMissing, text, hint)
}

// awaitStableDNS watches until DNS has returned the same list for the whole of --dead-after. A bootstrap record does
// not shorten this watch, because the record does not say which list the host saw when it wrote the record.
func (f bootstrapping) awaitStableDNS() *Plan {
	if !f.o.Discovery.dependsOnDNS() || f.o.watchedFor() >= f.p.DeadAfter {
		return nil
	}
	plan := Plan{Step: StepWatch, Reason: FounderWatch, Exit: ExitNotNow,
		Text: fmt.Sprintf("%s: %s, but DNS may not list all hosts yet: waiting until its answer has stayed the same for %s", f.list.source, f.list.roleText(), f.p.DeadAfter)}
	return plan.withHint(advise("try again, or allow more time (%s); if the answer keeps changing, use a discovery token: elastic-etcd discovery new", flagTimeout))
}

// dnsWarning warns a host that is about to bootstrap a cluster from a list in DNS.
func (o Observation) dnsWarning(p Policy) (text string, warn bool) {
	bootstraps := o.Disk.State == DiskFresh && len(o.Clusters) == 0
	if !bootstraps || !o.Discovery.dependsOnDNS() {
		return "", false
	}
	return DNSBootstrapWarning(p), true
}

// DNSBootstrapWarning states when initial members that are listed in DNS can bootstrap two clusters.
func DNSBootstrapWarning(p Policy) string {
	risk := "hosts that get different answers can bootstrap two clusters, and without --cluster-size an incomplete answer cannot be recognized"
	if p.hasConfiguredSize() {
		risk = fmt.Sprintf("if there are more than %d hosts, those that get different answers can bootstrap two clusters", p.Size)
	}
	return "the initial members come from DNS: " + risk + ". A discovery token has no such limit: elastic-etcd discovery new"
}
