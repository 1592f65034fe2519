package raftsim

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
)

const deadAfter = 4 * time.Second

// history is one run of a cluster with faults, as its script says.
type history struct {
	actor
	script
	size     int  // of the cluster now. The script has that of the start
	sized    bool // an operator has given the hosts the size
	resized  bool // an operator has set it in the cluster
	misled   bool // the size was forged, or the files have got a larger one
	inFiles  int  // the size that the hosts have instead, or zero
	orders   orders
	kinds    map[string]func(*history, *server)
	client   *client
	log      []string             // empty if there is a survey
	busy     map[string]*host     // by the peer URLs of the hosts that run elastic-etcd
	homes    []string             // the peer URLs of the hosts that should run etcd
	hosts    int                  // so many were there
	steps    int                  // of all hosts that run elastic-etcd
	ended    bool                 // the faults
	calm     []string             // the only events that may happen now; nil for all
	event    event                // the last one
	current  *host                // whose step is under way, nil for none
	kept     []string             // the hosts whose etcd may run, while an operator recovers the cluster; nil for all
	operates bool                 // an operator has not finished with the last disaster
	ruined   bool                 // so many disks are lost that the cluster need not become whole
	forgiven bool                 // the writes that only lost disks had
	givenUp  *server              // whose recovery the operator gave up for another one
	attic    []*server            // with disks that count as lost
	justLost []*server            // those of the last disaster
	tried    map[string]time.Time // when a host was booted, after the faults
	advised  time.Time            // when the operator last did what a hint says
	prepared string               // the peer URL of the last host that was added by hand
	again    *server              // the one that started again to register
	counts   *survey              // nil for none
	passed   []uint64             // the new states after the faults (aftermath_test.go)
	familiar bool                 // it has reached a known one
	abridged bool                 // it has ended there
	lasted   time.Duration
	distort  func(*joiner.Cluster)

	poweringOff []string // the peer URLs of the hosts whose leave unit runs
}

// play plays the history of a script. The survey may be nil.
func play(t *testing.T, s script, distort func(*joiner.Cluster), counts *survey) (h *history) {
	etcd.Seed(s.seed)
	synctest.Test(t, func(t *testing.T) {
		defer func() {
			if p := recover(); p != nil {
				panic(fmt.Sprintf("%v, in history %s", p, s))
			}
		}()
		growStack(0)
		ctx, stop := context.WithCancel(context.Background())
		h = &history{script: s, size: s.size, kinds: events, counts: counts, busy: map[string]*host{}, tried: map[string]time.Time{}, distort: distort}
		c := newCluster(rand.New(rand.NewPCG(s.seed, 1)), h.size)
		c.tls, c.lax, c.brisk, c.noLog = h.tls, h.lax, h.brisk, counts != nil
		if h.group {
			c.size = joiner.GroupSize
		}
		if h.stale {
			c.staleHostCount = h.size
		}
		for h.hosts < h.size {
			h.newHome()
		}
		h.actor = actor{c: c, ctx: ctx}
		h.client = &client{actor: h.actor}
		if h.token {
			c.registry = &registry{size: h.size}
		}
		c.Go(func() {
			h.found()
			h.live()
			h.lasted = c.elapsed
			stop()
		})
		c.Go(h.client.run)
		c.run(c.step)
	})
	if counts != nil {
		counts.add(h)
	}
	return h
}

func (h *history) note(format string, args ...any) {
	if h.c.noLog {
		return
	}
	h.log = append(h.log, fmt.Sprintf("%8.3f ", h.c.seconds())+fmt.Sprintf(format, args...))
}

// found starts the cluster, or lets the hosts do that with a token or a list.
func (h *history) found() {
	if h.list {
		h.listFounders()
	}
	if h.founded || !h.token && !h.list {
		h.c.startCluster(h.size)
		h.pause(healthInterval + time.Second)
		return
	}
	if h.token && h.seed%16 == 0 {
		h.c.troubles[h.homes[0]] = registrationLost
	}
	for _, url := range h.homes {
		h.boot(url, "is new")
	}
}

// listFounders gives all hosts the same list, until the cluster runs. Half of the lists have a
// founder that never comes, and another host instead.
func (h *history) listFounders() {
	h.c.registry = staticList(h.homes)
	h.c.registry.dns, h.c.registry.unsized = h.dns, h.unsized
	if h.size > 2 && h.seed%2 == 0 {
		h.homes = h.homes[1:]
		h.newHome()
	}
	h.c.Go(func() {
		h.waitUntil(time.Hour, func() bool { return h.c.leader() != nil })
		h.c.registry.hadLeader = true
		if h.unchanged {
			h.waitUntil(time.Hour, func() bool { return h.ended || h.c.registry == nil })
		}
		h.c.registry = nil // -initial-cluster-state=existing
	})
}

// listed reports whether a list can still found the cluster.
func (h *history) listed() bool { return h.c.registry != nil && h.c.registry.isStatic }

// founding reports whether it has not done that yet.
func (h *history) founding() bool { return h.listed() && !h.c.registry.hadLeader }

// newHome returns the peer URL of a new host.
func (h *history) newHome() string {
	h.hosts++
	h.homes = append(h.homes, URL(h.hosts))
	return URL(h.hosts)
}

