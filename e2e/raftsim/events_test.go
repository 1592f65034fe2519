package raftsim

import (
	"slices"
	"sync"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/recovery"
	"github.com/sttts/elastic-etcd/internal/testenv/simulator"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// events maps the names in a script to faults and to actions of an operator. Each applies to one server.
var events = map[string]func(h *history, s *server){
	"kill":      func(h *history, s *server) { h.stopEtcd(s.url) },
	"freeze":    func(_ *history, s *server) { s.freeze() },
	"thaw":      func(_ *history, s *server) { s.thaw() },
	"cut":       func(h *history, s *server) { h.c.isolate(s.url) },
	"drift":     func(h *history, s *server) { s.drift = h.event.at%151 - 50 }, // from half to twice the speed
	"split":     (*history).split,
	"unlink":    (*history).unlink,
	"close":     (*history).close,
	"reconnect": func(h *history, _ *server) { h.healNetwork() },
	"boot": func(h *history, s *server) {
		if !s.isRunning() {
			h.boot(s.url, "boots")
		}
	},
	"lose": func(h *history, s *server) {
		if h.mayLose() {
			h.stopEtcd(s.url)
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
	"off":          func(h *history, _ *server) { h.powerOffHost(h.listedHost()) },
	"on":           (*history).switchOn,
	"reset":        (*history).reset,
	"isolate":      func(h *history, _ *server) { h.c.isolate(h.listedHost()) },
	"abort":        func(h *history, _ *server) { h.c.abortsStart[hostNumber(h.listedHost())] = true },
	"reimage":      (*history).reimage,
	"blank":        (*history).blank,
	"freshstart":   (*history).startAfresh,
	"image":        (*history).bootAnyImage,
	"old":          (*history).bootLastImage,
	"old-unformed": (*history).bootUnformedImage,
	"old-record":   (*history).bootRecordImage,

	"damage":        (*history).damage,
	"corrupt":       (*history).corrupt,
	"spread":        (*history).spread,
	"compare":       func(h *history, _ *server) { h.startComparisons() },
	"stall":         (*history).stallTimers,
	"hashes":        (*history).compareHashesNow,
	"lead":          (*history).makeLeader,
	"old-disk":      (*history).bootOldDisk,
	"images":        (*history).takeMachineImages,
	"revert-others": (*history).revertOthers,
	"wipe-others":   (*history).wipeOthers,

	"rollback": (*history).rollBack,
	"clone":    (*history).clone,
	"refresh":  (*history).refresh,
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
			h.stopEtcd(s.url)
			h.c.archive(s.url, joiner.Plan{}) // the bootstrap record stays
			h.boot(s.url, "comes back with an empty data dir")
		}
	},
	"trouble":  (*history).restartTroubled,
	"diverge":  func(h *history, s *server) { h.replaceBy(s, otherKeys) },
	"stranger": func(h *history, s *server) { h.replaceBy(s, troubleOf(h.event.at)) },
	"keptoff":  (*history).restartKeptOff,
	"misaddress": func(h *history, s *server) {
		h.run(s.url, "gets the repair line of another host", func(host *host) {
			host.policy.OnlyMembers, host.policy.Consents, host.policy.StopsEtcd = []joiner.ID{1}, true, true
			host.command(5*time.Second, joiner.RunRepair)
		})
	},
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
			h.runRequested(s.url, "reboots", (*host).reboot)
		}
	},
	"upgrade": func(h *history, s *server) {
		if s.isRunning() {
			h.runRequested(s.url, "may get a newer etcd", (*host).upgrade)
		}
	},
	"poweroff":    (*history).switchOff,
	"terminate":   (*history).terminate,
	"scalein":     (*history).scaleIn,
	"shutdown":    (*history).shutDown,
	"launchfirst": (*history).launchFirst,
	"powercycle":  (*history).powerCycle,

	"reinstall":         (*history).reinstall,
	"reinstall-restore": (*history).reinstallAndRestore,

	"order":     (*history).startRollout,
	"disorder":  (*history).disturbRollout,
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
		h.runRequested(s.url, "would be repaired", func(host *host) { host.tryCommandsBlindly(h.event.at) })
	},
	"evict": func(h *history, s *server) {
		if s.isRunning() {
			h.runRequested(s.url, "takes out the dead", (*host).evict)
		}
	},
}

