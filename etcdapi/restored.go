package etcdapi

import (
	"context"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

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
	ctx, cancel := l.api.bounded(ctx)
	defer cancel()
	server, err := l.api.conns.get(ans.url)
	if err != nil {
		return false, err
	}
	// The mark of a recovery before the snapshot counts, too.
	res, err := server.keys.Range(ctx, &pb.RangeRequest{Key: []byte(joiner.RecoveredKey), RangeEnd: []byte(joiner.RestoredKeysEnd), Serializable: true})
	if err != nil {
		return false, cause(ctx, err)
	}
	return slices.ContainsFunc(res.Kvs, func(kv *mvccpb.KeyValue) bool {
		mark := joiner.ParseRecovered(kv.Value)
		return mark.LeftByRestore(l.where.Self, l.where.Data) || l.where.restoredBeside(ans.cluster, mark)
	}), nil
}

// restoredBeside reports whether this host's data and a cluster with this mark were restored from
// snapshots of one cluster. A cluster that the restore of the data left behind was given up.
func (w Where) restoredBeside(cluster joiner.ID, mark joiner.Recovered) bool {
	return mark.SharesOrigin(w.Restore) && !slices.Contains(w.Restore.Former, cluster)
}
