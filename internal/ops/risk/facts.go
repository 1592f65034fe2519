package risk

import (
	"context"
	"encoding/json"
	"maps"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/etcd/proxyenv"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/sys/firewall"
	"github.com/sttts/elastic-etcd/joiner"
)

// Facts are what the rules know. A zero value means that the fact is unknown, and gives no risk.
type Facts struct {
	Now time.Time
	// Status has the quotas and the state of auth, too.
	Status joiner.Status
	// Silent reports that this host has data of a cluster of which no member answers.
	Silent bool
	// Failures and Disk are those of the observation.
	Failures []joiner.Failure
	Disk     joiner.Disk

	// These are of this host. The election timeouts of the others are in their notes.
	ElectionTimeout time.Duration
	Size            int // of the cluster, by the settings; below 1 if they have none
	Group           bool
	HasSecret       bool
	DeclinesAuth    bool
	CertLifetime    time.Duration // of the certificates from the secret
	Unit            string        // of etcd
	Units           map[string]generator.State
	Firewall        []firewall.Finding
	Own             *hostinfo.Host // newer than its note
	LeftArchives    []string       // the paths of its archives from power-offs
	Proxy           proxyenv.Facts // of its running etcd: see ReadProxy

	// These have the members that have answered. ClockAhead is how far a clock is ahead of this host's at least.
	ClockAhead map[joiner.ID]time.Duration
	Vitals     map[joiner.ID]etcdapi.Vitals
	AnswerTime map[joiner.ID]time.Duration
	RoundTrip  map[joiner.ID]time.Duration // from this host

	// DeadGateways is the result of Host.DeadGateways.
	DeadGateways map[joiner.ID]string

	// Notes is nil if they could not be read.
	Notes   map[joiner.ID]hostinfo.Note
	Hashes  Hashes
	Logins  joiner.KeptLogins
	Patroni []patroni.Cluster

	PatroniUnread string // why Patroni may lack clusters
}

// Hashes is the part of maintain.Comparison that says whose data differs.
type Hashes struct {
	Differing []incident.Member `json:"differing"`
	Tied      bool              `json:"tied"`
}

// host returns what is known of the host of a member.
func (f Facts) host(member joiner.ID) hostinfo.Host {
	if member == f.Status.Self && f.Own != nil {
		return *f.Own
	}
	return f.Notes[member].Host
}

// maxMembers bounds the requests, because a list of members may be forged.
const maxMembers = 16

// Gather reads the facts, all at once. It returns with what it has when ctx ends. It changes neither h
// nor the cluster, so other reads may run beside it. It ignores errors: this host's user may lack a right.
func Gather(ctx context.Context, h *host.Host, t *etcdunit.Target, o joiner.Observation) Facts {
	p := h.Settings.Policy
	s, _ := joiner.StatusOf(p, o)
	s = host.KnownStatus(p, o, s)
	_, denied := joiner.ShutOut(p, o)
	g := &gathering{facts: Facts{
		Now: time.Now(), Status: s, Silent: s.Voters == 0 && o.Disk.MemberID != 0 && !denied, Failures: o.Failures, Disk: o.Disk,
		ElectionTimeout: h.ElectionTimeout(), Size: p.Size, Group: p.Group, HasSecret: h.Settings.CAs != nil, DeclinesAuth: h.Settings.DeclinesAuth, Unit: t.Name,
		Units: map[string]generator.State{}, Vitals: map[joiner.ID]etcdapi.Vitals{},
		ClockAhead: map[joiner.ID]time.Duration{}, AnswerTime: map[joiner.ID]time.Duration{}, RoundTrip: map[joiner.ID]time.Duration{},
	}}
	if certs := h.Settings.Certs; certs != nil {
		g.facts.CertLifetime = certs.Lifetime
	}
	hasKeys := s.Quorum && s.Cluster.API == "v3"
	g.readMembers(ctx, h, s)
	g.readHosts(ctx, h, t, s, hasKeys)
	g.reads.Go(func() { g.readPatroni(ctx, h, s) })
	if hasKeys {
		g.readKeys(ctx, h, o, s)
	}
	return g.await(ctx)
}

