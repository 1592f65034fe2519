package raftsim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// heal waits until the cluster is fully healthy again, and checks that it has all acknowledged writes. Two cases need
// an operator for that: a host whose data lists too few of the current members (docs/internals/strategies.md), and a cluster with
// a free slot whose quorum depends on a dead member.
func (h *history) heal() {
	c := h.c
	for end := c.now.Add(20 * time.Minute); !h.isFullyHealthy(); h.pauseBetweenRounds() {
		if c.now.After(end) {
			c.violation("the cluster did not become whole again: %s", h.state())
			return
		}
		if h.recordAftermath(); h.mayEndEarly() {
			h.client.verifyRead(c.leader())
			h.endedEarly = true
			return
		}
		h.operatorRound()
	}

	h.readAll()
}

// operatorRound is one round of the operator's work after the faults have ended.
func (h *history) operatorRound() {
	c := h.c
	h.resizeAgain()
	h.dismissSpares()
	h.removeOldDisks()
	h.fixData()
	for _, url := range h.hostURLs {
		if s := c.serverAt(url); s != nil && s.isRunning() {
			s.thaw()
		} else if c.now.Sub(h.tried[url]) > 30*time.Second {
			h.tried[url] = c.now
			h.restart(url)
		}
	}

	if c.now.Sub(c.lastEvent) > 6*time.Minute && c.now.Sub(h.advised) > time.Minute && !h.isFullyHealthy() {
		h.advised = c.now
		h.followHints()
	}
}

// readAll makes the client read and check all its writes on the leader.
func (h *history) readAll() {
	c := h.c
	for end := c.now.Add(time.Minute); c.leader() == nil || !h.client.check(c.leader()); h.pause(tick) {
		if c.now.After(end) {
			c.violation("no leader answers")
			return
		}
	}
}

// pauseBetweenRounds pauses between two calls of operatorRound.
func (h *history) pauseBetweenRounds() {
	if h.brisk {
		h.waitUntil(5*time.Second, func() bool { return h.isFullyHealthy() || h.mayEndEarly() })
	} else {
		h.pause(5 * tick)
	}
}

// restart boots a host with a version of etcd that is new enough, and without any data that predates a restore. If the
// host has the data of a former member, and is still down a minute after the last event, an operator repairs it.
func (h *history) restart(url string) {
	hasNewImage := h.group && slices.Contains(slices.Collect(maps.Values(h.c.upgraded)), true)
	h.c.upgraded[url] = h.c.upgraded[url] || h.c.versionRaised || hasNewImage
	if s := h.c.serverAt(url); s != nil && s.cluster != h.c.cluster && !s.isOld {
		h.c.loseDisk(url)
	}

	s := h.c.serverAt(url)
	if s == nil && h.group { // the simulated hosts do not publish that their data is ready, so a newer image would wait forever
		h.c.upgraded[url] = h.c.versionRaised
	}

	if s == nil || !s.former() || h.c.now.Sub(h.c.lastEvent) < time.Minute {
		h.boot(url, "boots")
		return
	}

	h.run(url, "is repaired by the operator", (*host).repair)
}

// former reports whether the server's member was removed, or left behind by a recovery. After a recovery only the
// leader's member list counts, because the data of those left behind may contain a removal of the recovered member.
func (s *server) former() bool {
	if leader := s.c.leader(); leader != nil && leader.disk.keys.marker != nil {
		return leader.listedMember(s.id) == nil
	}
	return s.isRemoved()
}

// followHints makes an operator do what the hints say, on one host.
func (h *history) followHints() {
	for _, s := range h.c.servers {
		if s.isRunning() && s.former() {
			h.stopEtcd(s.url)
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
	case h.token && h.again != s && !h.c.registry.has(s.url): // it changed its address while the discovery service was down
		h.again = s
		h.boot(s.url, "starts again, and registers its address")
	default:
		h.run(s.url, "takes out the dead, as the hint says", (*host).evict)
	}
}

// isFullyHealthy reports whether the cluster has the wanted size, and all its members are healthy voters.
func (h *history) isFullyHealthy() bool {
	leader := h.c.leader()
	if leader == nil || len(h.busy)+len(h.poweringOff) > 0 || h.recovering || h.c.hasBadData() {
		return false
	}
	all := voters(leader)
	return len(all) == h.wanted() && len(leader.memberList()) == h.wanted() && h.c.countHealthy(all) == h.wanted()
}

// wanted returns the number of voters that the cluster should have. In a group, that depends on the number of hosts.
func (h *history) wanted() int {
	if h.group {
		return min(len(h.hostURLs), joiner.GroupSize)
	}
	return h.size
}

// state describes the cluster, for the message that says that it is not fully healthy.
func (h *history) state() string {
	var all []string
	for _, s := range h.c.servers {
		all = append(all, fmt.Sprintf("%s (member %x of %s, leads %v, answers %v, lists %d, %d of them voters)", s.name, s.id, s.cluster, s.isLeader(), s.isAnswering(), len(s.memberList()), len(voters(s))))
	}
	return fmt.Sprintf("want %d members, have %s; elastic-etcd runs for %v", h.wanted(), strings.Join(all, ", "), slices.Sorted(maps.Keys(h.busy)))
}
