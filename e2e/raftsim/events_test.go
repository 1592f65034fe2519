package raftsim

import (
	"slices"
	"sync"

	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/joiner/simulator"
	"github.com/sttts/elastic-etcd/recovery"
)

// events are the faults, and what an operator does, by name. Each happens to one server.
var events = map[string]func(h *history, s *server){
	"kill":      func(h *history, s *server) { h.end(s.url) },
	"freeze":    func(_ *history, s *server) { s.frozen = true },
	"thaw":      func(_ *history, s *server) { s.frozen = false },
	"cut":       func(h *history, s *server) { h.c.isolate(s.url) },
	"drift":     func(h *history, s *server) { s.drift = h.event.at%151 - 50 }, // from half to twice the speed
	"split":     (*history).split,
	"unlink":    (*history).unlink,
	"close":     (*history).close,
	"reconnect": func(h *history, _ *server) { h.wholeNetwork() },
	"boot": func(h *history, s *server) {
		if !s.isRunning() {
			h.boot(s.url, "boots")
		}
	},
	"lose": func(h *history, s *server) {
		if h.mayLose() {
			h.end(s.url)
			h.c.loseDisk(s.url)
			h.boot(s.url, "comes back without data")
		}
	},
	"replace": (*history).replace,
	"grow":    (*history).grow,
	"prepare": (*history).prepare,
	"spare":   (*history).spare,
	"hide":    (*history).hide,
	"misname": (*history).misname,
	"crash":   (*history).crash,
	"mute": func(h *history, _ *server) {
		if h.token {
			h.c.registry.down = true
		}
	},
	"lie":      (*history).lie,
	"forge":    (*history).forge,
	"leave":    (*history).leave,
	"ruin":     (*history).ruin,
	"disaster": (*history).disaster,
	"rivals":   (*history).rivals,
	"undo":     (*history).undo,
	"restore":  (*history).restore,
	"wipe": func(h *history, s *server) {
		if h.mayLose() {
			h.end(s.url)
			h.c.archive(s.url, joiner.Plan{}) // the founder record stays
			h.boot(s.url, "comes back with an empty data dir")
		}
	},
	"trouble":  (*history).restartTroubled,
	"stranger": func(h *history, s *server) { h.replaceBy(s, troubleOf(h.event.at)) },
	"unnamed":  func(h *history, s *server) { h.replaceBy(s, unnamed) },
	"namesake": func(h *history, s *server) { h.replaceBy(s, withName(h.c.randomServer().name)) },
	"unpromoted": func(h *history, s *server) {
		h.replaceBy(s, unpromoted)
		h.spare(s)
	},
	"twice": func(h *history, s *server) {
		if s.isRunning() {
			h.run(s.url, "starts a second etcd", (*host).bootTwice)
		}
	},
	"reboot": func(h *history, s *server) {
		if s.isRunning() {
			h.asks(s.url, "reboots", (*host).reboot)
		}
	},
	"upgrade": func(h *history, s *server) {
		if s.isRunning() {
			h.asks(s.url, "may get a newer etcd", (*host).upgrade)
		}
	},
	"poweroff":    (*history).switchOff,
	"terminate":   (*history).terminate,
	"scalein":     (*history).scaleIn,
	"shutdown":    (*history).shutDown,
	"launchfirst": (*history).launchFirst,
	"powercycle":  (*history).powerCycle,

	"order":     (*history).order,
	"disorder":  (*history).troubledOrder,
	"interrupt": (*history).interrupt,
	"blackout":  (*history).blackout,
	"replay":    (*history).replay,
	"resize":    (*history).setSize,
	"maintain":  (*history).timer,
	"outage":    (*history).outage,
	"firewalls": (*history).firewalls,
	"misrecord": (*history).misrecord,
	"return":    (*history).comesBack,
	"move":      (*history).move,
	"unsure": func(h *history, s *server) {
		h.asks(s.url, "would be repaired", func(host *host) { host.tryCommandsBlindly(h.event.at) })
	},
	"evict": func(h *history, s *server) {
		if s.isRunning() {
			h.asks(s.url, "takes out the dead", (*host).evict)
		}
	},
}

