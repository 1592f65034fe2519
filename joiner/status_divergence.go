package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Divergence says which voters have the same data. It is the result of one comparison at one revision, to which
// divergence.Verdict may have added what earlier ones have shown. Voters of which nothing is known are in no list.
type Divergence struct {
	Revision int64 `json:"revision"`
	// Agreeing is a quorum of voters that have just shown the same data, or empty.
	Agreeing []ID `json:"agreeing,omitempty"`
	// Differing are the voters that contradict that quorum or, if there is none, each other.
	Differing []ID `json:"differing,omitempty"`
	// Outvoted are those of Differing that a quorum has contradicted, even if there is no such quorum now.
	Outvoted []ID `json:"outvoted,omitempty"`
	// Unread says why the verdict that the hosts share could not be read this time. Only a host without data needs to know.
	Unread string `json:"unread,omitempty"`
}

// Outvotes reports whether a quorum contradicts the data of a member, or has done so.
func (d Divergence) Outvotes(member ID) bool {
	return slices.Contains(d.Outvoted, member) || (len(d.Agreeing) > 0 && slices.Contains(d.Differing, member))
}

// IsTied reports whether members differ, and no quorum shows which of them are right.
func (d Divergence) IsTied() bool { return len(filter.Drop(d.Differing, d.Outvotes)) > 0 }

// Doubts reports whether members differ, and this one may be among those that are wrong. Beside an outvoted member, the
// others are not in doubt merely because they are too few for a quorum.
func (d Divergence) Doubts(member ID) bool {
	isMissingFromQuorum := len(d.Differing) > 0 && len(d.Agreeing) > 0 && !slices.Contains(d.Agreeing, member)
	return d.Outvotes(member) || d.IsTied() || isMissingFromQuorum
}

// MarkOutvoted sets Member.IsOutvoted. It changes the caller's slice c.Members.
func (c Cluster) MarkOutvoted(isOutvoted func(ID) bool) {
	for i, m := range c.Members {
		c.Members[i].IsOutvoted = isOutvoted(m.ID)
	}
}

// mayLead returns the members to which a command may transfer the leadership. A leader sends its database to each member
// that is new or far behind, so an outvoted one would spread its data.
func mayLead(members []Member) []Member {
	return filter.Drop(members, func(m Member) bool { return m.IsOutvoted })
}

// checkLeaderAgrees keeps a new member from copying data that may be wrong. The copy could give that data a majority.
func (a admission) checkLeaderAgrees() *Plan {
	d := a.o.Divergence
	switch {
	case a.p.LenientData:
		return nil
	case d.Unread != "":
		return watch("a new member would copy the data of the leader, and it is not known yet whether that is outvoted: " + d.Unread)
	case !d.Doubts(a.c.Leader):
		return nil
	}

	differing := filter.Keep(a.c.Members, func(m Member) bool { return slices.Contains(d.Differing, m.ID) })
	text := fmt.Sprintf("a new member would copy the data of the leader, which no quorum confirms; "+
		"these members differ at revision %d: %s", d.Revision, describeAll(differing))
	if !d.IsTied() {
		return wait(MembersDiffer, text, advice.Of("to give the leadership to another member, as its timer does within a minute, "+
			"run on any member: `elastic-etcd maintain`").On(advice.AnyMember))
	}
	return wait(MembersDiffer, text, advice.Of("compare their keys, make the member with the right data the leader "+
		"(etcdctl move-leader), and start this host once with %s=warn; then repair the other member", flagDataCheck))
}
