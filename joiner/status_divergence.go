package joiner

import "slices"

// Divergence is the result of comparing a few keys of the running voters at one revision. Voters that have not
// answered are in neither list.
type Divergence struct {
	Revision int64
	// Agreeing is a quorum of voters with the same keys, or empty.
	Agreeing []ID
	// Differing are the voters that contradict that quorum or, if there is none, each other.
	Differing []ID
}

// IsTied reports whether members differ, and no quorum shows which of them are right.
func (d Divergence) IsTied() bool { return len(d.Differing) > 0 && len(d.Agreeing) == 0 }

// Outvotes reports whether a quorum contradicts the data of a member.
func (d Divergence) Outvotes(member ID) bool {
	return !d.IsTied() && slices.Contains(d.Differing, member)
}
