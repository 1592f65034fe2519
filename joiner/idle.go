package joiner

import "slices"

// maxUnapplied is how far the applied index may be behind the commit index before etcd rejects requests
// (maxGapBetweenApplyAndCommitIndex in etcd).
const maxUnapplied = 5000

// NeedsEntries reports whether the etcd that the plan starts could hang in an idle cluster, so that the caller must
// force new raft entries. A joining etcd that has received a raft snapshot counts the snapshot as applied only when the
// next entry arrives. Until then it rejects its own request to publish its URLs, with "too many requests". This happens
// in any cluster with a long log, and therefore in every cluster that was recovered or restored.
func (o Observation) NeedsEntries(plan Plan) (cluster ID, needs bool) {
	c, _ := o.clusterToJoin()
	if plan.Reason != JoinListed || c == nil || c.API != "v3" {
		return 0, false
	}
	return c.ID, slices.ContainsFunc(c.Members, func(m Member) bool {
		return max(m.Health.Match, m.Details.Committed) > maxUnapplied
	})
}
