package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// A host cannot tell its first boot from a reinstallation. Only the other hosts can, by answering. So the hosts of a
// list bootstrap only if each of them proves that it is empty (see EmptyHost). No amount of time replaces a proof, so
// the flag that allows the bootstrap can stay forever.
//
// For example, n2 and n3 are reinstalled while n1 is switched off. If they took the silence of n1 for an answer, they
// would serve an empty cluster beside the real one. Instead, they wait for n1.

// UsesInitialMembers reports whether a list that may bootstrap is the discovery source of a host with this disk.
// Otherwise the list only supplies addresses, so the conditions of a bootstrap never concern a member.
func (p Policy) UsesInitialMembers(d Disk) bool {
	isEmpty := d.State == DiskFresh || d.Unused
	return p.WhenEmpty && isEmpty && p.Restore == nil
}

// WithOneList returns the observation of a host that has probed its list both as the discovery source and as a Hint,
// with only one of the two.
//
// The list stays the discovery source, which keeps the host from joining an unrelated etcd at one of its addresses. A
// secret rules that out by itself, so a host with one joins whichever cluster runs there, however it has changed. It
// still needs the list beside a cluster of its own bootstrap, which may have no quorum until this host starts.
func (o Observation) WithOneList(p Policy) Observation {
	hasRun := len(o.Clusters) > 0 || (o.seesStartedMember() && !o.seesOwnBootstrap(p))
	switch {
	case !o.Discovery.Listed():
	case p.HasSecret && hasRun && !slices.ContainsFunc(o.Clusters, o.matchesStaticList):
		o.Discovery = Discovery{}
	case o.Discovery.Kind == KindStatic: // the Hint of SRV records adds client URLs
		o.Hints = slices.DeleteFunc(slices.Clone(o.Hints), o.Discovery.isSourceOf)
	}
	return o
}

// seesOwnBootstrap reports whether an etcd lists this host with an ID that follows from an unused token in its record.
func (o Observation) seesOwnBootstrap(p Policy) bool {
	return slices.ContainsFunc(o.Disk.unusedTokens(), func(token string) bool {
		return slices.ContainsFunc(o.Views, func(v View) bool {
			_, isListed := memberIn(v.Members, InitialMemberID(p.PeerURLs, token))
			return isListed
		})
	})
}

func (d Discovery) isSourceOf(h Hint) bool { return h.Source == d.Source }

// decideFromList decides for a host without data whose list may bootstrap, while no quorum answers.
func (b bootstrapping) decideFromList() *Plan {
	return first(
		b.checkListed,
		b.followStartedEtcd,
		b.awaitStartedCluster,
		b.checkNoPast,
		b.checkNoEarlierAnswer,
		b.checkDNSListIsComplete,
		b.checkBeforeRegistering,
		b.watchOtherSources,
		b.checkNoOtherBootstrap,
		b.awaitProofs,
		b.agreeOnToken,
	)
}

// checkListed returns nil if the list has exactly this host's name and peer URLs.
func (b bootstrapping) checkListed() *Plan {
	switch err := b.list.checkConflict(b.ownEntry); {
	case err != nil:
		return b.refuseName(err.Error(),
			advice.Of("set the name and peer URLs of this host as in the list, or choose unique ones"))
	case b.list.has(b.ownEntry):
		return nil
	case b.o.Discovery.Kind == KindSRV:
		return first(b.o.Preflight.checkStartable, b.waitAsUnlistedHost) // a record that came late needs a new run
	}
	return b.waitAsUnlistedHost()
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

	return wait(InitialMemberNotListed, fmt.Sprintf("%s has %d initial members (%s), but not %q at %q: this host waits for their cluster%s",
		b.list.source, b.list.size, b.list.names(), b.p.Name, b.p.PeerURLs, b.o.failureRemark()),
		b.o.withStaleHostsHint("start the initial members; if this host should be an initial member, "+beListed))
}

// checkNoEarlierAnswer keeps a host from bootstrapping if members have answered earlier in this run. They may have
// writes that this host acknowledged, however long they have been unreachable since.
func (b bootstrapping) checkNoEarlierAnswer() *Plan {
	if !b.o.Heard {
		return nil
	}
	return wait(ClusterUnreachable, fmt.Sprintf("%s: %s, but members of a cluster answered earlier in this run: "+
		"this host waits for them%s", b.list.source, b.list.roleText(), b.o.failureRemark()),
		"start the other members; if that was another etcd, and this cluster is new, try again")
}

