package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// This file builds the instructions that follow a restore. They name only ports and units that are known, because a
// host may run several etcds, and the usual port or unit may belong to another cluster.

// systemctlHint returns ": systemctl VERB UNIT", or "" if the unit of etcd is not known.
func (p Policy) systemctlHint(verb string) string {
	if p.Unit == "" {
		return ""
	}
	return ": systemctl " + verb + " " + p.unitName()
}

// unitName returns the name of etcd's unit, quoted for a shell. It returns the usual name if the unit is unknown.
func (p Policy) unitName() string {
	return shellQuote(strings.TrimSuffix(cmp.Or(p.Unit, "etcd"), ".service"))
}

// Restored returns the last plan of a restore. Its text says how the other hosts join.
func Restored(p Policy, o Observation, restored Plan) Plan {
	text := fmt.Sprintf("the snapshot %q is restored as cluster %s", p.Restore.File, restored.Cluster)
	steps := fmt.Sprintf("start etcd here%s; then on each other host, move the old data away (with the same data directory as here: %s), %s, and start etcd",
		p.systemctlHint("start"), p.moveAwayCommand("old"), howOthersJoin(p, o, restored))
	switch _, succeeds := SuccessionOf(p, o, restored.Cluster); {
	case !p.Group:
	case succeeds:
		text, steps = text+", which is the successor of the cluster of "+o.Discovery.Name(), stepsInGroup(p)
	case o.Discovery.Founded(restored.Cluster):
		steps = stepsInGroup(p)
	case o.Discovery.hasRegistrations():
		text += ", which the hosts of the group will not join through their token, because " + cmp.Or(p.whyNoSuccession(), "the discovery service does not know its initial members")
		fallthrough
	default:
		steps = p.suspendFirstHint() + steps + "; finally resume the group's replacements"
	}
	return Plan{Step: StepDone, Reason: RestoreDone, Exit: ExitDone, Cluster: restored.Cluster, Text: text + "; " + steps}
}

// howOthersJoin returns the settings with which the other hosts join the restored cluster. They include a size,
// because the cluster would otherwise count as full with its one member.
func howOthersJoin(p Policy, o Observation, restored Plan) string {
	there := p.settingToFindHost(o)
	switch {
	case o.Discovery.Kind == "" && o.isAmongHosts(p): // the number of hosts is the size
		return "keep its --hosts"
	case o.Discovery.hasRegistrations() && restored.Config.InitialClusterToken == o.Discovery.Token:
		there = "the same token"
	case o.Discovery.Listed() && o.Discovery.has(p.PeerURLs):
		there = "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=existing"
	case o.Discovery.Listed():
		there = "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=existing and " + there
	case o.Discovery.hasRegistrations(): // anyone who knows the old token can answer for its cluster
		return fmt.Sprintf("remove the old ELASTIC_ETCD_DISCOVERY, set %s and ELASTIC_ETCD_CLUSTER_SIZE=%d", there, formerSize(p, o))
	}
	return fmt.Sprintf("set %s and ELASTIC_ETCD_CLUSTER_SIZE=%d", there, formerSize(p, o))
}

// howToJoinRestored explains how a host, once its old data is moved away, joins the cluster that another host has
// restored.
func (o Observation) howToJoinRestored(p Policy, r Recovery) string {
	start := "start etcd" + p.systemctlHint("start")
	switch hosts, hasHosts := o.hostsHint(); {
	case o.Discovery.LeadsTo(r.Restored) && p.Group:
		return start
	case !hasHosts || o.Discovery.Kind != "":
		return "give this host the settings that elastic-etcd restore printed, and " + start
	case onHosts(r.From.URL, hosts.PeerURLs):
		return start
	}
	return fmt.Sprintf("put the host of %s into --hosts (elastic-etcd setup --hosts LIST), and %s", r.From.URL, start)
}

// isAmongHosts reports whether --hosts lists this host.
func (o Observation) isAmongHosts(p Policy) bool {
	return slices.ContainsFunc(o.Hints, func(h Hint) bool { return h.Source == SourceHosts && overlap(h.PeerURLs, p.PeerURLs) })
}

// has reports whether a list has an entry at one of these peer URLs.
func (d Discovery) has(peerURLs []string) bool {
	return slices.ContainsFunc(d.Entries, func(e Entry) bool {
		p, err := e.Peer()
		return err == nil && overlap(p.URLs, peerURLs)
	})
}

// settingToFindHost returns the setting with which other hosts find this host's etcd. It uses a client URL from this
// host's settings or from the old member at the same peer URL. If there is none, it uses the peer URL.
func (p Policy) settingToFindHost(o Observation) string {
	if url := p.ClientURLHere(o); url != "" {
		return "ELASTIC_ETCD_ENDPOINTS=" + url
	}
	name := cmp.Or(plainName.FindString(p.Name), "restored") // only the URL of a hint counts
	return "ELASTIC_ETCD_INITIAL_CLUSTER=" + name + "=" + p.PeerURLs[0]
}

// ClientURLHere returns a client URL of this host's etcd after a restore, or "" if none is known.
func (p Policy) ClientURLHere(o Observation) string {
	urls := slices.Clone(p.ClientURLs)
	for _, m := range slices.Concat(o.Disk.Members, p.Former) {
		if overlap(m.PeerURLs, p.PeerURLs) {
			urls = append(urls, m.ClientURLs...)
		}
	}
	if i := slices.IndexFunc(urls, p.isReachedAt); i >= 0 {
		return urls[i]
	}
	return ""
}

// isReachedAt reports whether other hosts reach this host at a client URL. A loopback address would lead them to
// themselves, and the address of another host may belong to a proxy or come from a copied setting.
func (p Policy) isReachedAt(client string) bool {
	_, err := PeerURLs([]string{client})
	isConfigured := !Loopback(client) && slices.Contains(p.ClientURLs, client)
	leadsHere := onHosts(client, p.PeerURLs) || isConfigured
	return err == nil && leadsHere
}

// formerSize returns the size of the cluster before it was lost. The snapshot may have been taken while a member
// was missing.
func formerSize(p Policy, o Observation) int {
	switch {
	case p.hasConfiguredSize():
		return p.Size
	case o.Discovery.Size > 1:
		return o.Discovery.Size
	}
	return max(p.Restore.Members, 3)
}
