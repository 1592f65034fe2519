package raftsim

import (
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
)

// Most of a history is waiting: hosts look again and again at a cluster that does not change, the
// client writes on, and heartbeats go around. A brisk history has the same faults without most of
// that. All that it does can happen: a host may be slow, a client may rest, and a clock may stand still.

// news changes with what a waiting host may wait for.
type news struct {
	disturbed time.Time
	leader    *server
	running   uint64
	changes   int  // of the membership
	intent    bool // a host has it
	founders  bool // all have registered
}

func (c *Cluster) news() news {
	f := c.facts()
	now := news{disturbed: c.disturbed, leader: f.leader, changes: len(c.judged)}
	if f.leader != nil {
		now.running, now.intent = f.at.runs, f.leader.disk.keys.intent != nil
	}
	now.founders = c.registry != nil && len(c.registry.entries) >= c.registry.size
	return now
}

// longestRest is less than the gap after which joiner.Ledger forgets its evidence.
const longestRest = 12 * time.Second

// awaitNews waits for news, at most for a time.
func (a *actor) awaitNews(limit time.Duration, since news) {
	a.until(limit, func() bool { return a.c.news() != since })
}

// rest pauses. In a brisk history, the host then waits for news since its last look.
func (h *host) rest(d, limit time.Duration) {
	if h.pause(d); h.c.brisk && h.c.news() == h.news {
		h.awaitNews(limit, h.news)
	}
}

// rests pauses between two looks. A run that is older waits longer for news.
func (h *host) rests(d time.Duration) {
	if !h.c.brisk || h.said == joiner.WatchMembers && h.c.sometimes() {
		h.pause(d)
		return
	}
	limit := time.Duration(h.c.random.Int64N(int64(2*h.policy.DeadAfter) + int64(2*h.c.now.Sub(h.started))))
	h.rest(d, min(limit, longestRest-d))
}

// sometimes is true in one of four cases. So often a brisk history does not leave out what may hide
// a race.
func (c *Cluster) sometimes() bool { return c.random.IntN(4) == 0 }

// snapshotEvery returns after how many entries a server makes a snapshot. etcd: 10,000.
func (c *Cluster) snapshotEvery() uint64 {
	if c.brisk {
		return 20 // it has half the entries
	}
	return 40
}

// awaitsEtcd waits a while until the etcd of this host is ready, as systemd does before ExecStartPost=.
func (h *host) awaitsEtcd() {
	if s := h.c.at(h.policy.PeerURLs[0]); h.c.brisk && s != nil && !h.c.sometimes() {
		h.until(longestRest, func() bool { return !s.runs() || s.published() && s.node.BasicStatus().Lead != 0 })
	}
}

// beatBriskly lets only those servers work for which a tick may change something. It reports whether
// there was none.
func (c *Cluster) beatBriskly() (idle bool) {
	if !c.settled() {
		return (!c.awaitsMail() || c.sometimes()) && c.beatAll()
	}
	idle = true
	for _, s := range c.servers {
		if s.answers() && !c.hears(s) && (s.restless() || s.electable()) {
			s.beat()
			idle = false
		}
	}
	c.deliver()
	return idle
}

// awaitsMail reports whether late messages are under way, and will come.
func (c *Cluster) awaitsMail() bool {
	return len(c.mail) > 0 && c.mail[0].Type != etcd.MsgSnap
}
