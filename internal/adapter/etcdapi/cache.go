package etcdapi

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// maxClusters bounds the remembered clusters, because any server can claim a new
	// cluster ID at each of its ports.
	maxClusters = 8
	// maxRemembered bounds the remembered addresses of one cluster.
	maxRemembered = 16
)

// cache is what an API remembers from one poll to the next.
type cache struct {
	wallClock func() time.Time // the wall clock, which also advances while the machine is suspended

	mu sync.Mutex // protects the fields below

	accepted       map[joiner.ID]acceptedList // the most recently accepted member list of each cluster
	knownEndpoints map[joiner.ID][]endpoint
	namedClusters  map[joiner.ID]bool // the clusters that were found at an address that the operator gave
	ledgers        map[joiner.ID]*joiner.Ledger
	commits        map[joiner.ID]commits
	leases         map[joiner.ID]int64       // the lease of the membership lock that was last seen
	lockFailures   map[joiner.ID]lockFailure // why the membership lock could not be written
	authorized     map[joiner.ID]bool        // the clusters whose membership our user is allowed to change

	memberAt    map[endpoint]joiner.ID // the member found at each client port by the last poll
	ports       map[endpoint]portState
	slow        map[endpoint]bool      // endpoints that took half of the probe timeout or more
	removed     map[endpoint]time.Time // when the member at this client port was removed
	timedOut    map[endpoint]error     // why there was no answer
	lateAnswers []answer               // answers of timed-out endpoints that arrived since the last poll
}

func newCache() *cache {
	return &cache{
		wallClock:      func() time.Time { return time.Now().Round(0) },
		accepted:       map[joiner.ID]acceptedList{},
		knownEndpoints: map[joiner.ID][]endpoint{},
		namedClusters:  map[joiner.ID]bool{},
		ledgers:        map[joiner.ID]*joiner.Ledger{},
		commits:        map[joiner.ID]commits{},
		leases:         map[joiner.ID]int64{},
		lockFailures:   map[joiner.ID]lockFailure{},
		authorized:     map[joiner.ID]bool{},
		removed:        map[endpoint]time.Time{},
		timedOut:       map[endpoint]error{},
	}
}

// remember stores the addresses of each cluster, for the next poll and for membership changes. An accepted
// member list replaces the stored addresses, so that removed members are forgotten.
func (c *cache) remember(f *findings, seen time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recordMembers(f)
	c.recordSlow(f)
	c.recordTimeouts(f)
	for id, b := range f.acceptedLists {
		b.observedAt = seen
		c.knownEndpoints[id], c.accepted[id] = f.endpointsOf(b), b
	}

	for _, ans := range f.answers {
		hasRoom := c.namedClusters[ans.cluster] || len(c.namedClusters) < maxClusters
		if ans.isComplete() && f.targets.isFromNamedAddress(ans) && hasRoom {
			c.namedClusters[ans.cluster] = true
		}
		if _, accepted := f.acceptedLists[ans.cluster]; ans.isComplete() && !accepted {
			list := append(c.knownEndpoints[ans.cluster], ans.endpoint)
			c.knownEndpoints[ans.cluster] = sortedFirstN(append(list, ans.listedEndpoints()...), maxRemembered)
		}
	}

	c.forgetExcessClusters(f)
}

// portState is what the last poll found at an endpoint.
type portState struct {
	closed     bool // it refused the connection
	speaksGRPC bool // an etcd 3 answered
	isLeader   bool
}

func (c *cache) recordMembers(f *findings) {
	c.memberAt = map[endpoint]joiner.ID{}
	c.ports = map[endpoint]portState{}
	for _, ans := range f.answers {
		state := c.ports[ans.endpoint]
		state.closed = errors.Is(ans.err, syscall.ECONNREFUSED)
		if ans.port == clientPort && ans.isComplete() {
			c.memberAt[ans.endpoint], state.speaksGRPC, state.isLeader = ans.member, ans.api == "v3", ans.member == ans.leader
		}
		c.ports[ans.endpoint] = state
	}
}

func (c *cache) lastState(ep endpoint) portState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.ports[ep]
}

// recordSlow stores the endpoints that took half of the probe timeout or more, in this poll
// or an earlier one.
func (c *cache) recordSlow(f *findings) {
	slow := map[endpoint]bool{}
	for ep := range f.targets.depths {
		slow[ep] = c.slow[ep]
	}
	for _, ans := range slices.Concat(f.answers, f.unconfirmed) {
		slow[ans.endpoint] = slow[ans.endpoint] || ans.slow
	}
	c.slow = slow
}

func (c *cache) wasSlow(ep endpoint) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.slow[ep]
}