// often are the events of random scripts, some more than once.
var often = []string{"kill", "freeze", "thaw", "cut", "split", "unlink", "reconnect", "boot", "lose", "replace", "grow", "prepare", "hide", "crash", "mute", "lie", "lie", "forge", "leave", "evict", "disaster", "rivals", "restore", "return", "return", "undo", "wipe", "trouble", "trouble", "stranger", "stranger", "stranger", "reboot", "upgrade", "unsure", "move", "drift", "unnamed", "namesake", "unpromoted", "twice", "spare", "spare", "ruin", "maintain", "maintain", "outage", "outage", "misrecord", "misname", "order", "disorder", "disorder", "replay", "resize", "resize", "close", "firewalls"}

// mayLose reports whether one more disk may be lost for good. A quorum of the voters must keep
// theirs: without it, the cluster can be lost, whatever anyone does. A host that is about to take
// a member out has counted on the disk.
func (h *history) mayLose() bool {
	if h.founding() || h.c.stepsInProgress > 0 || h.c.shrinks() || h.mayAddVoter() || slices.ContainsFunc(h.c.servers, func(s *server) bool { return s.self() != nil && !s.knowsAddressOf(s) }) {
		return false
	}
	return h.kept == nil && h.c.newest().maySpareOne() && (len(h.c.servers) == 1 || h.c.secondNewest().maySpareOne())
}

// maySpareOne reports whether a quorum keeps its disks without one more, by the lists of a server.
func (s *server) maySpareOne() bool {
	now, next := s.disk.memberLists()
	for _, list := range [][]recovery.Member{now, next} {
		list = slices.DeleteFunc(list, func(m recovery.Member) bool { return m.Learner })
		left := slices.DeleteFunc(slices.Clone(list), func(m recovery.Member) bool { return s.c.byID(uint64(m.ID)) == nil })
		if len(list) < 3 || len(left)-1 < quorum(len(list)) {
			return false
		}
	}
	return true
}

// secondNewest returns the server that counts if the newest one is lost. It may not know yet that a
// third voter was promoted, and then votes as one of two.
func (c *Cluster) secondNewest() *server {
	first := c.newest()
	return slices.MaxFunc(slices.DeleteFunc(slices.Clone(c.servers), func(s *server) bool { return s == first }), compareLogs)
}

// ruin takes any number of disks, from that of a server on, and no operator helps. The cluster may
// be lost then. Its hosts boot, and must not found it again. A list cannot prevent that
// (docs/discovery.md).
func (h *history) ruin(s *server) {
	if !h.token || h.operates {
		return
	}
	h.ruined, h.calm = true, []string{"kill", "boot", "freeze", "thaw", "cut", "reconnect", "crash", "mute", "lie", "forge", "spare"}
	for _, s := range h.c.servers[slices.Index(h.c.servers, s):] {
		h.end(s.url)
		h.c.loseDisk(s.url)
		h.boot(s.url, "comes back without data")
	}
}

// shrinks reports whether a host may be taking a member out. One that was killed goes on under its
// former intent. etcd itself refuses then, unless it admits every change.
func (c *Cluster) shrinks() bool {
	i := c.newest().disk.keys.membershipLock
	return i != nil && (c.lax || i.Purpose == joiner.ToLeave || i.Purpose == joiner.ToEvict)
}

// mayAddVoter reports whether a host may add itself as a voter on a look from before now. Only a
// trouble keeps it from being a learner first. etcd itself refuses, unless it admits every change.
func (h *history) mayAddVoter() bool {
	for url, host := range h.busy {
		if h.lax && host.hasTrouble && h.c.serverAt(url) == nil {
			return true
		}
	}
	return false
}

// replace takes a host away for good, and lets a new one boot.
func (h *history) replace(s *server) {
	if h.mayLose() {
		h.dismiss(s.url)
		h.boot(h.newHome(), "is new")
	}
}

// dismiss takes a host away for good.
func (h *history) dismiss(url string) {
	if host := h.busy[url]; host != nil {
		host.cancel()
	}
	h.orders.endOn(url)
	h.c.loseDisk(url)
	h.homes = slices.DeleteFunc(h.homes, func(home string) bool { return home == url })
}

// grow lets one more host boot.
func (h *history) grow(*server) {
	if h.mayGrow() {
		h.resize(h.size + 1)
		h.asks(h.newHome(), "is new", (*host).boot)
	}
}

