package joiner

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// WhyNot returns the plan that explains why no cluster of this host was found, with its
// exit code.
func WhyNot(p Policy, o Observation) Plan { return *whyNot(p, o) }

func whyNot(p Policy, o Observation) *Plan {
	s := searching{p, o}
	if plan := o.Disk.Unmounted.refusal(); plan != nil {
		return plan
	}

	if len(o.joinableClusters()) > 1 && o.Disk.State != DiskData {
		return s.refuseAmbiguousClusters()
	}

	if plan := o.awaitAgreement(); plan != nil {
		return plan
	}

	if plan := s.handleForeignCluster(); plan != nil && o.Disk.State != DiskData {
		return plan
	}

	if o.Discovery.Kind == "" && !p.Endpoints && len(o.Views) == 0 && o.Disk.State != DiskData {
		return s.decideWithoutDiscovery()
	}

	if o.Discovery.Error != "" && len(o.Views) == 0 {
		return s.explainDenial(o.Discovery.waitForDiscovery())
	}

	if o.Discovery.Missing && o.Contacts == 0 {
		return wait(ClusterUnreachable, "no address of a member is known: "+o.Discovery.failureText(),
			advice.Of("check the URL of the token, or pass %s", flagEndpoints))
	}

	return explain(s.waitForOwnQuorum(), s.explainDenial, s.describeOutage, o.shortenFailure)
}

func (d Discovery) waitForDiscovery() *Plan {
	if d.FromDNS {
		return wait(DiscoveryDown, d.Error, "check the DNS records of that name, and the DNS servers of this host")
	}
	if d.Kind == KindBucket {
		return wait(DiscoveryDown, d.Name()+" cannot be used: "+d.Error, bucketHint)
	}
	return wait(DiscoveryDown, "no answer from the discovery service: "+d.Error,
		advice.Of("check the %s flags, the service itself, and any HTTP proxy (HTTP_PROXY, HTTPS_PROXY, NO_PROXY)", flagDiscovery))
}

// seesStartedMember reports whether any view lists a member that has run. In that case a cluster exists, and this host
// must not bootstrap another one.
func (o Observation) seesStartedMember() bool {
	_, found := o.startedView()
	return found
}

// startedView returns the first view that lists a member that has run.
func (o Observation) startedView() (View, bool) {
	return find(o.Views, func(v View) bool { return slices.ContainsFunc(v.Members, Member.Started) })
}

// countText returns a number with its noun, such as "1 member" or "3 members".
func countText(n int, singular, plural string) string {
	if n == 1 {
		return "1 " + singular
	}
	return fmt.Sprintf("%d %s", n, plural)
}

func waitForQuorum(o Observation) *Plan {
	v, lives := o.startedView()
	if !lives && o.Contacts == 0 {
		return wait(ClusterUnreachable, "no address of a member is known"+o.failedSourcesRemark(),
			advice.Of("check why the sources of members return none, or pass %s", flagEndpoints))
	}

	if !lives {
		return wait(ClusterUnreachable, fmt.Sprintf("no member answers at %s%s%s%s",
			countText(o.Contacts, "address", "addresses"), o.otherClusterRemark(), o.failureRemark(), o.failedSourcesRemark()),
			adviseStart("start the members, or check the addresses", o.withStaleHostsHint("a running member without a quorum may answer at its peer URLs only")))
	}

	if i := slices.IndexFunc(o.Views, func(v View) bool { return v.Claims }); i >= 0 {
		return waitForConfirmedQuorum(o, o.Views[i])
	}

	short := "the cluster has no quorum, so nothing is changed"
	if o.quotedFailure().URL != v.From { // the failure of the member that answers only repeats that
		short += o.failureRemark()
	}

	return wait(ClusterNoQuorum, fmt.Sprintf("cluster %s has no quorum (%s answers): nothing is changed without a quorum%s",
		v.ClusterID, v.From, o.failureRemark()),
		adviseStart("start its other members", advice.Of("if most of them are lost for good, "+
			"recover it on a host that has its data: `elastic-etcd recover --help`").If(advice.HostsLost))).
		summarized(short)
}