// randomEventNames are the events from which random scripts choose. Some are listed several times, to make them more
// likely.
var randomEventNames = []string{"kill", "freeze", "thaw", "cut", "split", "unlink", "reconnect", "boot", "lose", "replace", "grow", "prepare", "hide", "crash", "mute", "lie", "lie", "forge", "leave", "evict", "disaster", "rivals", "restore", "return", "return", "undo", "wipe", "trouble", "trouble", "stranger", "stranger", "stranger", "reboot", "upgrade", "unsure", "move", "drift", "unnamed", "namesake", "unpromoted", "twice", "spare", "spare", "ruin", "maintain", "maintain", "outage", "outage", "misrecord", "misname", "order", "disorder", "disorder", "replay", "resize", "resize", "close", "firewalls"}

// mayLose reports whether one more disk may be lost permanently. A quorum of the voters must keep their disks, because
// otherwise the cluster can be lost no matter what anyone does. No disk may be lost while a host is about to remove a
// member either, because its decision relied on that disk.
// The same holds while a host may be about to repair itself.
func (h *history) mayLose() bool {
	mayRepairItself := func(s *server) bool { return !s.isRunning() && (s.hasBadData() || s.isConfirmedOutvoted()) }
	if slices.ContainsFunc(h.c.servers, mayRepairItself) {
		return false
	}
	if h.isBootstrapping() || h.c.stepsInProgress > 0 || h.c.shrinks() || h.mayAddVoter() || slices.ContainsFunc(h.c.servers, func(s *server) bool { return s.self() != nil && !s.knowsAddressOf(s) }) {
		return false
	}
	isAlone := len(h.c.currentServers()) == 1
	return h.mayRun == nil && h.c.newest().maySpareOne() && (isAlone || h.c.secondNewest().maySpareOne())
}

// maySpareOne reports whether a quorum of the voters would still have their disks if one more were lost, according to
// this server's member lists.
func (s *server) maySpareOne() bool {
	now, next := s.disk.memberLists()
	for _, list := range [][]recovery.Member{now, next} {
		list = slices.DeleteFunc(list, func(m recovery.Member) bool { return m.Learner })
		left := filter.Keep(list, func(m recovery.Member) bool { return s.c.byID(uint64(m.ID)) != nil })
		if len(list) < 3 || len(left)-1 < quorum(len(list)) {
			return false
		}
	}
	return true
}

// secondNewest returns the server that has the newest log if the newest one is lost. It may not know yet that a third
// voter was promoted, and then votes as one of two.
func (c *Cluster) secondNewest() *server {
	first := c.newest()
	return slices.MaxFunc(filter.Drop(c.currentServers(), func(s *server) bool { return s == first }), compareLogs)
}

// ruin destroys the disks of s and of all servers after it, regardless of the quorum, and no operator helps. The
// cluster may then be lost. Its hosts boot, and must not bootstrap it again. This needs a token. For a list, the event
// "reimage" does the same.
func (h *history) ruin(s *server) {
	if !h.token || h.recovering {
		return
	}
	h.mayBeLost, h.allowedEvents = true, []string{"kill", "boot", "freeze", "thaw", "cut", "reconnect", "crash", "mute", "lie", "forge", "spare"}
	for _, s := range h.c.servers[slices.Index(h.c.servers, s):] {
		h.stopEtcd(s.url)
		h.c.loseDisk(s.url)
		h.boot(s.url, "comes back without data")
	}
}

// shrinks reports whether a host may be removing a member. A host that was killed can continue under the membership
// lock that it took for another purpose. etcd itself then rejects an unsafe removal, unless its checks are disabled.
func (c *Cluster) shrinks() bool {
	i := c.newest().disk.keys.membershipLock
	return i != nil && (c.lax || i.Purpose == joiner.ToLeave || i.Purpose == joiner.ToEvict)
}

// mayAddVoter reports whether a host may add itself as a voter based on an earlier observation. Only a host with a
// trouble does not join as a learner first. etcd itself rejects an unsafe addition, unless its checks are disabled.
func (h *history) mayAddVoter() bool {
	for url, host := range h.busy {
		if h.lax && host.hasTrouble && h.c.serverAt(url) == nil {
			return true
		}
	}
	return false
}

// replace removes a host permanently, and boots a new one.
func (h *history) replace(s *server) {
	if h.mayLose() {
		h.dismiss(s.url)
		h.boot(h.addHost(), "is new")
	}
}

