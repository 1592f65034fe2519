package raftsim

import (
	"hash/maphash"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Half of a full history comes after its faults have ended, and most of that repeats what other histories have already
// simulated: a member boots, or hosts join one after the other. Like a model checker, a search therefore remembers the
// states from which histories have continued, either until the cluster was fully healthy or until they reached another
// such state. A brisk history that reaches a known state ends as soon as the cluster is idle.

// oftenEnough is how many histories continue from a state before it counts as known. Each of them has different timing
// and messages.
const oftenEnough = 4

// recordAftermath records the current state of a history whose faults have ended.
func (h *history) recordAftermath() {
	if h.counts == nil {
		return
	}
	state := maphash.Bytes(h.counts.hash, h.aftermath())
	if h.counts.healed[state] >= oftenEnough {
		h.inKnownState = h.brisk
	} else if !slices.Contains(h.passed, state) {
		h.passed = append(h.passed, state)
	}
}

// mayEndEarly reports whether the history has reached a known state, no step is in progress, and the leader can show
// that no write was lost.
func (h *history) mayEndEarly() bool {
	return h.inKnownState && !h.recovering && h.c.stepsInProgress == 0 && h.c.isSettled() && !h.c.leader().disk.keys.alarm
}

// aftermath encodes the state of each host, of each listed member that has no host, and of the keys. It omits names,
// times and the lengths of logs.
func (h *history) aftermath() []byte {
	c := h.c
	state := []byte{byte(h.size), bits(h.token, h.hasStaticList(), h.recovering, h.c.hadLiar, c.versionRaised, c.leader() == nil, h.givenUp != nil), bits(h.tls, h.lax, h.group)}
	var list []joiner.Member
	if len(c.servers) > 0 {
		s := c.newest()
		list = s.memberList()
		state = append(state, bits(s.disk.keys.membershipLock != nil, s.disk.keys.pendingJoin != nil, s.disk.keys.alarm))
	}

	hosts := make([]uint64, 0, 16)
	for _, url := range h.hostURLs {
		hosts = append(hosts, h.hostState(url, list))
	}

	for _, m := range list {
		if !slices.Contains(h.hostURLs, m.PeerURLs[0]) {
			hosts = append(hosts, uint64(bits(m.Learner, m.Started())))
		}
	}

	slices.Sort(hosts)
	for _, one := range hosts {
		state = append(state, encodeNumber(one)...)
	}

	return state
}

// hostState returns a hash of the host's entry in the member list, its bootstrap record, the state of its etcd and its
// last decision.
func (h *history) hostState(url string, list []joiner.Member) uint64 {
	i := slices.IndexFunc(list, func(m joiner.Member) bool { return m.PeerURLs[0] == url })
	r, s, run := h.c.records[url], h.c.serverAt(url), h.busy[url]
	state := append(make([]byte, 0, 64), bits(i >= 0, i >= 0 && list[i].Learner, i >= 0 && list[i].Started(), r != nil && !r.Spent, s != nil, run != nil))
	if s != nil {
		state = append(state, bits(s.isRunning(), s.isRunning() && s.frozen, h.c.removedMembers[s.id], i >= 0 && list[i].ID == joiner.ID(s.id), s.cluster == h.c.cluster, s.disk.recovery != nil))
	}
	if run != nil {
		state = append(state, run.lastReason...)
	}
	return maphash.Bytes(h.counts.hash, state)
}
