package joiner

import "slices"

// maxUnapplied is how far an etcd may be behind its commit index and still take a request
// (maxGapBetweenApplyAndCommitIndex).
const maxUnapplied = 5000

// NeedsEntries reports whether the etcd that the plan starts could hang in an idle cluster. An
// etcd that has received a raft snapshot counts it as applied only with the next entry. Until
// then it refuses its own request to publish its URLs, with "too many requests". This happens in
// any cluster with a long log, and so in each one that was recovered or restored.
func (o Observation) NeedsEntries(plan Plan) (cluster ID, needs bool) {
	c, _ := o.ours()
	if plan.Reason != JoinListed || c == nil || c.API != "v3" {
		return 0, false
	}
	return c.ID, slices.ContainsFunc(c.Members, func(m Member) bool {
		return max(m.Health.Match, m.Details.Committed) > maxUnapplied
	})
}
