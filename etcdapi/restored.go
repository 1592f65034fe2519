package etcdapi

import (
	"context"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// A cluster that was restored from a snapshot has an ID of its own. So for the data of the
// former cluster it is a stranger, and only its marks say that this data was left behind.

// servesOther reports whether a member answers for another cluster than that of this host's
// data.
func (l *probe) servesOther(ans answer) bool {
	return l.where.Self != 0 && ans.cluster != l.where.Data
}

// leftByRestore reports whether a cluster was restored from a snapshot that has the member
// of this host's data, or from one of its cluster. If the data was restored, too, a second
// restore of the same former cluster is enough. An error says why that is not known.
func (l *probe) leftByRestore(ctx context.Context, ans answer) (bool, error) {
	if ans.api != "v3" { // no snapshot is of an etcd 2
		return false, nil
	}
	marks, err := l.api.RestoreMarks(ctx, ans.url)
	return slices.ContainsFunc(marks, func(mark joiner.Recovered) bool {
		return mark.LeftByRestore(l.where.Self, l.where.Data) || l.where.restoredBeside(ans.cluster, mark)
	}), err
}

// restoredBeside reports whether this host's data and a cluster with this mark were restored from
// snapshots of one cluster. A cluster that the restore of the data left behind was given up.
func (w Where) restoredBeside(cluster joiner.ID, mark joiner.Recovered) bool {
	return mark.SharesOrigin(w.Restore) && !slices.Contains(w.Restore.Former, cluster)
}
