package raftsim

import (
	"time"

	"github.com/sttts/elastic-etcd/e2e/raftsim/etcd"
	"github.com/sttts/elastic-etcd/joiner"
)

// Most of a history is spent waiting: hosts probe a cluster that does not change, the client keeps writing, and the
// servers exchange heartbeats. A "brisk" history has the same faults, but skips most of that waiting. It is still a
// history that could really happen, because a host may be slow, a client may pause, and a clock may stand still.

// wakeState is the part of the cluster's state that a waiting host may be waiting for. In a brisk history, the host
// sleeps until this value changes.
type wakeState struct {
	disturbed     time.Time // the time of the last event
	leader        *server
	running       uint64 // one bit for each server, set if it answers
	changes       int    // the number of membership changes so far
	locked        bool   // a host has the membership lock
	allRegistered bool   // all initial members have registered
	bucketWrites  int
	proofChanges  int
}

func (c *Cluster) wakeState() wakeState {
	f := c.facts()
	now := wakeState{disturbed: c.lastEvent, leader: f.leader, changes: len(c.checkedChanges)}
	if f.leader != nil {
		now.running = f.stamp.answering
		now.locked = f.leader.disk.keys.membershipLock != nil
	}
	if c.list != nil { // a host also waits for the etcd of another initial member
		now.running, now.proofChanges = f.stamp.answering, c.proofChanges
	}
	now.allRegistered = c.registry != nil && len(c.registry.entries) >= c.registry.size
	if c.registry != nil {
		now.bucketWrites = c.registry.writes
	}
	return now
}

// maxSleep is shorter than the gap between observations after which joiner.Ledger forgets its evidence.
const maxSleep = 12 * time.Second

// awaitChange waits until the wakeState differs from since, but no longer than the limit.
func (a *actor) awaitChange(limit time.Duration, since wakeState) {
	a.waitUntil(limit, func() bool { return a.c.wakeState() != since })
}

// sleep pauses for d. In a brisk history, the host then waits for up to limit until something has changed since its
// last observation.
func (h *host) sleep(d, limit time.Duration) {
	h.pause(d)
	if h.c.brisk && h.c.wakeState() == h.lastWakeState {
		h.awaitChange(limit, h.lastWakeState)
	}
}

// sleepBetweenProbes pauses for at least d. In a brisk history, the host may then wait for a change for a random
// time, which tends to grow with the age of its run.
func (h *host) sleepBetweenProbes(d time.Duration) {
	// News from another host ends the pause of one that exchanges proofs.
	if len(h.provers) > 0 && (!h.c.brisk || h.c.wakeState() != h.lastWakeState) {
		h.awaitChange(d, h.lastWakeState)
		return
	}

	probesOnSchedule := func() bool { return h.lastReason == joiner.WatchMembers && h.c.sometimes() }
	if !h.c.brisk || probesOnSchedule() {
		h.pause(d)
		return
	}
	limit := time.Duration(h.c.random.Int64N(int64(2*h.policy.DeadAfter) + int64(2*h.c.now.Sub(h.started))))
	h.sleep(d, min(limit, maxSleep-d))
}

// sometimes returns true at random, in one of four calls. A brisk history uses it to forgo a shortcut that could hide
// a race. Each call draws a random number, so adding or skipping a call changes the history of a script.
func (c *Cluster) sometimes() bool { return c.random.IntN(4) == 0 }

// snapshotInterval returns the number of entries after which a server takes a raft snapshot. Real etcd uses 10,000.
func (c *Cluster) snapshotInterval() uint64 {
	if c.brisk {
		return 20 // a brisk history has about half as many entries
	}
	return 40
}

// awaitEtcdReady waits for a limited time until the etcd of this host is ready, as systemd does before
// ExecStartPost=. It does so only in brisk histories, and not every time.
func (h *host) awaitEtcdReady() {
	if s := h.c.serverAt(h.policy.PeerURLs[0]); h.c.brisk && s != nil && !h.c.sometimes() {
		isReady := func() bool { return s.isPublished() && s.node.BasicStatus().Lead != 0 }
		h.waitUntil(maxSleep, func() bool { return !s.isRunning() || isReady() })
	}
}

// tickBriskly runs a tick only on the servers on which it may change something. It reports whether there was no such
// server.
func (c *Cluster) tickBriskly() (idle bool) {
	if !c.isSettled() {
		shouldTick := !c.hasDelayedMessages() || c.sometimes()
		return shouldTick && c.tickAll()
	}

	idle = true
	for _, s := range c.servers {
		if s.isAnswering() && !c.reachesLeader(s) && s.mayChangeOnTick() {
			s.runTick()
			idle = false
		}
	}

	c.deliver()
	return idle
}

// hasDelayedMessages reports whether delayed messages are in flight that will soon arrive. It returns false if the
// first message is a snapshot, which can take much longer.
func (c *Cluster) hasDelayedMessages() bool {
	return len(c.inFlight) > 0 && c.inFlight[0].Type != etcd.MsgSnap
}