// forgetExcessClusters drops the clusters that exceed maxClusters. It always keeps the cluster of this host's data,
// the cluster that its discovery token bootstrapped, and the clusters that the operator named.
func (c *cache) forgetExcessClusters(f *findings) {
	ids := slices.Sorted(maps.Keys(c.knownEndpoints))
	mustKeep := func(id joiner.ID) bool {
		return id == f.where.Data || f.where.Discovery.Bootstrapped(id) || c.namedClusters[id]
	}

	others := filter.Drop(ids, mustKeep)
	room := max(0, maxClusters-(len(ids)-len(others)))
	for _, id := range others[min(len(others), room):] {
		delete(c.knownEndpoints, id)
		delete(c.accepted, id)
		delete(c.ledgers, id)
		delete(c.commits, id)
		delete(c.leases, id)
	}
}

// isNamed reports whether an address that the operator gave has ever led to this
// cluster.
func (c *cache) isNamed(cluster joiner.ID) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.namedClusters[cluster]
}

// rememberedEndpoints returns all stored addresses in a fixed order.
func (c *cache) rememberedEndpoints() []endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	var list []endpoint
	for _, some := range c.knownEndpoints {
		list = append(list, some...)
	}
	return sortedFirstN(list, len(list))
}

// clientsOf returns the client ports that confirmed the last accepted member list of a cluster, separately
// for the leader and for the other members.
func (c *cache) clientsOf(cluster joiner.ID) (leader joiner.ID, leaderPorts, others []endpoint) {
	b := c.lastAccepted(cluster)
	for _, ans := range b.witnesses {
		switch {
		case c.isRemoved(ans.endpoint):
		case slices.ContainsFunc(b.leaderAnswers, func(l answer) bool { return l.endpoint == ans.endpoint }):
			leaderPorts = append(leaderPorts, ans.endpoint)
		default:
			others = append(others, ans.endpoint)
		}
	}
	return b.Leader, leaderPorts, others
}

// clientURLsOf returns the client URLs at which m answered in the last poll, followed by the ones that it
// advertises.
func (c *cache) clientURLsOf(m joiner.Member, scheme string) (urls []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for at, id := range c.memberAt {
		if id == m.ID && at.port == clientPort {
			urls = append(urls, at.url)
		}
	}

	for _, url := range m.ClientURLs {
		if at, err := parseClientURL(url, scheme); err == nil && c.memberAt[at] != m.ID {
			urls = append(urls, at.url)
		}
	}

	return urls
}

func (c *cache) lastAccepted(cluster joiner.ID) acceptedList {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.accepted[cluster]
}

// splitByMember splits client ports into those of the given members and all others.
func (c *cache) splitByMember(list []endpoint, of []joiner.ID) (others, theirs []endpoint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, ep := range list {
		if slices.Contains(of, c.memberAt[ep]) {
			theirs = append(theirs, ep)
		} else {
			others = append(others, ep)
		}
	}
	return others, theirs
}

// updateLedgers records the results of this poll in the history of each cluster (joiner.Ledger), and adds
// to each member how long it has been unreachable or stalled.
func (c *cache) updateLedgers(f *findings, clusters []joiner.Cluster) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range clusters {
		cluster := &clusters[i]
		if c.ledgers[cluster.ID] == nil {
			c.ledgers[cluster.ID] = &joiner.Ledger{}
		}
		e, _ := f.evidenceOn(cluster.ID)
		c.ledgers[cluster.ID].Note(joiner.Times{
			Now:     time.Now(),
			Asked:   f.targets.askedAt(cluster.Members),
			Matched: e.matchedAt,
			Read:    e.reportedAt,
			Aged:    e.downSince.agesMeasuredAt,
		}, cluster)
	}
}

// closedPortsOf returns the endpoints of a member that refused the connection in the last poll.
func (c *cache) closedPortsOf(m joiner.Member) []endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.DeleteFunc(endpointsOf(m), func(ep endpoint) bool { return !c.ports[ep].closed })
}

// etcd panics if its status is read while it applies its own removal (etcd-io/etcd#21966), and systemd
// would then start it again. So a member that has just been removed is not asked.

// removedGrace is how long a removed member is not asked. Its etcd normally exits within a second.
const removedGrace = 15 * time.Second

// markRemoved records that a member is about to be removed.
func (c *cache) markRemoved(m joiner.Member) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(c.removed, func(_ endpoint, at time.Time) bool { return now.Sub(at) >= removedGrace })
	for ep, id := range c.memberAt {
		if id == m.ID {
			c.removed[ep] = now
		}
	}
}

// isRemoved reports whether the member at a client port was removed recently.
func (c *cache) isRemoved(ep endpoint) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, removed := c.removed[ep]
	return removed && time.Since(at) < removedGrace
}
