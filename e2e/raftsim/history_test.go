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

// history is one run of the simulation: a cluster to which the events of a script happen.
type history struct {
	actor
	script
	size           int  // the current cluster size; the script has the initial one
	sized          bool // an operator has configured the hosts with the size
	resized        bool // an operator has stored the size in the cluster
	wrongSize      bool // the stored size was forged, or the hosts were configured with a larger one
	configuredSize int  // the size in the hosts' configuration if that is not size, or else zero
	rollouts       rollouts
	kinds          map[string]func(*history, *server)
	client         *client
	log            []string             // empty if there is a survey
	busy           map[string]*host     // the hosts on which elastic-etcd is running, by peer URL
	hostURLs       []string             // the peer URLs of the hosts that should run etcd
	hosts          int                  // the number of hosts that have been created so far
	steps          int                  // the number of steps that elastic-etcd has taken, on all hosts
	faultsEnded    bool                 // no more events happen
	allowedEvents  []string             // the only events that may happen now; nil for all
	event          event                // the most recent event
	current        *host                // the host whose step is in progress, or nil
	mayRun         []string             // during a recovery, the hosts on which etcd may run; nil for all
	recovering     bool                 // an operator is still dealing with the last disaster
	mayBeLost      bool                 // so many disks are lost that the cluster need not become healthy again
	lossAccepted   bool                 // the loss of the writes that were only on lost disks has been accepted
	givenUp        *server              // the server whose recovery the operator abandoned for another one
	lostServers    []*server            // the servers whose disks are considered lost
	justLost       []*server            // the servers that lost their disks in the last disaster
	tried          map[string]time.Time // when each host was last booted after the faults had ended
	advised        time.Time            // when the operator last did what a hint says
	prepared       string               // the peer URL of the last host that was added by hand
	again          *server              // the server that was restarted to register its address
	counts         *survey              // may be nil
	passed         []uint64             // the new states reached after the faults (aftermath_test.go)
	inKnownState   bool                 // the history has reached a known state after the faults
	endedEarly     bool                 // the history has ended early because of that
	lasted         time.Duration
	distort        func(*joiner.Cluster)

	old            oldDisks
	awaitsOperator string // why the listed hosts may rightly wait for an operator after the faults, or ""

	machineImages []*server // see takeMachineImages
	wrongValues   int       // how many values have been changed

	poweringOff []string // the peer URLs of the hosts whose leave unit runs
}

