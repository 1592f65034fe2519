package patroni

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// searchTime bounds a search among many leases or clusters.
const searchTime = 20 * time.Second

// Attempts is how often a caller tries Check. A read fails if its member has just lost the leadership.
const Attempts = 3

// Check reads what Judge needs, and no more: the question whether auth is on costs an entry in the log. It ignores
// ch.Auth. root has this host's files. partial reports that it may have missed a cluster.
func Check(ctx context.Context, store Store, etcd joiner.ID, root string, ch Change) (v Verdict, partial bool, err error) {
	if !ch.meets(wantsLogin) && !ch.meets(hasNewErrors) {
		return Verdict{}, false, nil
	}
	limited, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	found, err := Read(limited, store, etcd)
	outOfTime := limited.Err() != nil && ctx.Err() == nil
	if err != nil && !outOfTime {
		return Verdict{}, true, err
	}
	old := slices.DeleteFunc(found.Clusters, func(c Cluster) bool { return c.has(LoginFix) })
	if len(old) == 0 {
		return Verdict{}, found.Partial, nil
	}
	ch.Auth, err = store.AuthIsOn(ctx, etcd)
	return Judge(Locate(root, old), ch), found.Partial, err
}
