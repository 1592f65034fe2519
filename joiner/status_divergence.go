package joiner

import (
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Divergence is the result of comparing a few keys of the running voters at one revision. Voters that have not
// answered are in neither list.
type Divergence struct {
	Revision int64 `json:"revision"`
	// Agreeing is a quorum of voters with the same keys, or empty.
	Agreeing []ID `json:"agreeing,omitempty"`
	// Differing are the voters that contradict that quorum or, if there is none, each other.
	Differing []ID `json:"differing,omitempty"`
	// OutvotedBefore is this host's member, if a quorum has contradicted it in an earlier comparison.
	OutvotedBefore ID `json:"-"`
}

// IsTied reports whether members differ, and no quorum shows which of them are right.
func (d Divergence) IsTied() bool { return len(d.Differing) > 0 && len(d.Agreeing) == 0 }

// Outvotes reports whether a quorum contradicts the data of a member. An earlier result holds until a quorum agrees
// with that member.
func (d Divergence) Outvotes(member ID) bool {
	if member != 0 && member == d.OutvotedBefore {
		return !slices.Contains(d.Agreeing, member)
	}
	return !d.IsTied() && slices.Contains(d.Differing, member)
}

// Doubts reports whether members differ, and no quorum agrees with this one.
func (d Divergence) Doubts(member ID) bool {
	return len(d.Differing) > 0 && !slices.Contains(d.Agreeing, member)
}

// checkLeaderAgrees keeps a new member from copying data that may be wrong. The copy could give that data a majority,
// and every later comparison would then blame the sound member.
func (a admission) checkLeaderAgrees() *Plan {
	d := a.o.Divergence
	if !d.Doubts(a.c.Leader) || a.p.LenientData {
		return nil
	}

	differing := filter.Keep(a.c.Members, func(m Member) bool { return slices.Contains(d.Differing, m.ID) })
	text := fmt.Sprintf("a new member would copy the data of the leader, which no quorum confirms; "+
		"these members differ at revision %d: %s", d.Revision, describeAll(differing))
	if !d.IsTied() {
		return wait(MembersDiffer, text, advice.Of("repair that member, as `elastic-etcd status` says"))
	}
	return wait(MembersDiffer, text, advice.Of("compare their keys, make the member with the right data the leader "+
		"(etcdctl move-leader), and start this host once with %s=warn; then repair the other member", flagDataCheck))
}
