package etcdapi

import (
	"context"
	"slices"
)

// withSuccession adds to an answer whether its cluster is a successor, that is, whether it was restored
// from the cluster that the discovery token bootstrapped. Only a server that TLS has verified is asked,
// because any other could copy the ID and the marker of a real successor.
func (l *probe) withSuccession(ctx context.Context, ans answer) answer {
	keys, token := l.where.SuccessionKeys, l.where.Discovery
	isV3Client := ans.port == clientPort && ans.api == "v3" && ans.complete()
	if len(keys) == 0 || !isV3Client || !l.api.verifies(ans.endpoint) || !token.MayBeSuccessor(ans.cluster) {
		return ans
	}
	marks, err := l.api.RestoreMarks(ctx, ans.url)
	ans.checked, ans.succeeds = err == nil, keys.Succeeds(token, ans.cluster, marks)
	return ans
}

// addSuccessors fills in Successors and Checked.
func (s *Snapshot) addSuccessors(answers []answer) {
	for _, ans := range answers {
		if ans.checked && !slices.Contains(s.Checked, ans.cluster) {
			s.Checked = append(s.Checked, ans.cluster)
		}
		if ans.succeeds && !slices.Contains(s.Successors, ans.cluster) {
			s.Successors = append(s.Successors, ans.cluster)
		}
	}
	slices.Sort(s.Checked)
	slices.Sort(s.Successors)
}
