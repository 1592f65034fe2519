package joiner

// Turn says what happens to the defragmentation lock, under which a member does long-running work.
type Turn string

// The states of the lock.
const (
	TurnGoesOn Turn = "goes on" // the lock is renewed
	TurnStalls Turn = "stalls"  // the lock is not renewed, and expires unless the member recovers
	TurnIsLost Turn = "is lost" // the host gives up the lock, and stops waiting for the member
)

// DecideTurn decides whether to keep the lock for a member that is being defragmented. It is a pure function, like
// Decide.
//
// Such a member does not answer clients even if all is well, but it keeps replicating, so only the progress of its log
// shows that it is alive. The lock lasts as long as the log advances, and for IntentTime after it has stopped. After
// that the member is treated like any other, and can be replaced if it is dead. Without evidence, the lock is kept.
func DecideTurn(o Observation, cluster, member ID) Turn {
	c, found := o.cluster(cluster)
	m, listed := c.member(member)
	switch {
	case !found:
		return TurnGoesOn
	case !listed:
		return TurnIsLost
	case c.ProgressUnknown != "" || m.Health.Following || m.Health.Receiving || m.Health.Stalled == 0:
		return TurnGoesOn
	case m.Health.Stalled < Duration(IntentTime):
		return TurnStalls
	}
	return TurnIsLost
}
