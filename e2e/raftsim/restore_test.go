package raftsim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
)

// restore is like disaster, but the operator restores a snapshot as docs/disaster.md describes. It does nothing if the
// hosts use a token, because they would all need new settings, unless they are a group with a secret.
func (h *history) restore(s *server) {
	keepsToken := h.group && h.tls && !h.c.registry.awaitsMaintain // a token with free slots gets no successor
	if (!h.token || keepsToken) && !s.disk.keys.alarm {
		h.loseMostDisks(s, func(o *host) { h.restoreFrom(o, s) })
	}
}

// restoreFrom restores a snapshot of a server on its host. The other hosts come back with their old disks, which may be
// enough for a quorum. Then an operator moves their data away, as the hint says.
func (h *history) restoreFrom(o *host, s *server) {
	all := h.justLost
	h.justLost = nil
	for _, other := range h.c.servers {
		if other != s {
			h.c.loseDisk(other.url)
		}
	}

	for on := h.host(s.url); !on.restores(s) && o.ctx.Err() == nil; h.c.liar = nil {
		o.pause(time.Second)
	}

	if o.ctx.Err() != nil {
		return
	}

	h.lossAccepted = false
	h.acceptLostWrites(h.c.serverAt(s.url))
	h.mayRun = []string{s.url}
	h.returnAll(o, filter.Drop(all, func(old *server) bool { return len(voters(old)) == 1 }))
	h.mayRun = nil
	for _, url := range h.hostURLs {
		h.boot(url, "joins the restored cluster")
	}
}

// returnAll brings hosts back with their old disks for a while. Only the restored member keeps them from starting etcd,
// so it must be running, and they must be able to reach it.
func (h *history) returnAll(o *host, all []*server) {
	h.healNetwork() // also fixes troubles, such as another CA, that would keep them from reading the recovery marker
	h.allowedEvents = []string{"crash"}
	o.pause(2 * noticeDelay) // so that checkStartOnExcludedData applies to them
	for _, old := range all {
		h.comeBack(old)
	}

	o.waitUntil(10*time.Second, func() bool { return len(h.busy) == 0 })
	for _, old := range all {
		if h.c.serverAt(old.url) == old { // no other operator was faster
			h.stopEtcd(old.url)
			h.c.loseDisk(old.url)
		}
	}
}

// restores runs restore on this host, at first without a confirmation. It reports whether the host
// then has the data of the restored cluster.
func (h *host) restores(s *server) (done bool) {
	h.policy.Restore = &joiner.Restoring{File: "snapshot", Version: h.c.version(), Members: len(s.memberList()), Cluster: s.cluster, Member: joiner.ID(s.id), Token: strconv.FormatUint(h.c.nextID(), 10)}
	h.policy.Former, h.policy.Restore.Signs = s.memberList(), h.c.tls
	former := h.policy.Restore.LeavesBehind(h.disk()) // before the data is archived
	h.runUnlessKilled(func(*host) {
		h.command(time.Second, joiner.RunRestore)
		h.policy.Consents = true
		plan := h.command(time.Minute, joiner.RunRestore)
		if done = plan.Step == joiner.StepEmit; done {
			succession, _ := joiner.SuccessionOf(h.policy, joiner.Observation{Discovery: h.discovery}, plan.Cluster)
			h.c.restore(plan, s, former, succession)
			h.onDecision(joiner.Decision{Plan: joiner.Restored(h.policy, joiner.Observation{}, plan)})
		}
	})

	return done
}

// restore starts a cluster of one member with the keys that a server had.
func (c *Cluster) restore(plan joiner.Plan, from *server, former []joiner.ID, succession joiner.Succession) {
	p := plan.Config.InitialCluster[0]
	m := membership.Member{ID: types.ID(joiner.InitialMemberID(p.URLs, plan.Config.InitialClusterToken)), Name: p.Name, PeerURLs: p.URLs}
	c.cluster = plan.Cluster
	c.bootstrap(plan.Cluster, m, []membership.Member{m})
	var members []joiner.ID
	for _, m := range from.memberList() {
		members = append(members, m.ID)
	}

	_, mark := joiner.RestoredFrom(former, members, c.now)
	if succession.Cluster != 0 {
		mark.Succession = successionKeys.Sign(succession)
		_ = c.registry.register(joiner.Registration(p.Name, p.URLs, token)) // as the host does when it starts
	}

	s := c.serverAt(p.URLs[0])
	s.disk.keys, s.disk.restore = from.disk.keys.clone(), &mark
	s.disk.keys.restored = append(slices.Clip(s.disk.keys.restored), mark)
	s.snapshot(s.disk.applied, 0) // the keys are not in the log, so they must be in a raft snapshot
}

// TestRestoreInGroup checks that a group becomes fully healthy with the same token after one or two restores that are
// mixed with other faults.
func TestRestoreInGroup(t *testing.T) {
	restores := 0
	for seed := range uint64(4 * seedsPerScript) {
		r := rand.New(rand.NewPCG(seed, 4))
		s := parsed(t, fmt.Sprintf("seed=%d size=3 token tls group founded 0s:maintain:0", seed))
		for _, what := range []string{randomEventNames[r.IntN(len(randomEventNames))], "restore", randomEventNames[r.IntN(len(randomEventNames))], "restore", "reconnect"} {
			s = s.with(event{after: 5 * randomPause(r), what: what, at: r.IntN(60 * 60)})
		}
		h := play(t, s, nil, nil)
		if len(h.violations()) > 0 {
			h.report(t)
		}
		restores += strings.Count(strings.Join(h.log, "\n"), "joins the restored cluster")
	}

	if restores == 0 {
		t.Error("no snapshot was restored")
	}
}
