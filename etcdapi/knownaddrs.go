package etcdapi

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// maxClusters bounds the remembered clusters, because any server can claim a new
	// cluster ID at each of its ports.
	maxClusters = 8
	// maxRemembered bounds the remembered addresses of one cluster.
	maxRemembered = 16
)

// remember stores the addresses of each cluster, for the next Look and for membership changes. An accepted
// member list replaces the stored addresses, so that removed members are forgotten.
func (a *API) remember(l *lookState, seen time.Time) {
	a.forgetUnasked(l)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.recordMembers(l)
	a.recordSlow(l)
	a.recordTimeouts(l)
	for id, b := range l.acceptedLists {
		b.observedAt = seen
		a.knownEndpoints[id], a.accepted[id] = l.endpointsOf(b), b
	}
	for _, ans := range l.answers {
		hasRoom := a.namedClusters[ans.cluster] || len(a.namedClusters) < maxClusters
		if ans.isComplete() && l.isFromNamedAddress(ans) && hasRoom {
			a.namedClusters[ans.cluster] = true
		}
		if _, accepted := l.acceptedLists[ans.cluster]; ans.isComplete() && !accepted {
			list := append(a.knownEndpoints[ans.cluster], ans.endpoint)
			a.knownEndpoints[ans.cluster] = sortedFirstN(append(list, ans.listedEndpoints()...), maxRemembered)
		}
	}
	a.forgetExcessClusters(l)
}

// forgetUnasked drops all state for the addresses that this Look did not ask. Otherwise memory would grow
// without limit: a spare host polls for months, and anyone who knows the discovery token can keep
// registering new addresses.
func (a *API) forgetUnasked(l *lookState) {
	urls := map[string]bool{}
	for c := range l.depths {
		urls[c.url] = true
	}
	a.conns.closeAllExcept(urls)
	a.resolved.expire(urls, time.Now(), idleTimeout+a.probeTimeout)
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.mayGetPassword, func(c endpoint, _ bool) bool { return !urls[c.url] })
}

// recordSlow stores the endpoints that took half of the probe timeout or more, in this Look
// or an earlier one.
func (a *API) recordSlow(l *lookState) {
	slow := map[endpoint]bool{}
	for c := range l.depths {
		slow[c] = a.slow[c]
	}
	for _, ans := range slices.Concat(l.answers, l.unconfirmed) {
		slow[ans.endpoint] = slow[ans.endpoint] || ans.slow
	}
	a.slow = slow
}

func (a *API) wasSlow(c endpoint) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.slow[c]
}

// endpointsOf returns the addresses of the listed members, and those where they answered.
func (l *lookState) endpointsOf(b acceptedList) []endpoint {
	var list []endpoint
	for _, m := range b.Members {
		list = append(list, endpointsOf(m)...)
		for _, ans := range l.answers {
			if l.isFrom(ans, b.Cluster, m) {
				list = append(list, ans.endpoint)
			}
		}
	}
	return sortedFirstN(list, maxRemembered)
}

// forgetExcessClusters drops the clusters that exceed maxClusters. It always keeps the cluster of this host's data,
// the cluster that its discovery token bootstrapped, and the clusters that the operator named.
func (a *API) forgetExcessClusters(l *lookState) {
	ids := slices.Sorted(maps.Keys(a.knownEndpoints))
	mustKeep := func(id joiner.ID) bool {
		return id == l.where.Data || l.where.Discovery.Founded(id) || a.namedClusters[id]
	}
	others := slices.DeleteFunc(slices.Clone(ids), mustKeep)
	room := max(0, maxClusters-(len(ids)-len(others)))
	for _, id := range others[min(len(others), room):] {
		delete(a.knownEndpoints, id)
		delete(a.accepted, id)
		delete(a.ledgers, id)
		delete(a.commits, id)
		delete(a.leases, id)
	}
}

// isNamed reports whether an address that the operator gave has ever led to this
// cluster.
func (a *API) isNamed(cluster joiner.ID) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.namedClusters[cluster]
}

func sortedFirstN(list []endpoint, n int) []endpoint {
	slices.SortFunc(list, compareEndpoints)
	list = slices.Compact(list)
	return slices.Clip(list[:min(len(list), n)])
}

func compareEndpoints(a, b endpoint) int {
	return cmp.Or(cmp.Compare(a.port, b.port), cmp.Compare(a.url, b.url))
}

// rememberedEndpoints returns all stored addresses in a fixed order.
func (a *API) rememberedEndpoints() []endpoint {
	a.mu.Lock()
	defer a.mu.Unlock()
	var list []endpoint
	for _, some := range a.knownEndpoints {
		list = append(list, some...)
	}
	return sortedFirstN(list, len(list))
}

// clientsOf returns the client ports that confirmed the last accepted member list of a cluster, separately
// for the leader and for the other members.
func (a *API) clientsOf(cluster joiner.ID) (leader joiner.ID, leaderPorts, others []endpoint) {
	a.mu.Lock()
	b := a.accepted[cluster]
	a.mu.Unlock()
	for _, ans := range b.witnesses {
		switch {
		case a.isRemoved(ans.endpoint):
		case slices.ContainsFunc(b.leaderAnswers, func(l answer) bool { return l.endpoint == ans.endpoint }):
			leaderPorts = append(leaderPorts, ans.endpoint)
		default:
			others = append(others, ans.endpoint)
		}
	}
	return b.Leader, leaderPorts, others
}
