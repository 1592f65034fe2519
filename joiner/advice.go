package joiner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The advice after a restore names only what is known. A host may run several etcds, so a usual port
// or the usual unit may be that of another cluster.

// systemctl returns ": systemctl VERB UNIT", or "" if the unit of etcd is not known.
func (p Policy) systemctl(verb string) string {
	if p.Unit == "" {
		return ""
	}
	return ": systemctl " + verb + " " + p.unitName()
}

// unitName returns the unit of etcd as a word of a command, or the usual name if it is not known.
func (p Policy) unitName() string {
	return shellWord(strings.TrimSuffix(cmp.Or(p.Unit, "etcd"), ".service"))
}

// Restored returns the last plan of a restore. Its text says how the other hosts join.
func Restored(p Policy, o Observation, restored Plan) Plan {
	text := fmt.Sprintf("the snapshot %q is restored as cluster %s", p.Restore.File, restored.Cluster)
	steps := fmt.Sprintf("start etcd here%s; then on each other host, move the old data away (with the same data directory as here: %s), %s, and start etcd",
		p.systemctl("start"), p.moveAway("old"), othersJoin(p, o, restored))
	switch _, succeeds := SuccessionOf(p, o, restored.Cluster); {
	case !p.Group:
	case succeeds:
		text, steps = text+", which is the successor of the cluster of "+o.Discovery.Name(), stepsInGroup(p)
	case o.Discovery.Founded(restored.Cluster):
		steps = stepsInGroup(p)
	case o.Discovery.registers():
		text += ", which the hosts of the group will not join through their token, because " + cmp.Or(p.noSuccessor(), "the discovery service does not know its initial members")
		fallthrough
	default:
		steps = p.suspendFirst() + steps + "; finally resume the group's replacements"
	}
	return Plan{Step: StepDone, Reason: RestoreDone, Exit: ExitDone, Cluster: restored.Cluster, Text: text + "; " + steps}
}

// othersJoin returns the settings that lead the other hosts to the restored cluster.
// Without a size, it would be full with its one member.
func othersJoin(p Policy, o Observation, restored Plan) string {
	there := p.leadsHere(o)
	switch {
	case o.Discovery.Kind == "" && o.amongHosts(p): // their number is the size
		return "keep its --hosts"
	case o.Discovery.registers() && restored.Config.InitialClusterToken == o.Discovery.Token:
		there = "the same token"
	case o.Discovery.Listed() && o.Discovery.has(p.PeerURLs):
		there = "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=existing"
	case o.Discovery.Listed():
		there = "ELASTIC_ETCD_INITIAL_CLUSTER_STATE=existing and " + there
	case o.Discovery.registers(): // anyone who knows the old token can answer for its cluster
		return fmt.Sprintf("remove the old ELASTIC_ETCD_DISCOVERY, set %s and ELASTIC_ETCD_CLUSTER_SIZE=%d", there, formerSize(p, o))
	}
	return fmt.Sprintf("set %s and ELASTIC_ETCD_CLUSTER_SIZE=%d", there, formerSize(p, o))
}

// toRestored says how a host whose old data is moved away joins the cluster that another host has
// restored.
func (o Observation) toRestored(p Policy, r Recovery) string {
	start := "start etcd" + p.systemctl("start")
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

// amongHosts reports whether --hosts lists this host.
func (o Observation) amongHosts(p Policy) bool {
	return slices.ContainsFunc(o.Hints, func(h Hint) bool { return h.Source == SourceHosts && overlap(h.PeerURLs, p.PeerURLs) })
}

// has reports whether a list has an entry at one of these peer URLs.
func (d Discovery) has(peerURLs []string) bool {
	return slices.ContainsFunc(d.Entries, func(e Entry) bool {
		p, err := e.Peer()
		return err == nil && overlap(p.URLs, peerURLs)
	})
}

// leadsHere returns the setting with which other hosts find this host's etcd: by a client URL that
// its settings or the old member at its peer URL have, or else by that peer URL.
func (p Policy) leadsHere(o Observation) string {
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
	if i := slices.IndexFunc(urls, p.reachedAt); i >= 0 {
		return urls[i]
	}
	return ""
}

// reachedAt reports whether a client URL leads other hosts here. A loopback address leads them to
// themselves, and the address of another host may be that of a proxy or a copied setting.
func (p Policy) reachedAt(client string) bool {
	_, err := PeerURLs([]string{client})
	return err == nil && (onHosts(client, p.PeerURLs) || !Loopback(client) && slices.Contains(p.ClientURLs, client))
}

// formerSize returns the size of the cluster before its loss. A snapshot may be of a time
// when a member was missing.
func formerSize(p Policy, o Observation) int {
	switch {
	case p.sized():
		return p.Size
	case o.Discovery.Size > 1:
		return o.Discovery.Size
	}
	return max(p.Restore.Members, 3)
}
