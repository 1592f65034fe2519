package patroni

import (
	"context"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// searchTime limits the duration of a search through many leases or clusters.
const searchTime = 20 * time.Second

// Attempts is how many times a caller should try Check. A read fails if the member that serves it has just lost
// the leadership.
const Attempts = 3

// Check reads the clusters from etcd, and returns the verdict of Judge. It reads only what Judge needs, because
// asking whether authentication is enabled adds an entry to the raft log. The caller need not set ch.Auth, because
// Check asks etcd. This host's files are below the directory root. The result partial is true if the search may have
// missed a cluster.
func Check(ctx context.Context, store Store, etcd joiner.ID, root string, ch Change) (v Verdict, partial bool, err error) {
	if !ch.affectsOldPatroni() {
		return Verdict{}, false, nil
	}
	limited, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	found, err := Read(limited, store, etcd)
	outOfTime := limited.Err() != nil && ctx.Err() == nil
	if err != nil && !outOfTime {
		return Verdict{}, true, err
	}
	old := slices.DeleteFunc(found.Clusters, func(c Cluster) bool { return c.hasFix(LoginFix) })
	if len(old) == 0 {
		return Verdict{}, found.Partial, nil
	}
	ch.Auth, err = store.AuthIsOn(ctx, etcd)
	return Judge(Locate(root, old), ch), found.Partial, err
}
