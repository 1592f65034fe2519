package simulator

import "cmp"

// progressUnknown returns ProgressUnknown, or the deprecated NoProof if that is empty.
func (h *Host) progressUnknown() string { return cmp.Or(h.ProgressUnknown, h.NoProof) }

// deprecatedTarget returns the member that the deprecated At names, if it can make a change for the host.
func (c *Cluster) deprecatedTarget(h *Host) *Member {
	if m := c.Member(h.At); m != nil && c.answersWithQuorum(h, m) {
		return m
	}
	return nil
}
