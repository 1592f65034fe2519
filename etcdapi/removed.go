package etcdapi

import (
	"errors"
	"maps"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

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