// dismiss removes a host permanently, with its disk.
func (h *history) dismiss(url string) {
	if host := h.busy[url]; host != nil {
		host.cancel()
	}
	h.rollouts.cancelOn(url)
	h.c.loseDisk(url)
	h.hostURLs = slices.DeleteFunc(h.hostURLs, func(home string) bool { return home == url })
}

// grow raises the cluster size by one, and boots a new host.
func (h *history) grow(*server) {
	if h.mayGrow() {
		h.resize(h.size + 1)
		h.runRequested(h.addHost(), "is new", (*host).boot)
	}
}

// mayGrow reports whether the cluster size may be raised. It is false during a bootstrap from DNS, because the hosts
// would rightly wait for an address that the simulated name never gets.
func (h *history) mayGrow() bool {
	awaitsDNS := h.dns && h.isBootstrapping()
	return !h.token && h.size < 5 && !awaitsDNS
}

// resize configures all hosts with this cluster size.
func (h *history) resize(size int) {
	h.size, h.c.size, h.sized, h.configuredSize = size, size, true, 0
	for _, host := range h.busy {
		host.policy.Size = size
	}
}

// sizeAtOnce configures all hosts with the cluster size, and restarts the runs that began without one.
func (h *history) sizeAtOnce() {
	for _, host := range h.busy {
		host.killed = host.killed || host.policy.Size == joiner.SizeOfDiscovery
	}
	h.resize(h.size)
}

// spare boots a host for which the cluster has no free slot. The host replaces a member that is down, and that member
// may later come back with its data.
func (h *history) spare(*server) { h.runRequested(h.addHost(), "is a spare", (*host).boot) }

// dismissSpares removes the hosts that did not get a slot, once the cluster has all its voters.
func (h *history) dismissSpares() {
	leader := h.c.leader()
	if len(h.hostURLs) <= h.wanted() || h.recovering || leader == nil || h.c.countHealthy(voters(leader)) < h.wanted() {
		return
	}
	for _, url := range slices.Clone(h.hostURLs) {
		if s := h.c.serverAt(url); s == nil || !slices.Contains(voters(leader), s.id) {
			h.dismiss(url)
		}
	}
}

// move gives a host another address, and boots it with its data. It moves only one host at a time: if two hosts move
// before the cluster knows about it, they may not find each other, and an operator has to fix that.
func (h *history) move(s *server) {
	if h.mayRun != nil || s == h.givenUp || s.disk.keys.alarm || !h.allFound() {
		return
	}
	h.relocate(s)
}

func (h *history) relocate(s *server) {
	h.stopEtcd(s.url)
	if host := h.busy[s.url]; host != nil {
		host.cancel()
	}

	i, to := slices.Index(h.hostURLs, s.url), h.addHost()
	h.logf("%s moves to %s", s.name, to)
	h.rollouts.move(s.url, to)
	h.c.records[to], h.c.upgraded[to], s.url = h.c.records[s.url], h.c.upgraded[s.url], to
	s.moved = true
	if i >= 0 {
		h.hostURLs = slices.Delete(h.hostURLs, i, i+1)
	}

	h.boot(to, "boots")
}

// allFound reports whether the leader knows the current address of every server.
func (h *history) allFound() bool {
	leader := h.c.leader()
	return leader != nil && !slices.ContainsFunc(h.c.servers, func(s *server) bool { return !leader.knowsAddressOf(s) })
}

// restartTroubled gives a host a trouble, and restarts it. The host may also lose its disk.
func (h *history) restartTroubled(s *server) {
	h.stopEtcd(s.url)
	if h.event.at/7%2 == 0 && h.mayLose() {
		h.c.loseDisk(s.url)
	}
	h.setTrouble(s.url, troubleOf(h.event.at))
	h.boot(s.url, "boots")
}

// replaceBy replaces a host by one that has a trouble.
func (h *history) replaceBy(s *server, t trouble) {
	if h.mayLose() {
		h.setTrouble(URL(h.hosts+1), t)
		h.replace(s)
	}
}

// restartKeptOff restarts a host with the record of leave or, at an odd time, with that of recover collect.
func (h *history) restartKeptOff(s *server) {
	isCollected := h.event.at%2 == 1
	h.stopEtcd(s.url)
	h.setTrouble(s.url, trouble{name: "it is kept off", observation: func(o *joiner.Observation) {
		o.Disk.KeptOff = &joiner.KeptOff{}
		if isCollected {
			o.Disk.KeptOff.Collected = o.Disk.MemberID
		}
	}})
	h.boot(s.url, "boots")
}

