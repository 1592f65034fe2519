package raftsim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// heal waits until the cluster is whole again, and has all acknowledged writes. A host whose data
// knows too few of the present members needs a human for that (docs/strategies.md), and so does a
// cluster with room whose quorum rests on a dead member.
func (h *history) heal() {
	c := h.c
	for end := c.now.Add(20 * time.Minute); !h.whole(); h.waitsToHeal() {
		if c.now.After(end) {
			c.violation("the cluster did not become whole again: %s", h.state())
			return
		}
		if h.noteAftermath(); h.mayEndEarly() {
			h.client.verifyRead(c.leader())
			h.abridged = true
			return
		}
		h.tend()
	}
	h.readAll()
}

// tend is one round of the operator.
func (h *history) tend() {
	c := h.c
	h.resizeAgain()
	h.dismissSpares()
	for _, url := range h.homes {
		if s := c.serverAt(url); s != nil && s.isRunning() {
			s.frozen = false
		} else if c.now.Sub(h.tried[url]) > 30*time.Second {
			h.tried[url] = c.now
			h.restart(url)
		}
	}
	if c.now.Sub(c.lastEvent) > 6*time.Minute && c.now.Sub(h.advised) > time.Minute && !h.whole() {
		h.advised = c.now
		h.advise()
	}
}

// readAll lets the client read from the leader.
func (h *history) readAll() {
	c := h.c
	for end := c.now.Add(time.Minute); c.leader() == nil || !h.client.check(c.leader()); h.pause(tick) {
		if c.now.After(end) {
			c.violation("no leader answers")
			return
		}
	}
}

// waitsToHeal pauses between two rounds of the operator.
func (h *history) waitsToHeal() {
	if h.brisk {
		h.waitUntil(5*time.Second, func() bool { return h.whole() || h.mayEndEarly() })
	} else {
		h.pause(5 * tick)
	}
}

// restart boots a host, with an etcd that is new enough, and without the data from before a restore.
// Once it has stayed down for a minute with the data of a former member, an operator repairs it.
func (h *history) restart(url string) {
	hasNewImage := h.group && slices.Contains(slices.Collect(maps.Values(h.c.upgraded)), true)
	h.c.upgraded[url] = h.c.upgraded[url] || h.c.versionRaised || hasNewImage
	if s := h.c.serverAt(url); s != nil && s.cluster != h.c.cluster {
		h.c.loseDisk(url)
	}
	s := h.c.serverAt(url)
	if s == nil && h.group { // no host publishes here that its data is ready, so a newer image would wait for good
		h.c.upgraded[url] = h.c.versionRaised
	}
	if s == nil || !s.former() || h.c.now.Sub(h.c.lastEvent) < time.Minute {
		h.boot(url, "boots")
		return
	}
	h.run(url, "is repaired by the operator", (*host).repair)
}

// former reports whether the member of a server is removed, or left behind by a recovery. The data of
// those that are left behind may have removed the recovered member, which does not count.
func (s *server) former() bool {
	if leader := s.c.leader(); leader != nil && leader.disk.keys.marker != nil {
		return leader.listedMember(s.id) == nil
	}
	return s.isRemoved()
}

// advise lets an operator do what the hints say, on one host.
func (h *history) advise() {
	for _, s := range h.c.servers {
		if s.isRunning() && s.former() {
			h.end(s.url)
			return
		}
	}
	if i := slices.IndexFunc(h.c.servers, func(s *server) bool { return s.isAnswering() && s.isLearner() }); (h.c.hadLiar || h.unsized) && i >= 0 {
		h.boot(h.c.servers[i].url, "is still a learner, and its operator promotes it") // it had no size, or a liar called it a voter
		return
	}
	s := h.c.leader()
	switch {
	case s == nil && h.size == 2 && h.prepared != "" && h.c.serverAt(h.prepared) == nil:
		h.startByHand(h.prepared)
	case s == nil:
	case h.c.hadLiar && !s.knowsAddressOf(s): // a liar may have told it that its address is up to date
		h.boot(s.url, "starts again, and updates its address")
	case h.token && h.again != s && !h.c.registry.has(s.url): // it moved while the service was down
		h.again = s
		h.boot(s.url, "starts again, and registers its address")
	default:
		h.run(s.url, "takes out the dead, as the hint says", (*host).evict)
	}
}

// whole reports whether the cluster has its size, and all members run and vote.
func (h *history) whole() bool {
	leader := h.c.leader()
	if leader == nil || len(h.busy)+len(h.poweringOff) > 0 || h.operates {
		return false
	}
	all := voters(leader)
	return len(all) == h.wanted() && len(leader.memberList()) == h.wanted() && h.c.countHealthy(all) == h.wanted()
}

// wanted returns the number of voters of a whole cluster. That of a group follows its hosts.
func (h *history) wanted() int {
	if h.group {
		return min(len(h.homes), joiner.GroupSize)
	}
	return h.size
}

// state describes what whole misses.
func (h *history) state() string {
	var all []string
	for _, s := range h.c.servers {
		all = append(all, fmt.Sprintf("%s (member %x of %s, leads %v, answers %v, lists %d, %d of them voters)", s.name, s.id, s.cluster, s.isLeader(), s.isAnswering(), len(s.memberList()), len(voters(s))))
	}
	return fmt.Sprintf("want %d members, have %s; elastic-etcd runs for %v", h.wanted(), strings.Join(all, ", "), slices.Sorted(maps.Keys(h.busy)))
}
