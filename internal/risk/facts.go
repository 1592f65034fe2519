package risk

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/host"
	"github.com/sttts/elastic-etcd/internal/hostnote"
	"github.com/sttts/elastic-etcd/internal/patroni"
	"github.com/sttts/elastic-etcd/internal/target"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are what the rules know. A zero value means that the fact is unknown, and gives no risk.
type Facts struct {
	Now time.Time
	// Status has the state of auth, too.
	Status joiner.Status
	// ElectionTimeout is that of this host's etcd. Those of the others are in their notes.
	ElectionTimeout time.Duration
	// ClockAhead is how far the clock of each member that has answered is ahead of this host's at least.
	ClockAhead map[joiner.ID]time.Duration
	Vitals     map[joiner.ID]etcdapi.Vitals
	// Notes is nil if they could not be read.
	Notes   map[joiner.ID]hostnote.Note
	Patroni []patroni.Cluster
}

// maxMembers bounds the requests, because a list of members may be forged.
const maxMembers = 16

// Gather reads the facts, all at once. It returns with what it has when ctx ends. It changes neither h
// nor the cluster, so other reads may run beside it.
func Gather(ctx context.Context, h *host.Host, t *target.Target, o joiner.Observation) Facts {
	s, _ := joiner.StatusOf(h.Settings.Policy, o)
	s = host.KnownStatus(h.Settings.Policy, o, s)
	g := &gathering{facts: Facts{Now: time.Now(), Status: s, ElectionTimeout: h.ElectionTimeout(),
		ClockAhead: map[joiner.ID]time.Duration{}, Vitals: map[joiner.ID]etcdapi.Vitals{}}}
	for _, m := range s.Cluster.Members[:min(len(s.Cluster.Members), maxMembers)] {
		g.reads.Go(func() {
			if v, err := h.API.Vitals(ctx, m); err == nil {
				g.add(func(f *Facts) { f.Vitals[m.ID], f.ClockAhead[m.ID] = v, v.ClockAhead })
			}
		})
	}
	if s.Quorum && s.Cluster.API == "v3" {
		g.readKeys(ctx, h, o, s)
	}
	return g.await(ctx)
}

// readKeys ignores errors, because this host's user may have no right to the keys.
func (g *gathering) readKeys(ctx context.Context, h *host.Host, o joiner.Observation, s joiner.Status) {
	g.reads.Go(func() {
		auth := h.AuthState(ctx, o)
		g.add(func(f *Facts) { f.Status.Auth = auth })
	})
	g.reads.Go(func() {
		notes, _ := hostnote.ReadAll(ctx, h.API.Store(s.Cluster.ID))
		g.add(func(f *Facts) { f.Notes = notes })
	})
	g.reads.Go(func() {
		found, _ := patroni.Read(ctx, h.API, s.Cluster.ID)
		g.add(func(f *Facts) { f.Patroni = found.Clusters })
	})
}

// gathering collects the results of concurrent reads.
type gathering struct {
	reads sync.WaitGroup
	mu    sync.Mutex
	facts Facts
}

func (g *gathering) add(result func(*Facts)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	result(&g.facts)
}

// await returns a copy that no late read changes.
func (g *gathering) await(ctx context.Context) Facts {
	done := make(chan struct{})
	go func() {
		g.reads.Wait()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	f := g.facts
	f.ClockAhead, f.Vitals = maps.Clone(f.ClockAhead), maps.Clone(f.Vitals)
	return f
}