// runRequested runs a command at an operator's request. One host in four also gets a trouble. Nothing runs on a host
// whose recovery was abandoned, because such a host may only be repaired.
func (h *history) runRequested(url, why string, command func(*host)) {
	if h.isGivenUp(url) {
		return
	}
	if h.event.at/7%4 == 1 && h.busy[url] == nil {
		h.setTrouble(url, troubleOf(h.event.at))
	}
	h.run(url, why, command)
}

func (h *history) setTrouble(url string, t trouble) {
	h.logf("the trouble of n%d: %s", hostNumber(url), t.name)
	h.c.troubles[url] = t
}

// fixAll fixes the troubles of all hosts, and cancels the runs on those hosts.
func (h *history) fixAll() {
	for _, url := range h.c.troubledHosts() {
		delete(h.c.troubles, url)
		if host := h.busy[url]; host != nil {
			host.cancel()
		}
		if slices.Contains(h.hostURLs, url) {
			h.boot(url, "is fixed")
		}
	}
}

// lie kills a server, and puts the liar at its address. The liar poses as this member or as the leader.
func (h *history) lie(s *server) {
	h.stopEtcd(s.url)
	as := joiner.ID(s.id)
	if leader := h.c.leader(); leader != nil && h.event.at/len(everyLie())%2 == 0 {
		as = joiner.ID(leader.id)
	}
	h.lieAt(s.url, as)
}

// forged is the number of the host that forge registers.
const forged = 66

// forge registers a fake host with the token, and puts the liar at its address. The fake host takes the slot of an
// initial member if one is free, but only if the others can form a quorum without it.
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
		h.sizeAtOnce() // otherwise a host may take the size from the liar's member list (docs/internals/strategies.md)
	}
	h.c.liar = &liar{Lie: lie, Host: hostNumber(url), As: as, url: url}
	h.logf("%s", h.c.liar)
}

// split partitions the network. Fewer than half of the servers, starting with s, are on the smaller side. In half of
// the cases, the next new host is on that side too.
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

// unlink breaks the link between s and one other server. Both still reach all the others.
func (h *history) unlink(s *server) {
	others := filter.Drop(h.c.servers, func(o *server) bool { return o == s })
	if len(others) > 0 {
		other := others[h.event.at/len(h.c.servers)%len(others)]
		h.logf("%s and %s do not reach each other", s.name, other.name)
		h.c.brokenLinks[link{s.url, other.url}], h.c.lastHarm = true, h.c.now
	}
}

// close makes the firewall of a host reject new inbound connections. In half of the cases, the established connections
// are lost too, as after a reboot.
func (h *history) close(s *server) {
	h.c.firewalled[s.url] = h.c.now
	if h.event.at/60%2 == 0 {
		h.c.firewalled[s.url] = s.startedAt
	}
	h.c.lastHarm = h.c.now
}

// firewalls closes the firewalls of all followers, or of all but one. Then the leader's host reboots or leaves.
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
		h.runRequested(leader.url, "reboots", (*host).reboot)
	}
}

// hide makes a server unreachable for elastic-etcd, if that is running on exactly one host. The other hosts still reach
// the server.
func (h *history) hide(s *server) {
	for url := range h.busy {
		if url != s.url && len(h.busy) == 1 {
			h.logf("%s does not reach %s", url, s.name)
			h.c.hidden[link{url, s.url}] = true
		}
	}
}

// misname makes a host unable to reach its own member, although all other hosts reach it. That host and the next one
// then reboot.
func (h *history) misname(s *server) {
	h.logf("%s does not reach its own member", s.name)
	h.c.hidden[link{s.url, s.url}] = true
	next := h.c.servers[(slices.Index(h.c.servers, s)+1)%len(h.c.servers)]
	for _, s := range slices.Compact([]*server{next, s}) {
		if s.isRunning() {
			h.runRequested(s.url, "reboots", (*host).reboot)
		}
	}
}

func (h *history) leave(s *server) {
	h.runRequested(s.url, "leaves, and joins again", func(host *host) {
		if host.leave() {
			host.boot()
		}
	})
}
