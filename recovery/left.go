package recovery

import (
	"fmt"
	"slices"
	"time"
)

// The hosts of a group leave when they power off, down to one voter. If that never returns, the newest
// data is that of a host that left. It has all writes until its removal, and none after it.

// Left says that the member of a survivor left the cluster when its host powered off.
type Left struct {
	Time   time.Time `json:"time,omitzero"` // by the clock of that host; it decides nothing
	Voters []Member  `json:"voters"`        // those that remained
}

// isUsable reports whether etcd can start on the data. A recovery undoes the removal of a member that left.
func (s Survivor) isUsable() bool { return s.Left != nil || !s.isRemoved() }

// inForce are the lists of members by which the cluster may have gone on. The data of a member that left
// may not show its removal, nor that of the dead voters before it.
func (s Survivor) inForce() [][]Member {
	if s.Left != nil {
		return [][]Member{s.Left.Voters}
	}
	return s.lists()
}

// canVote reports whether there is a file of this member, and it has not left.
func (g given) canVote(m Member) bool {
	return slices.ContainsFunc(g.survivors, func(s Survivor) bool { return s.Member == m.ID && s.Left == nil })
}

// lostAfterDeparture names the writes that the voters in gone took after the chosen member had left.
func (p Plan) lostAfterDeparture(gone []Member) string {
	when := ""
	if !p.Chosen.Left.Time.IsZero() {
		when = " at " + moment(p.Chosen.Left.Time)
	}
	return fmt.Sprintf("All acknowledged writes since %s left the cluster%s, with entry %d: %s went on without it. A snapshot that the last voter saved at its power-off may have them.",
		p.Chosen.called(), when, p.Chosen.LastIndex, names(gone))
}