// mayGrow is false during a bootstrap from DNS: the hosts would rightly wait for an address that the
// simulated name never gets.
func (h *history) mayGrow() bool {
	awaitsDNS := h.dns && h.founding()
	return !h.token && h.size < 5 && !awaitsDNS
}

// resize gives all hosts a size.
func (h *history) resize(size int) {
	h.size, h.c.size, h.sized, h.inFiles = size, size, true, 0
	for _, host := range h.busy {
		host.policy.Size = size
	}
}

// sizeAtOnce gives all hosts the size, and starts the runs again that began without one.
func (h *history) sizeAtOnce() {
	for _, host := range h.busy {
		host.killed = host.killed || host.policy.Size == joiner.SizeOfDiscovery
	}
	h.resize(h.size)
}

// spare lets a host boot for which the cluster has no place. It replaces a member that is down,
// which may come back with its data.
func (h *history) spare(*server) { h.asks(h.newHome(), "is a spare", (*host).boot) }

// dismissSpares takes the hosts without a place away, once the cluster has all its voters.
func (h *history) dismissSpares() {
	leader := h.c.leader()
	if len(h.homes) <= h.wanted() || h.operates || leader == nil || h.c.countHealthy(voters(leader)) < h.wanted() {
		return
	}
	for _, url := range slices.Clone(h.homes) {
		if s := h.c.serverAt(url); s == nil || !slices.Contains(voters(leader), s.id) {
			h.dismiss(url)
		}
	}
}

// move gives a host another address. It boots with its data. If two hosts do that before the cluster
// knows, they may not find each other, which an operator must fix.
func (h *history) move(s *server) {
	if h.kept != nil || s == h.givenUp || s.disk.keys.alarm || !h.allFound() {
		return
	}
	h.relocate(s)
}

func (h *history) relocate(s *server) {
	h.end(s.url)
	if host := h.busy[s.url]; host != nil {
		host.cancel()
	}
	i, to := slices.Index(h.homes, s.url), h.newHome()
	h.note("%s moves to %s", s.name, to)
	h.orders.move(s.url, to)
	h.c.records[to], h.c.upgraded[to], s.url = h.c.records[s.url], h.c.upgraded[s.url], to
	s.moved = true
	if i >= 0 {
		h.homes = slices.Delete(h.homes, i, i+1)
	}
	h.boot(to, "boots")
}

// allFound reports whether the leader lists each server where it is.
func (h *history) allFound() bool {
	leader := h.c.leader()
	return leader != nil && !slices.ContainsFunc(h.c.servers, func(s *server) bool { return !leader.knowsAddressOf(s) })
}

// restartTroubled restarts a host that has a trouble now. It may have lost its disk, too.
func (h *history) restartTroubled(s *server) {
	h.end(s.url)
	if h.event.at/7%2 == 0 && h.mayLose() {
		h.c.loseDisk(s.url)
	}
	h.give(s.url, troubleOf(h.event.at))
	h.boot(s.url, "boots")
}

// replaceBy replaces a host by one that has a trouble.
func (h *history) replaceBy(s *server, t trouble) {
	if h.mayLose() {
		h.give(URL(h.hosts+1), t)
		h.replace(s)
	}
}

// asks runs a command that an operator asks for. One in four hosts has a trouble from then on. A
// host whose recovery was given up is only repaired.
func (h *history) asks(url, why string, command func(*host)) {
	if h.isGivenUp(url) {
		return
	}
	if h.event.at/7%4 == 1 && h.busy[url] == nil {
		h.give(url, troubleOf(h.event.at))
	}
	h.run(url, why, command)
}

func (h *history) give(url string, t trouble) {
	h.note("the trouble of n%d: %s", hostNumber(url), t.name)
	h.c.troubles[url] = t
}

// fixAll ends all troubles. A run that began with one is over.
func (h *history) fixAll() {
	for _, url := range h.c.troubledHosts() {
		delete(h.c.troubles, url)
		if host := h.busy[url]; host != nil {
			host.cancel()
		}
		if slices.Contains(h.homes, url) {
			h.boot(url, "is fixed")
		}
	}
}

