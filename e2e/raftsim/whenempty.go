package raftsim

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// fixedHosts are hosts that have --bootstrap-when-empty for their whole life.
type fixedHosts struct {
	list joiner.Discovery
	past map[string]joiner.Past // by peer URL
}

// addInitialMembers completes the observation of a host with --bootstrap-when-empty.
func (h *host) addInitialMembers(o joiner.Observation) joiner.Observation {
	for _, a := range h.answers { // an etcd that has no quorum yet answers at its peer port
		if v := (joiner.View{ClusterID: a.Cluster, Members: a.Members}); a.Alone && !listsStartedMember(v) {
			v.From, v.PeerVerified = a.from.url, a.Verified
			o.Views = append(o.Views, v)
		}
	}

	o = o.WithInitialMembers(h.policy, h.c.fixed.list)
	o.Past = h.c.fixed.past[h.policy.PeerURLs[0]]
	return o
}

// remembersCluster says why a listed host knows that its cluster has run, or returns "".
func (c *Cluster) remembersCluster(url string) string {
	if s := c.serverAt(url); s != nil && slices.ContainsFunc(s.memberList(), joiner.Member.Started) {
		return url + " has data"
	}
	if c.fixed.past[url] != (joiner.Past{}) {
		return url + " has a past"
	}
	return ""
}

// findReasonToWait says why no host with --bootstrap-when-empty may bootstrap now, or returns "".
func (c *Cluster) findReasonToWait() string {
	for _, e := range c.fixed.list.Entries {
		_, url, _ := strings.Cut(e.Value, "=")
		if reason := c.remembersCluster(url); reason != "" {
			return reason
		}
	}
	return ""
}

// checkAllWereEmpty checks a decision to bootstrap against what was true when its observation began.
func (h *host) checkAllWereEmpty(d joiner.Decision) {
	bootstraps := d.Plan.Reason == joiner.Found && len(d.Observation.Clusters) == 0
	if bootstraps && h.reasonToWait != "" {
		h.c.violation("%s bootstraps, although %s", d.Policy.Name, h.reasonToWait)
	}
}