// waitForConfirmedQuorum handles a member that claims to have a quorum, which too few other members confirm.
func waitForConfirmedQuorum(o Observation, v View) *Plan {
	return wait(ClusterNoQuorum,
		fmt.Sprintf("%s lists the members of cluster %s, but this host cannot get a quorum of them to confirm the list: "+
			"nothing is changed without a quorum%s", v.From, v.ClusterID, o.failureRemark()),
		advice.Of("let this host reach the client URLs of the members (if they are not listed, pass %s), "+
			"or pass the CA of the cluster (%s)", flagClientPort, flagCACert))
}

// failureRemark quotes the error of one failed address.
func (o Observation) failureRemark() string {
	if len(o.Failures) == 0 {
		return ""
	}
	f := o.quotedFailure()
	return fmt.Sprintf(" (%s: %s)", f.URL, f.Error)
}

// quotedFailure prefers an address that denies access, because a server is running there.
func (o Observation) quotedFailure() Failure {
	if len(o.Failures) == 0 {
		return Failure{}
	}
	return o.Failures[max(0, slices.IndexFunc(o.Failures, func(f Failure) bool { return f.Denied != "" }))]
}

func (o Observation) failedSourcesRemark() string {
	return strings.Join(append([]string{""}, o.hintErrors()...), "; ")
}

func (o Observation) hintErrors() []string {
	failed := filter.Keep(o.Hints, func(h Hint) bool { return h.Error != "" })
	return mapped(failed, func(h Hint) string { return SourceName(h.Source) + ": " + h.Error })
}

// The etcd of an initial member runs before its cluster has a quorum. If that member was given a different list than
// the others, for example through a typing error, its cluster has another ID and never forms. Such a cluster has lost
// nothing, so no rule may advise recovering it, or prefer it to a cluster that has a quorum. Such a cluster is called
// unformed.

// unformedView returns the view of an initial member of this cluster, if initial members answer and none of them knows
// of a member that has ever served clients.
func (o Observation) unformedView(id ID) (View, bool) {
	views := filter.Keep(o.Views, func(v View) bool { return v.ClusterID == id })
	if len(views) == 0 || (Observation{Views: views}).seesStartedMember() {
		return View{}, false
	}
	return views[0], true
}

// clusterFormedInstead returns the cluster that has a quorum at the configured addresses, if the cluster of this host's
// data has never formed.
func (o Observation) clusterFormedInstead() (Cluster, bool) {
	if _, unformed := o.unformedView(o.Disk.ClusterID); !unformed {
		return Cluster{}, false
	}
	return find(o.Clusters, func(c Cluster) bool { return c.Named || o.Discovery.LeadsTo(c.ID) })
}

// ForeignData explains that this host's data does not belong to c, the cluster that a status shows.
func ForeignData(p Policy, o Observation, c Cluster) Plan {
	if left := resumingOf(p, o).checkNotLeftBehind(); left != nil && left.Reason == RecoveredWithoutUs {
		return *refuse(DataForeign, left.Text, left.Advice())
	}

	v, unformed := o.unformedView(o.Disk.ClusterID)
	if !unformed {
		return *refuse(DataForeign, fmt.Sprintf("the data directory belongs to cluster %s, of which no member was found, not to cluster %s", o.Disk.ClusterID, c.ID),
			advice.Of("if this host was set up with a wrong list of hosts, "+
				"run `elastic-etcd setup` again with the right one; without setup, correct the list; "+
				"elastic-etcd plan shows what a start of etcd does with this data"))
	}
	return *refuse(DataForeign,
		fmt.Sprintf("cluster %s has a quorum, but the data directory belongs to another cluster, %s, which has not formed: "+
			"this host tried to bootstrap it with the initial members %q", c.ID, v.ClusterID, shownPeerURLs(v.Members)),
		advice.Of("run `elastic-etcd setup` again with the same --hosts as on the others; without setup, "+
			"correct the list, stop etcd, move the data away, and start etcd again: %s", p.moveAway("unformed")))
}

