package bench

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// BenchmarkDefrag defragments three members with 250 MB in use, under writes. It measures the longest
// time in which no member renews a lease, which is what makes Patroni demote its primary.
func BenchmarkDefrag(b *testing.B) {
	lab := cluster.New(b)
	hosts := lab.Hosts(3, scenario.BenchmarkVersion)
	for _, h := range hosts {
		h.Launch(asOperators, slices.Concat(h.MachineFlags(), h.IdentityFlags(), []string{"--initial-cluster=" + cluster.InitialCluster(hosts...)})...)
	}

	lab.WaitHealthy(3, hosts...)
	scenario.FillDatabase(b, hosts[0], 1000, 250e6)
	tool := etcdctl(b)
	timers := func() {
		var runs []*cluster.Running
		for _, h := range hosts {
			runs = append(runs, lab.ElasticStart(cluster.Command{Env: asOperators, Timeout: 5 * time.Minute,
				Args: slices.Concat([]string{"maintain", "--defrag=now", "--hashes=no"}, h.IdentityFlags())}))
		}
		for _, run := range runs {
			if r := run.Wait(); r.Code != 0 {
				b.Fatal(r)
			}
		}
	}

	compare(b, "no lease is renewed while three members with 250 MB are defragmented", "`etcdctl defrag --cluster`",
		func() time.Duration { return longestWithoutRenewal(b, hosts, timers) },
		func() time.Duration {
			return longestWithoutRenewal(b, hosts, func() {
				runOnce(b, tool, "--endpoints="+hosts[0].ClientURL(), "--command-timeout=5m", "defrag", "--cluster")
			})
		})
}

// longestWithoutRenewal renews a lease and writes a key at each member, while work runs.
func longestWithoutRenewal(b *testing.B, hosts []*cluster.Host, work func()) (longest time.Duration) {
	lease, err := hosts[0].Client().Grant(b.Context(), 600)
	if err != nil {
		b.Fatal(err)
	}

	var mu sync.Mutex
	last := time.Now()
	renewed := func() {
		mu.Lock()
		defer mu.Unlock()
		longest, last = max(longest, time.Since(last)), time.Now()
	}

	ctx, stop := context.WithCancel(b.Context())
	defer stop()
	var clients sync.WaitGroup
	repeat := func(request func()) {
		clients.Go(func() {
			for tick := time.Tick(20 * time.Millisecond); ctx.Err() == nil; <-tick {
				request()
			}
		})
	}

	for _, h := range hosts {
		c := h.Client()
		repeat(func() { _, _ = c.Put(ctx, "/load", h.Name) }) // a write may fail at a change of the leader
		repeat(func() {                                       // concurrently, because a renewal that finds no leader sleeps for an election timeout while later ones succeed
			clients.Go(func() {
				if _, err := c.KeepAliveOnce(ctx, lease.ID); err == nil {
					renewed()
				}
			})
		})
	}

	work()
	renewed()
	stop()
	clients.Wait()
	return longest
}
