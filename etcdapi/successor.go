package etcdapi

import (
	"context"
	"slices"
)

// withSuccession adds to an answer whether its cluster is a successor, that is, whether it was restored
// from the cluster that the discovery token bootstrapped. Only a server that TLS has verified is asked,
// because any other could copy the ID and the marker of a real successor.
func (l *lookState) withSuccession(ctx context.Context, ans answer) answer {
	keys, token := l.where.SuccessionKeys, l.where.Discovery
	isV3Client := ans.port == clientPort && ans.api == "v3" && ans.isComplete()
	if len(keys) == 0 || !isV3Client || !l.api.verifies(ans.endpoint) || !token.MayBeSuccessor(ans.cluster) {
		return ans
	}
	marks, err := l.api.RestoreMarks(ctx, ans.url)
	ans.successionChecked, ans.isSuccessor = err == nil, keys.Succeeds(token, ans.cluster, marks)
	return ans
}

// addSuccessors fills in Successors and Checked.
func (s *Snapshot) addSuccessors(answers []answer) {
	for _, ans := range answers {
		if ans.successionChecked && !slices.Contains(s.Checked, ans.cluster) {
			s.Checked = append(s.Checked, ans.cluster)
		}
		if ans.isSuccessor && !slices.Contains(s.Successors, ans.cluster) {
			s.Successors = append(s.Successors, ans.cluster)
		}
	}
	slices.Sort(s.Checked)
	slices.Sort(s.Successors)
}
