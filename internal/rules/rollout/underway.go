package rollout

import "time"

// ConfirmTime is how long a host that is ready to stop etcd waits for the next heartbeat of the command. A
// command answers at once (Command.OwesHeartbeat). One of an older release writes one after each BeatTime.
const ConfirmTime = BeatTime + time.Second

// Underway is what a host knows during its turn, until it stops etcd. After that it finishes the turn,
// whatever becomes of the command.
//
// The order of a command that was killed stays in the cluster until its lease expires, so its presence
// proves nothing. A host that is ready to stop etcd therefore reads the order, renews its report, and
// stops only if the command writes the order again after that.
type Underway struct {
	// Order is the one that has given the turn.
	Order Order
	// Unchanged is for how long a quorum has returned the order without a new heartbeat.
	Unchanged time.Duration
}

// Over reports whether the host gives its turn up, given the present value of CurrentKey.
func (u Underway) Over(keys Keys, sealed []byte) bool {
	now, err := OpenOrder(keys, sealed)
	sameTurn := err == nil && now.Serial == u.Order.Serial && now.Turn == u.Order.Turn
	return !sameTurn || u.Unchanged > LapseTime
}

// Confirmed reports whether the host may stop etcd. It has read the first value of CurrentKey once it was
// ready to do so, and the second one at most ConfirmTime later.
func (u Underway) Confirmed(keys Keys, first, second []byte) bool {
	if u.Over(keys, first) || u.Over(keys, second) {
		return false
	}
	before, _ := OpenOrder(keys, first) // Over has opened both
	after, _ := OpenOrder(keys, second)
	return after.Beat > before.Beat
}

// OwesHeartbeat reports whether the host under way has renewed its report, and so may be waiting for a
// heartbeat. before is its report at the previous poll.
func (c Command) OwesHeartbeat(before Report) bool {
	now := c.Report(c.Order.Turn.Member)
	return now.State == Acting && now != before
}
