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
			c.fault("the cluster did not become whole again: %s", h.state())
			return
		}
		if h.noteAftermath(); h.mayEndEarly() {
			h.client.judge(c.leader())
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
		if s := c.at(url); s != nil && s.runs() {
			s.frozen = false
		} else if c.now.Sub(h.tried[url]) > 30*time.Second {
			h.tried[url] = c.now
			h.restart(url)
		}
	}
	if c.now.Sub(c.disturbed) > 6*time.Minute && c.now.Sub(h.advised) > time.Minute && !h.whole() {
		h.advised = c.now
		h.advise()
	}
}

// readAll lets the client read from the leader.
func (h *history) readAll() {
	c := h.c
	for end := c.now.Add(time.Minute); c.leader() == nil || !h.client.check(c.leader()); h.pause(tick) {
		if c.now.After(end) {
			c.fault("no leader answers")
			return
		}
	}
}

// waitsToHeal pauses between two rounds of the operator.
func (h *history) waitsToHeal() {
	if h.brisk {
		h.until(5*time.Second, func() bool { return h.whole() || h.mayEndEarly() })
	} else {
		h.pause(5 * tick)
	}
}

// restart boots a host, with an etcd that is new enough, and without the data from before a restore.
// Once it has stayed down for a minute with the data of a former member, an operator repairs it.
func (h *history) restart(url string) {
	hasNewImage := h.group && slices.Contains(slices.Collect(maps.Values(h.c.upgraded)), true)
	h.c.upgraded[url] = h.c.upgraded[url] || h.c.raised || hasNewImage
	if s := h.c.at(url); s != nil && s.cluster != h.c.cluster {
		h.c.lose(url)
	}
	s := h.c.at(url)
	if s == nil && h.group { // no host publishes here that its data is ready, so a newer image would wait for good
		h.c.upgraded[url] = h.c.raised
	}
	if s == nil || !s.former() || h.c.now.Sub(h.c.disturbed) < time.Minute {
		h.boot(url, "boots")
		return
	}
	h.run(url, "is repaired by the operator", (*host).repair)
}

// former reports whether the member of a server is removed, or left behind by a recovery. The data of
// those that are left behind may have removed the recovered member, which does not count.
func (s *server) former() bool {
	if leader := s.c.leader(); leader != nil && leader.disk.keys.mark != nil {
		return leader.listedAs(s.id) == nil
	}
	return s.removed()
}

// advise lets an operator do what the hints say, on one host.
func (h *history) advise() {
	for _, s := range h.c.servers {
		if s.runs() && s.former() {
			h.end(s.url)
			return
		}
	}
	if i := slices.IndexFunc(h.c.servers, func(s *server) bool { return s.answers() && s.isLearner() }); (h.c.lied || h.unsized) && i >= 0 {
		h.boot(h.c.servers[i].url, "is still a learner, and its operator promotes it") // it had no size, or a liar called it a voter
		return
	}
	s := h.c.leader()
	switch {
	case s == nil && h.size == 2 && h.prepared != "" && h.c.at(h.prepared) == nil:
		h.startByHand(h.prepared)
	case s == nil:
	case h.c.lied && !s.finds(s): // a liar may have told it that its address is up to date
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
	return len(all) == h.wanted() && len(leader.list()) == h.wanted() && h.c.healthy(all) == h.wanted()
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
		all = append(all, fmt.Sprintf("%s (member %x of %s, leads %v, answers %v, lists %d, %d of them voters)", s.name, s.id, s.cluster, s.leads(), s.answers(), len(s.list()), len(voters(s))))
	}
	return fmt.Sprintf("want %d members, have %s; elastic-etcd runs for %v", h.wanted(), strings.Join(all, ", "), slices.Sorted(maps.Keys(h.busy)))
}