// live lets the events happen, ends all faults, and lets the cluster heal.
func (h *history) live() {
	c := h.c
	for _, e := range h.events {
		if e.step == 0 {
			h.pause(e.after)
			h.happen(e)
		}
	}
	if last := h.lastStep(); last > 0 { // the faults go on for a while
		h.waitUntil(time.Minute, func() bool { return h.steps >= last || len(h.busy) == 0 && h.kept == nil })
		h.pause(2 * deadAfter)
	}
	h.wholeNetwork()
	h.note("all faults end")
	h.ended, c.staleHostCount = true, 0
	if h.unsized {
		h.resize(h.size)
	}
	c.lastEvent = h.c.now
	if h.ruined {
		h.pause(3 * deadAfter)
		return
	}
	h.heal()
}

// end stops the etcd of a host, and with it the rest of its unit.
func (h *history) end(url string) {
	if s := h.c.serverAt(url); s != nil {
		s.node = nil
	}
	if host := h.busy[url]; host != nil && host.etcdStarted {
		host.cancel()
	}
}

// happen lets an event happen to one of the servers.
func (h *history) happen(e event) {
	if h.ended || h.calm != nil && !slices.Contains(h.calm, e.what) {
		return
	}
	s, name := &server{c: h.c}, "no server"
	if len(h.c.servers) > 0 {
		s = h.c.servers[e.at%len(h.c.servers)]
		name = s.name
	} else if !slices.Contains([]string{"crash", "forge", "mute"}, e.what) {
		return
	}
	h.note("%s %s", e.what, name)
	h.event, h.c.lastEvent = e, h.c.now
	healthy := h.c.allHealthy()
	h.kinds[e.what](h, s)
	if slices.ContainsFunc(healthy, func(s *server) bool { return !s.isHealthy() }) {
		h.c.lastHarm = h.c.now
	}
}

// step counts the steps of all hosts, and lets happen what the script has for this one.
func (h *history) step(by *host) {
	h.steps++
	h.current = by
	for _, e := range h.events {
		if e.step == h.steps {
			h.happen(e)
		}
	}
	h.current = nil
}

func (h *history) decided(d joiner.Decision) {
	if h.counts != nil {
		h.counts.note(&d)
	}
}

func (h *history) wholeNetwork() {
	h.note("the network is whole")
	h.c.liar = nil
	clear(h.c.isolated)
	clear(h.c.minoritySide)
	clear(h.c.hidden)
	clear(h.c.brokenLinks)
	clear(h.c.firewalled)
	if h.token {
		h.c.registry.down = false
	}
	h.fixAll()
}

// boot runs elastic-etcd and then etcd on a host, if it does not do that already. An operator
// who gave up the recovery of this host repairs it first.
func (h *history) boot(url, why string) {
	if h.isGivenUp(url) {
		h.run(url, "is repaired by the operator", (*host).repair)
		return
	}
	h.run(url, why, (*host).boot)
}

func (h *history) isGivenUp(url string) bool {
	return h.givenUp != nil && h.c.serverAt(url) == h.givenUp
}

// run runs elastic-etcd on a host, if it does not run there already.
func (h *history) run(url, why string, command func(*host)) {
	before := h.busy[url]
	if before != nil && before.ctx.Err() == nil || h.kept != nil && !slices.Contains(h.kept, url) {
		return
	}
	boot := (*host).boot
	host := h.host(url)
	h.note("%s %s", host.policy.Name, why)
	h.busy[url] = host
	h.c.Go(func() {
		defer func() {
			if h.busy[url] == host {
				delete(h.busy, url)
			}
			host.exited = true
		}()
		if before != nil {
			h.c.await(time.Hour, func() bool { return before.exited })
		}
		for !host.runUnlessKilled(command) {
			h.note("%s was killed, and starts again", host.policy.Name)
			if host.pause(time.Second); host.etcdStarted {
				command = boot // what its operator had asked for is done
			}
		}
	})
}

// host returns elastic-etcd on a host.
func (h *history) host(url string) *host {
	stop, cancel := context.WithCancel(h.ctx)
	p := joiner.Policy{
		Name: h.nameOf(url), PeerURLs: []string{url}, DataDir: "data", Strategy: joiner.Replace, Size: cmp.Or(h.inFiles, h.size), DeadAfter: joiner.Duration(deadAfter),
		Promotes: true, Endpoints: true, Announces: true,
	}
	if h.token {
		p.Size, p.Endpoints = joiner.SizeOfDiscovery, false
	}
	if h.group {
		p.Group, p.Strategy = true, joiner.Prune
	}
	t := h.c.troubles[url]
	if h.unsized && !h.sized && t.observation == nil { // or it may count members that are not as it sees them
		p.Size = joiner.SizeOfDiscovery
	}
	if t.policy != nil {
		t.policy(&p)
	}
	return &host{
		actor: actor{c: h.c, ctx: stop}, cancel: cancel,
		policy: p, hasTrouble: t.name != "", witnesses: map[joiner.ID][]*answer{}, log: func(text string) { h.note("%s", text) }, distort: h.distort, onStep: h.step, onDecision: h.decided,
	}
}

// nameOf returns the name of a host. After the faults, an operator renames one that has no data of
// a member, if another server has its name.
func (h *history) nameOf(url string) string {
	name, own := h.c.nameOf(url), h.c.serverAt(url)
	taken := func(s *server) bool { return s != own && s.name == name }
	if h.ended && slices.ContainsFunc(h.c.servers, taken) && (own == nil || own.former()) {
		return name + "b"
	}
	return name
}

// crash kills the run of elastic-etcd whose step is under way, or that of the server, or the
// first one.
func (h *history) crash(s *server) {
	victim := h.current
	if victim == nil {
		victim = h.busy[s.url]
	}
	if all := slices.Sorted(maps.Keys(h.busy)); victim == nil && len(all) > 0 {
		victim = h.busy[all[0]]
	}
	if victim != nil {
		victim.killed = true
	}
}