// waitForOwnQuorum is like waitForQuorum, but for a command that inspects this host's cluster. It ignores the members of
// other clusters that have a quorum, because they say nothing about this one.
func (s searching) waitForOwnQuorum() *Plan {
	if s.o.Disk.State == DiskData {
		s.o.Views = filter.Drop(s.o.Views, func(v View) bool {
			_, quorate := s.o.cluster(v.ClusterID)
			return quorate && v.ClusterID != s.o.Disk.ClusterID
		})
	}
	return explain(waitForQuorum(s.o), s.explainUnformed, s.explainNewGroup)
}

// explainNewGroup says if the token at a discovery service suggests that a group, of which no member answers, has never
// formed. A bucket has better evidence.
func (s searching) explainNewGroup(plan *Plan) *Plan {
	d := s.o.Discovery
	_, hasRun := d.usedBy()
	mayBeNew := s.p.Group && d.hasRegistrations() && d.Kind != KindBucket && d.Size > 0 && !hasRun
	switch {
	case !mayBeNew || len(s.o.Views) > 0 || s.o.Disk.State == DiskData:
	case d.freeSlots() > 0:
		return wait(ClusterUnreachable, fmt.Sprintf("according to %s, "+
			"the cluster has not been bootstrapped: %d of %d initial members are registered", d.Name(), len(d.Entries), d.Size),
			advice.Of("launch the other initial members; %s", newTokenHint))
	case len(d.Entries) == d.Size:
		plan.Text += "; if the initial members were destroyed before their cluster formed, the group needs a new token"
	}

	return plan
}

var newTokenHint = advice.Of("if the registered hosts were destroyed, " +
	"and no cluster has ever run with this token, replace all hosts with ones that have a new token: " +
	"`elastic-etcd discovery new`")

// explainUnformed replaces the message "no member answers" if an initial member does answer and is waiting for the
// others.
func (s searching) explainUnformed(plan *Plan) *Plan {
	id, _ := s.o.Discovery.bootstrappedID()
	_, hasRun := s.o.Discovery.usedBy()
	mayBeNewGroup := s.p.Group && s.o.Discovery.hasRegistrations() && !hasRun
	if v, unformed := s.o.unformedView(id); unformed && mayBeNewGroup && plan.Reason == ClusterUnreachable {
		return wait(ClusterUnreachable, unformedText(v),
			advice.Of("if the other initial members still exist, start them, and open their peer ports; %s",
				newTokenHint))
	}

	i := slices.IndexFunc(s.o.Views, func(v View) bool { return (Cluster{Members: v.Members}).lists(s.p.PeerURLs) })
	if plan.Reason != ClusterUnreachable || s.o.Discovery.Kind != "" || i < 0 || s.o.seesStartedMember() {
		return plan
	}

	text := unformedText(s.o.Views[i])
	if s.o.Disk.State == DiskData {
		start := "start the other initial members with the same list"
		if !s.p.WhenEmpty {
			start += " (if they have never run, with --new)"
		}
		return wait(ClusterUnreachable, text, adviseStart(start+", and open their peer ports", advice.Of("if this list is wrong, "+
			"run `elastic-etcd setup` again with the right one; without setup, correct it and move the data away")))
	}

	return wait(ClusterUnreachable, text+"; this host is one of them, but was started without --new",
		"if the cluster has run before, start its other members; if it is new, each initial member needs --new")
}

func unformedText(v View) string {
	return fmt.Sprintf("cluster %s has not formed yet, according to %s, which is waiting for a majority of the initial members %q",
		v.ClusterID, v.From, shownPeerURLs(v.Members))
}

func peerURLsOf(members []Member) (urls []string) {
	for _, m := range members {
		urls = append(urls, m.PeerURLs...)
	}
	return urls
}

// shownPeerURLs returns the peer URLs of a member list for a message. The list may be forged, so its length is limited.
func shownPeerURLs(members []Member) []string {
	return sorted(peerURLsOf(members[:min(len(members), MaxDiscoverySize)]))
}
