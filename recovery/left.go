package recovery

import (
	"fmt"
	"slices"
	"time"
)

// The hosts of a group leave the cluster when they power off, until only one voter remains. If that last voter never
// returns, the newest data is on a host that has left. That host has all writes up to its removal, and none after it.

// Left records that a survivor's member left the cluster when its host powered off.
type Left struct {
	Time   time.Time `json:"time,omitzero"` // from that host's clock, so no decision is based on it
	Voters []Member  `json:"voters"`        // the voters that remained
}

// isUsable reports whether etcd can start on the data. A recovery undoes the removal of a member that left.
func (s Survivor) isUsable() bool { return s.Left != nil || !s.isRemoved() }

// effectiveLists returns the member lists with which the cluster may have continued. For a member that left, these are
// the voters that it recorded, because its data may be missing both its own removal and the earlier removals of dead
// voters.
func (s Survivor) effectiveLists() [][]Member {
	if s.Left != nil {
		return [][]Member{s.Left.Voters}
	}
	return s.memberLists()
}

// canVote reports whether this member has a survivor file, and has not left the cluster.
func (g input) canVote(m Member) bool {
	return slices.ContainsFunc(g.survivors, func(s Survivor) bool { return s.Member == m.ID && s.Left == nil })
}

// lostAfterDeparture describes the writes that the given lost voters accepted after the chosen member had left.
func (p Plan) lostAfterDeparture(gone []Member) string {
	when := ""
	if !p.Chosen.Left.Time.IsZero() {
		when = " at " + formatTime(p.Chosen.Left.Time)
	}
	return fmt.Sprintf("All acknowledged writes since %s left the cluster%s, at entry %d: %s continued without it. "+
		"If the last voter saved a snapshot when it powered off, that snapshot may contain them.",
		p.Chosen.displayName(), when, p.Chosen.LastIndex, names(gone))
}
