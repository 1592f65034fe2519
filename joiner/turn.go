package joiner

// Turn says what becomes of the hold under which a member does long work, such as a defragmentation.
type Turn string

// The states of a turn.
const (
	TurnGoesOn Turn = "goes on" // the hold is renewed
	TurnStalls Turn = "stalls"  // the hold is not renewed, and runs out unless the member recovers
	TurnIsLost Turn = "is lost" // the host stops waiting for the member
)

// DecideTurn judges a member that works under a hold. It is a pure function, like Decide.
//
// Such a member answers no client, however well it is, but it keeps replicating. So only its log
// counts: a hold lasts for as long as that moves, and for IntentTime after it has stopped. Then the
// member is like any other, and may be replaced if it is dead. Without evidence the hold is kept.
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
