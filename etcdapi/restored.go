package etcdapi

import (
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// A cluster that was restored from a snapshot has a new cluster ID. To a host with data of the former
// cluster it looks like an unrelated cluster, and only its markers show that this data was left behind.

// isFromOtherCluster reports whether an answer comes from a different cluster than the one in this host's data.
func (l *lookState) isFromOtherCluster(ans answer) bool {
	return l.where.Self != 0 && ans.cluster != l.where.Data
}

// leftByRestore reports whether a restore has left this host's data behind. That is the case if the
// answering cluster was restored from a snapshot that contains this host's member, or from a snapshot of
// this host's cluster. If this host's data was itself restored, it is also the case if both restores have
// the same origin. It returns an error if the markers cannot be read.
func (l *lookState) leftByRestore(ctx context.Context, ans answer) (bool, error) {
	if ans.api != "v3" { // etcd 2 cannot be restored from a snapshot
		return false, nil
	}
	marks, err := l.api.RestoreMarks(ctx, ans.url)
	return slices.ContainsFunc(marks, func(mark joiner.Recovered) bool {
		return mark.LeftByRestore(l.where.Self, l.where.Data) || l.where.restoredFromSameOrigin(ans.cluster, mark)
	}), err
}

// restoredFromSameOrigin reports whether this host's data and the cluster with this marker were restored
// from snapshots of the same cluster. It returns false if this host's restore replaced that very cluster,
// because the operator has then abandoned the cluster, and not this host's data.
func (w Where) restoredFromSameOrigin(cluster joiner.ID, mark joiner.Recovered) bool {
	return mark.SharesOrigin(w.Restore) && !slices.Contains(w.Restore.Former, cluster)
}