// readMembers does not wait for a member that has just been silent.
func (g *gathering) readMembers(ctx context.Context, h *host.Host, s joiner.Status) {
	for _, m := range s.Cluster.Members[:min(len(s.Cluster.Members), maxMembers)] {
		if m.Health.Reached == "" {
			continue
		}
		g.reads.Go(func() {
			asked := time.Now()
			v, err := h.API.Vitals(ctx, m)
			if took := time.Since(asked); err == nil {
				g.add(func(f *Facts) { f.Vitals[m.ID], f.ClockAhead[m.ID], f.AnswerTime[m.ID] = v, v.ClockAhead, took })
				trip := h.API.RoundTrip(ctx, m)
				g.add(func(f *Facts) { f.RoundTrip[m.ID] = trip })
			}
		})
	}
	g.reads.Go(func() {
		members := h.WithQuotas(ctx, s).Cluster.Members
		g.add(func(f *Facts) { f.Status.Cluster.Members = members })
	})
}

func (g *gathering) readHosts(ctx context.Context, h *host.Host, t *etcdunit.Target, s joiner.Status, hasKeys bool) {
	g.reads.Go(func() {
		var notes map[joiner.ID]hostinfo.Note
		if hasKeys {
			notes, _ = hostinfo.ReadAll(ctx, h.API.Store(s.Cluster.ID))
			g.add(func(f *Facts) { f.Notes = notes })
		}
		if s.Data == joiner.OwnMember {
			own := OfHost(ctx, h, t, s, notes[s.Self].Host)
			archives := datadir.ReadLeftArchives(h.Settings.Policy.DataDir, h.Settings.Policy.WALDir)
			g.add(func(f *Facts) { f.Own, f.LeftArchives = &own, archives.Paths })
		}
	})
	if s.Data == joiner.OwnMember {
		g.add(func(f *Facts) { f.Firewall = []firewall.Finding{{Unread: context.DeadlineExceeded}} })
		g.reads.Go(func() {
			if findings := host.InspectFirewall(ctx, h.Settings, s.Cluster.Members); ctx.Err() == nil {
				g.add(func(f *Facts) { f.Firewall = findings })
			}
		})
	}
	if t.Manager == nil || s.Self == 0 {
		return
	}
	for _, unit := range []string{maintainTimer, maintainService, snapshotTimer, snapshotService} {
		g.reads.Go(func() {
			if state, err := t.Manager.State(ctx, unit); err == nil {
				g.add(func(f *Facts) { f.Units[unit] = state })
			}
		})
	}
}

func (g *gathering) readKeys(ctx context.Context, h *host.Host, o joiner.Observation, s joiner.Status) {
	cluster := s.Cluster.ID
	g.reads.Go(func() {
		s := s
		s.Auth = authState(ctx, h, o, cluster)
		g.add(func(f *Facts) { f.Status.Auth = s.Auth })
		if h.Settings.CAs != nil { // the estimate assumes the settings of a secret
			logins := h.KeptLogins(ctx, s)
			g.add(func(f *Facts) { f.Logins = logins })
		}
	})
	g.reads.Go(func() {
		dead := h.DeadGateways(ctx, s)
		g.add(func(f *Facts) { f.DeadGateways = dead })
	})
	g.reads.Go(func() {
		var hashes Hashes
		record, _ := h.API.LastComparison(ctx, cluster)
		if err := json.Unmarshal(record, &hashes); err == nil {
			g.add(func(f *Facts) { f.Hashes = hashes })
		}
	})
}

// authState is Host.AuthState, also without a secret.
func authState(ctx context.Context, h *host.Host, o joiner.Observation, cluster joiner.ID) joiner.AuthState {
	if h.Settings.CAs != nil {
		return h.AuthState(ctx, o)
	}
	switch on, err := h.API.AuthIsOn(ctx, cluster); {
	case err != nil:
		return ""
	case on:
		return joiner.AuthOn
	}
	return joiner.AuthOff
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
	f.ClockAhead, f.AnswerTime, f.RoundTrip = maps.Clone(f.ClockAhead), maps.Clone(f.AnswerTime), maps.Clone(f.RoundTrip)
	f.Vitals, f.Units = maps.Clone(f.Vitals), maps.Clone(f.Units)
	return f
}