// hearsOnlyListedHosts reports whether all members that the answers name are hosts of this host's list, as when those
// are wiped one after the other.
func (o Observation) hearsOnlyListedHosts() bool {
	if _, isDenied := o.accessDenial(); isDenied || len(o.Disputes) > 0 || o.Discovery.hasRegistrations() {
		return false
	}

	listed := o.Discovery.peerURLs()
	for _, h := range o.Hints { // see WithOneList
		if h.Spelled {
			listed = append(listed, h.PeerURLs...)
		}
	}

	var members []Member
	for _, c := range o.Clusters {
		members = append(members, c.Members...)
	}
	for _, v := range o.Views {
		members = append(members, v.Members...)
	}
	return !slices.ContainsFunc(members, func(m Member) bool { return !overlap(m.PeerURLs, listed) })
}

// dependsOnDNS reports whether DNS says who the initial members are.
func (d Discovery) dependsOnDNS() bool { return d.FromDNS || d.Kind == KindSRV }

// checkDNSListIsComplete waits until DNS lists as many hosts as the configured cluster size. A name gains an address as
// each host of a group boots, so without a size, the first host would find that it is the only one, and empty.
func (b bootstrapping) checkDNSListIsComplete() *Plan {
	switch {
	case !b.o.Discovery.dependsOnDNS():
		return nil
	case !b.p.hasConfiguredSize():
		return wait(InitialMembersMissing,
			fmt.Sprintf("%s: %s, but DNS may not list all hosts yet, and no cluster size is configured",
				b.list.source, b.list.roleText()),
			advice.Of("if the cluster exists, start its members; "+
				"if it is new, pass the number of its initial members as %s", flagClusterSize))
	case b.list.size >= b.p.Size:
		return nil
	}

	text := fmt.Sprintf("%s: %d of %d initial members (%s)", b.list.source, b.list.size, b.p.Size, b.list.names())
	hint := advice.Of("add the DNS records of the other initial members, or pass their number as %s", flagClusterSize)
	if b.o.Discovery.FromDNS {
		hint = advice.Of("%s; to bootstrap with fewer hosts than the size, list their addresses, or write each as NAME=HOST", hint)
	}
	return wait(InitialMembersMissing, text, hint)
}

// checkNoOtherBootstrap waits while an etcd answers whose cluster has not formed, and has none of this host's tokens.
// That etcd begins again if enough hosts prove that they lack its token: see resuming.abandonBootstrap.
func (b bootstrapping) checkNoOtherBootstrap() *Plan {
	if len(b.o.Views) == 0 {
		return nil
	}

	v := b.o.Views[0]
	if !sameURLs(peerURLsOf(v.Members), registeredURLs(b.o.Discovery.Entries)) {
		return waitForOtherList(v)
	}
	return wait(InitialMembersDiffer,
		fmt.Sprintf("%s: %s has begun to bootstrap cluster %s, of which this host has no record",
			b.list.source, v.From, v.ClusterID),
		"start the other initial members: this host joins if they get a quorum; otherwise restart etcd on that host, "+
			"through elastic-etcd, and the bootstrap begins again")
}

// waitForOtherList handles an etcd whose cluster has not formed, and has other initial members than this host's list.
func waitForOtherList(v View) *Plan {
	return wait(InitialMembersDiffer,
		fmt.Sprintf("%s serves cluster %s: it was started with another list of initial members, and waits for %q",
			v.From, v.ClusterID, shownPeerURLs(v.Members)),
		advice.Of("give all initial members the same list: on the host that has the wrong list, "+
			"run `elastic-etcd setup` again, or correct its settings and move its data away"))
}

// watchOtherSources watches the other sources of members, and the former members that this host has recorded, for the
// whole of --dead-after. The listed hosts cannot speak for members outside of the list. A host that has recorded a
// token has watched already.
func (b bootstrapping) watchOtherSources() *Plan {
	isOther := func(h Hint) bool { return !b.o.Discovery.isSourceOf(h) }
	hasOtherSources := b.p.Endpoints || b.o.KnowsUnlisted || slices.ContainsFunc(b.o.Hints, isOther)
	if !hasOtherSources || len(b.recordedTokens()) > 0 {
		return nil
	}

	if plan := b.checkNoHangingServer(); plan != nil || b.o.watchedFor() >= b.p.DeadAfter {
		return plan
	}

	plan := Plan{
		Step:   StepWatch,
		Reason: InitialMemberWatch,
		Exit:   ExitNotNow,
		Text: fmt.Sprintf("%s: %s, but the cluster may have members outside of the list: watching for them for %s%s",
			b.list.source, b.list.roleText(), b.p.DeadAfter, b.o.failureRemark()),
	}
	return plan.WithHint(advice.Of("if the cluster has run before, start its members; "+
		"if it is new, try again, or allow more time (%s)", flagTimeout))
}
