package raftsim

import (
	"hash/maphash"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Half of a whole history comes after its faults, and most of that repeats what others have played:
// a member boots, or one host joins after the other. So a search remembers the states from which
// histories have gone on, as a model checker does: until the cluster was whole, or until another such
// state. A brisk history that reaches one ends at the next quiet moment.

// oftenEnough is how many histories go on from one state. Each has other times and messages.
const oftenEnough = 4

// noteAftermath notes the present state, after the faults.
func (h *history) noteAftermath() {
	if h.counts == nil {
		return
	}
	state := maphash.Bytes(h.counts.hash, h.aftermath())
	if h.counts.healed[state] >= oftenEnough {
		h.familiar = h.brisk
	} else if !slices.Contains(h.passed, state) {
		h.passed = append(h.passed, state)
	}
}

// mayEndEarly reports whether the rest of the history is known, no step is under way, and the
// leader can show that no write is lost.
func (h *history) mayEndEarly() bool {
	return h.familiar && !h.operates && h.c.stepsInProgress == 0 && h.c.isSettled() && !h.c.leader().disk.keys.alarm
}

// aftermath describes each host, each listed member that has none, and the keys. It leaves out
// names, times and the lengths of logs.
func (h *history) aftermath() []byte {
	c := h.c
	state := []byte{byte(h.size), bits(h.token, h.listed(), h.operates, h.c.hadLiar, c.versionRaised, c.leader() == nil, h.givenUp != nil), bits(h.tls, h.lax, h.group)}
	var list []joiner.Member
	if len(c.servers) > 0 {
		s := c.newest()
		list = s.memberList()
		state = append(state, bits(s.disk.keys.membershipLock != nil, s.disk.keys.pendingJoin != nil, s.disk.keys.alarm))
	}
	hosts := make([]uint64, 0, 16)
	for _, url := range h.homes {
		hosts = append(hosts, h.hostState(url, list))
	}
	for _, m := range list {
		if !slices.Contains(h.homes, m.PeerURLs[0]) {
			hosts = append(hosts, uint64(bits(m.Learner, m.Started())))
		}
	}
	slices.Sort(hosts)
	for _, one := range hosts {
		state = append(state, encodeNumber(one)...)
	}
	return state
}

// hostState describes a host by its entry in a list, its record, its etcd and its last decision.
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
