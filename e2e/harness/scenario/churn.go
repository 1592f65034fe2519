package scenario

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// StartChurn writes and deletes keys, lets leases expire, and compacts, each through a random one of these running
// hosts. It ignores failures, and does nothing on etcd 2.
func StartChurn(t testing.TB, hosts []*cluster.Host) (stop func()) {
	if hosts[0].Version == "2.3" {
		return func() {}
	}

	var clients []*clientv3.Client
	for _, h := range hosts {
		clients = append(clients, h.Client())
	}

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for pace := time.Tick(50 * time.Millisecond); ctx.Err() == nil; <-pace {
			churnOnce(ctx, clients[rand.IntN(len(clients))])
		}
	})

	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func churnOnce(ctx context.Context, c *clientv3.Client) {
	ctx, cancel := context.WithTimeout(ctx, 300*time.Millisecond)
	defer cancel()

	key := fmt.Sprint("/churn/", rand.IntN(100))
	switch n := rand.IntN(20); {
	case n == 0:
		if put, err := c.Put(ctx, key, ""); err == nil { // after a deletion, some releases of etcd lose the revision
			_, _ = c.Compact(ctx, put.Header.Revision)
		}
	case n < 4:
		_, _ = c.Delete(ctx, key, clientv3.WithPrefix())
	case n < 8:
		if lease, err := c.Grant(ctx, 2); err == nil {
			_, _ = c.Put(ctx, key, "", clientv3.WithLease(lease.ID))
		}
	default:
		_, _ = c.Put(ctx, key, fmt.Sprint(rand.Uint64()))
	}
}

// WantNoDivergence checks the result of "status -o json", and returns how many members were found to agree.
func WantNoDivergence(t testing.TB, r cluster.Result) (agreeing int) {
	t.Helper()
	if strings.Contains(r.Stdout, `"data_differs": true`) {
		t.Fatalf("status: %s\nwant no member whose data differs", r)
	}
	return strings.Count(r.Stdout, `"data_differs": false`)
}
