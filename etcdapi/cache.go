package etcdapi

import (
	"errors"
	"maps"
	"slices"
	"syscall"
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
	b := a.lastAccepted(cluster)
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

// lastAccepted returns the most recently accepted member list of a cluster.
func (a *API) lastAccepted(cluster joiner.ID) acceptedList {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.accepted[cluster]
}

// splitByMember splits client ports into those of the given members and all others.
func (a *API) splitByMember(list []endpoint, of []joiner.ID) (others, theirs []endpoint) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, c := range list {
		if slices.Contains(of, a.memberAt[c]) {
			theirs = append(theirs, c)
		} else {
			others = append(others, c)
		}
	}
	return others, theirs
}

// updateLedgers records the results of this Look in the history of each cluster (joiner.Ledger), and adds
// to each member how long it has been unreachable or stalled.
func (a *API) updateLedgers(l *lookState, clusters []joiner.Cluster) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for i := range clusters {
		c := &clusters[i]
		if a.ledgers[c.ID] == nil {
			a.ledgers[c.ID] = &joiner.Ledger{}
		}
		e, _ := l.evidenceOn(c.ID)
		a.ledgers[c.ID].Note(joiner.Times{Now: time.Now(), Asked: l.askedAt(c.Members), Matched: e.matchedAt, Read: e.reportedAt, Aged: e.downSince.agesMeasuredAt}, c)
	}
}

// closedPortsOf returns the endpoints of a member that refused the connection in the last Look.
func (a *API) closedPortsOf(m joiner.Member) []endpoint {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(endpointsOf(m), func(c endpoint) bool { return !a.closedPorts[c] })
}

// etcd panics if its status is read while it applies its own removal (etcd-io/etcd#21966), and systemd
// would then start it again. So a member that has just been removed is not asked.

// removedGrace is how long a removed member is not asked. Its etcd normally exits within a second.
const removedGrace = 15 * time.Second

// recordMembers records which member answers at each client port, whether it speaks gRPC and is the leader,
// and which ports are closed.
func (a *API) recordMembers(l *lookState) {
	a.memberAt, a.grpc, a.leaders, a.closedPorts = map[endpoint]joiner.ID{}, map[endpoint]bool{}, map[endpoint]bool{}, map[endpoint]bool{}
	for _, ans := range l.answers {
		a.closedPorts[ans.endpoint] = errors.Is(ans.err, syscall.ECONNREFUSED)
		if ans.port == clientPort && ans.isComplete() {
			a.memberAt[ans.endpoint], a.grpc[ans.endpoint] = ans.member, ans.api == "v3"
			a.leaders[ans.endpoint] = ans.member == ans.leader
		}
	}
}

// speaksGRPC reports whether an etcd 3 answered at an endpoint in the last Look.
func (a *API) speaksGRPC(c endpoint) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.grpc[c]
}

// wasLeader reports whether the leader answered at an endpoint in the last Look.
func (a *API) wasLeader(c endpoint) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.leaders[c]
}

// markRemoved records that a member is about to be removed.
func (a *API) markRemoved(m joiner.Member) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(a.removed, func(_ endpoint, at time.Time) bool { return now.Sub(at) >= removedGrace })
	for c, id := range a.memberAt {
		if id == m.ID {
			a.removed[c] = now
		}
	}
}

// isRemoved reports whether the member at a client port was removed recently.
func (a *API) isRemoved(c endpoint) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	at, removed := a.removed[c]
	return removed && time.Since(at) < removedGrace
}