// play runs the history of a script. The survey may be nil.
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
		c.hasReadTimeout = h.timeouts
		if h.group {
			c.size = joiner.GroupSize
		}

		if h.stale {
			c.staleHostCount = h.size
		}

		for h.hosts < h.size {
			h.addHost()
		}

		h.actor = actor{c: c, ctx: ctx}
		h.client = &client{actor: h.actor}
		c.forgetWrites = func() { h.client.acknowledged, h.client.lastRead = nil, nil }
		c.acknowledged = func() []int { return h.client.acknowledged }
		if h.token {
			c.registry = &registry{size: h.size}
		}

		if h.bucket {
			c.registry = newBucket(h.size)
		}

		c.Go(func() {
			h.bootstrap()
			h.runEvents()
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

func (h *history) logf(format string, args ...any) {
	if h.c.noLog {
		return
	}
	h.log = append(h.log, fmt.Sprintf("%8.3f ", h.c.seconds())+fmt.Sprintf(format, args...))
}

// bootstrap starts the cluster directly, or boots the hosts so that they bootstrap it with a token or a static list.
func (h *history) bootstrap() {
	if h.list {
		h.useList()
	}

	if h.bootstrapped || (!h.token && !h.list) {
		h.c.startCluster(h.size)
		h.pause(healthInterval + time.Second)
		return
	}

	if h.relaunched {
		h.launchInVain()
	}

	if h.token && !h.bucket && h.seed%16 == 0 {
		h.c.troubles[h.hostURLs[0]] = registrationLost
	}

	for _, url := range h.hostURLs {
		h.boot(url, "is new")
	}
}

// addHost creates a host, and returns its peer URL.
func (h *history) addHost() string {
	h.hosts++
	h.hostURLs = append(h.hostURLs, URL(h.hosts))
	return URL(h.hosts)
}

// runEvents runs the events of the script, ends all faults, and waits for the cluster to heal.
func (h *history) runEvents() {
	c := h.c
	for _, e := range h.events {
		if e.step == 0 {
			h.pause(e.after)
			h.happen(e)
		}
	}

	if last := h.lastStep(); last > 0 { // the faults go on for a while
		h.waitUntil(time.Minute, func() bool { return h.steps >= last || len(h.busy) == 0 && h.mayRun == nil })
		h.pause(2 * deadAfter)
	}

	stranger := c.liar
	h.healNetwork()
	if c.tls { // a server without the cluster's certificates may keep its address for good
		c.liar = stranger
	}

	h.logf("all faults end")
	h.faultsEnded, c.staleHostCount = true, 0
	if h.unsized {
		h.resize(h.size)
	}

	c.lastEvent = h.c.now
	if h.c.hasDestroyedDisks && h.hasStaticList() {
		h.helpIfNeeded()
	}

	if h.mayBeLost {
		h.pause(3 * deadAfter)
		return
	}

	h.heal()
}

// stopEtcd stops the etcd of a host, and with it the rest of its unit.
func (h *history) stopEtcd(url string) {
	if s := h.c.serverAt(url); s != nil {
		s.node = nil
	}
	if host := h.busy[url]; host != nil && host.etcdStarted {
		host.cancel()
	}
}

// happen applies an event to one of the servers.
func (h *history) happen(e event) {
	if h.faultsEnded || h.allowedEvents != nil && !slices.Contains(h.allowedEvents, e.what) {
		return
	}

	s, name := &server{c: h.c}, "no server"
	if slices.Contains(hostEvents, e.what) {
		if !h.hasStaticList() {
			return
		}
		name = URL(e.at%h.script.size + 1)
	} else if len(h.c.servers) > 0 {
		s = h.c.servers[e.at%len(h.c.servers)]
		name = s.name
	} else if !slices.Contains([]string{"crash", "forge", "mute"}, e.what) {
		return
	}

	h.logf("%s %s", e.what, name)
	h.event, h.c.lastEvent = e, h.c.now
	healthy := h.c.allHealthy()
	h.kinds[e.what](h, s)
	if slices.ContainsFunc(healthy, func(s *server) bool { return !s.isHealthy() }) {
		h.c.lastHarm = h.c.now
	}
}

// step counts the steps of all hosts, and triggers the events that the script schedules for this step.
func (h *history) step(by *host) {
	if h.old.isTaking {
		h.takeImages()
		return
	}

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
		h.counts.recordDecision(&d)
	}
}

func (h *history) healNetwork() {
	h.logf("the network is whole")
	h.c.liar = nil
	for _, s := range h.c.servers {
		s.reconnect()
	}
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

// boot runs elastic-etcd and then etcd on a host, unless elastic-etcd is already running there. If the operator has
// abandoned the recovery of this host, it is repaired first.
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
	if before != nil && before.ctx.Err() == nil || h.mayRun != nil && !slices.Contains(h.mayRun, url) {
		return
	}

	boot := (*host).boot
	host := h.host(url)
	h.logf("%s %s", host.policy.Name, why)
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
			h.logf("%s was killed, and starts again", host.policy.Name)
			if host.pause(time.Second); host.etcdStarted {
				command = boot // the command that the operator asked for is done
			}
		}
	})
}

// host returns a new instance of elastic-etcd for the host with this peer URL.
func (h *history) host(url string) *host {
	stop, cancel := context.WithCancel(h.ctx)
	p := joiner.Policy{
		Name: h.nameOf(url), PeerURLs: []string{url}, DataDir: "data", Strategy: joiner.Replace, Size: cmp.Or(h.configuredSize, h.size), DeadAfter: joiner.Duration(deadAfter),
		Promotes: true, Endpoints: true, Announces: true,
	}
	if h.token {
		p.Size, p.Endpoints = joiner.SizeOfDiscovery, false
	}

	if h.group {
		p.Group, p.Strategy = true, joiner.Prune
	}

	hasList := h.hasStaticList()
	if hasList {
		p.WhenEmpty, p.HasSecret, p.Endpoints = true, h.tls, h.endpoints
	}

	t := h.c.troubles[url]
	if h.unsized && !h.sized && t.observation == nil { // otherwise it could derive the size from a falsified member list
		p.Size = joiner.SizeOfDiscovery
	}

	if t.policy != nil {
		t.policy(&p)
	}

	return &host{
		c: h.c, ctx: stop, cancel: cancel, hasList: hasList,
		policy: p, hasTrouble: t.name != "", witnesses: map[joiner.ID][]*answer{}, log: func(text string) { h.logf("%s", text) }, distort: h.distort, onStep: h.step, onDecision: h.decided,
	}
}

// nameOf returns the name of a host. After the faults have ended, an operator renames a host if another server has the
// same name and the host does not have the data of a current member.
func (h *history) nameOf(url string) string {
	name, own := h.c.nameOf(url), h.c.serverAt(url)
	taken := func(s *server) bool { return s != own && s.name == name }
	if h.faultsEnded && slices.ContainsFunc(h.c.servers, taken) && (own == nil || own.former()) {
		return name + "b"
	}
	return name
}

// crash kills a run of elastic-etcd: the one whose step is in progress, or else the one on the host of s, or else the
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
