package patroni

import (
	"context"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// searchTime bounds a search among many leases or clusters.
const searchTime = 20 * time.Second

// Check reads what Judge needs, and no more: the question whether auth is on costs an entry in the log. It ignores
// r.Auth. partial reports that it may have missed a cluster.
func Check(ctx context.Context, store Store, etcd joiner.ID, r Restart) (v Verdict, partial bool, err error) {
	r.Auth = true
	if !r.needsLogin() {
		return Verdict{}, false, nil
	}
	limited, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	found, err := Read(limited, store, etcd)
	outOfTime := limited.Err() != nil && ctx.Err() == nil
	if err != nil && !outOfTime {
		return Verdict{}, true, err
	}
	v = Judge(found.Clusters, r)
	if len(v.Exposed)+len(v.Paused) == 0 {
		return v, found.Partial, nil
	}
	r.Auth, err = store.AuthIsOn(ctx, etcd)
	return Judge(found.Clusters, r), found.Partial, err
}