// lie kills a server, and lets another host answer at its address, as this member or as the
// leader.
func (h *history) lie(s *server) {
	h.end(s.url)
	as := joiner.ID(s.id)
	if leader := h.c.leader(); leader != nil && h.event.at/len(everyLie())%2 == 0 {
		as = joiner.ID(leader.id)
	}
	h.lieAt(s.url, as)
}

// forged is the host that forge registers.
const forged = 66

// forge registers a host that is none, and lets it answer. It takes the place of a founder if
// one is free, and the others are a quorum without it.
func (h *history) forge(*server) {
	url := URL(forged)
	if h.token && (h.size > 2 || len(h.c.registry.entries) >= h.size) {
		_ = h.c.registry.register(joiner.Registration("n66", []string{url}, token))
		h.lieAt(url, simulator.StrangeID)
	}
}

// everyLie returns the lies of package simulator with their details.
var everyLie = sync.OnceValue(func() (lies []simulator.Lie) {
	for _, l := range simulator.Lies() {
		lies = append(append(lies, l), l.Details()...)
	}
	return lies
})

func (h *history) lieAt(url string, as joiner.ID) {
	lies := everyLie()
	lie := lies[h.event.at%len(lies)]
	if h.c.hadLiar = true; h.unsized && !h.tls && !lie.Foreign {
		h.sizeAtOnce() // or a host may take the size of the liar's list (docs/strategies.md)
	}
	h.c.liar = &liar{Liar: simulator.Liar{Lie: lie, Host: hostNumber(url), As: as}, url: url}
	h.note("%s", h.c.liar)
}

// split parts the network. Less than half of the servers, from this one on, are on one side. Half of
// the times, the next new host is there, too.
func (h *history) split(s *server) {
	all := h.c.servers
	first := slices.Index(all, s)
	clear(h.c.minoritySide)
	for i := range (len(all) - 1) / 2 {
		h.c.minoritySide[all[(first+i)%len(all)].url] = true
	}
	if h.event.at/len(all)%2 == 0 {
		h.c.minoritySide[URL(h.hosts+1)] = true
	}
}

// unlink breaks the way between a server and another one. Both reach all others.
func (h *history) unlink(s *server) {
	others := slices.DeleteFunc(slices.Clone(h.c.servers), func(o *server) bool { return o == s })
	if len(others) > 0 {
		other := others[h.event.at/len(h.c.servers)%len(others)]
		h.note("%s and %s do not reach each other", s.name, other.name)
		h.c.brokenLinks[link{s.url, other.url}], h.c.lastHarm = true, h.c.now
	}
}

// close lets the firewall of a host reject new inbound connections. Half of the times, the established
// ones are lost, too, as after a reboot.
func (h *history) close(s *server) {
	h.c.firewalled[s.url] = h.c.now
	if h.event.at/60%2 == 0 {
		h.c.firewalled[s.url] = s.startedAt
	}
	h.c.lastHarm = h.c.now
}

// firewalls closes all followers, or all but one. Then the leader's host reboots or leaves.
func (h *history) firewalls(spared *server) {
	leader := h.c.leader()
	if leader == nil {
		return
	}
	for _, s := range h.c.servers {
		if s != leader && (s != spared || h.event.at/120%2 == 0) {
			h.close(s)
		}
	}
	if h.event.at/240%3 == 2 {
		h.leave(leader)
	} else {
		h.asks(leader.url, "reboots", (*host).reboot)
	}
}

// hide lets the only host that runs elastic-etcd lose its way to a server. Others have theirs.
func (h *history) hide(s *server) {
	for url := range h.busy {
		if url != s.url && len(h.busy) == 1 {
			h.note("%s does not reach %s", url, s.name)
			h.c.hidden[link{url, s.url}] = true
		}
	}
}

// misname lets a host lose the way to its own member, which all others reach. It reboots, and so does
// the next host.
func (h *history) misname(s *server) {
	h.note("%s does not reach its own member", s.name)
	h.c.hidden[link{s.url, s.url}] = true
	next := h.c.servers[(slices.Index(h.c.servers, s)+1)%len(h.c.servers)]
	for _, s := range slices.Compact([]*server{next, s}) {
		if s.isRunning() {
			h.asks(s.url, "reboots", (*host).reboot)
		}
	}
}

func (h *history) leave(s *server) {
	h.asks(s.url, "leaves, and joins again", func(host *host) {
		if host.leave() {
			host.boot()
		}
	})
}
