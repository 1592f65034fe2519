package bench

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// BenchmarkMaintenance measures the longest time in which no member acknowledges a write during each maintenance task.
// ELASTIC_ETCD_BENCH_MB is the size of the database. The disk needs five times as much.
func BenchmarkMaintenance(b *testing.B) {
	mb, err := strconv.Atoi(cmp.Or(os.Getenv("ELASTIC_ETCD_BENCH_MB"), "300"))
	if err != nil || mb <= 0 {
		b.Fatal("ELASTIC_ETCD_BENCH_MB is no positive number")
	}
	lab := cluster.New(b)
	hosts := lab.Hosts(3, scenario.BenchmarkVersion)
	for _, h := range hosts {
		h.Launch(asOperators, slices.Concat(h.MachineFlags(), h.IdentityFlags(),
			[]string{"--initial-cluster=" + cluster.InitialCluster(hosts...), fmt.Sprint("--quota-backend-bytes=", 8<<30)})...)
	}
	lab.WaitHealthy(3, hosts...)
	scenario.FillDatabase(b, hosts[0], 10_000, int64(mb)*1e6)
	run := func(h *cluster.Host, says string, args ...string) {
		r := lab.ElasticStart(cluster.Command{Env: asOperators, Timeout: 10 * time.Minute,
			Args: slices.Concat(args, h.IdentityFlags(), []string{"-history-dir=" + filepath.Join(h.Dir(), "history")})}).Wait()
		if r.Code != 0 || !strings.Contains(r.Stdout, says) {
			b.Fatal(r)
		}
	}
	var clients []*clientv3.Client
	for _, h := range hosts {
		clients = append(clients, h.Client())
	}
	work := map[string]func(){
		"idle":     func() { time.Sleep(3 * time.Second) },
		"hashes":   func() { run(hosts[0], "3 of 3", "maintain", "--hashes=now", "--defrag=no") },
		"maintain": func() { run(hosts[0], "nothing to do", "maintain", "--defrag=no") },
		"snapshot": func() {
			run(hosts[0], "", "snapshot", "save", "--keep=1", "--dir="+filepath.Join(lab.Dir(), "snapshots"))
		},
		"defrag": func() {
			for _, h := range hosts {
				run(h, "defragment", "maintain", "--defrag=now", "--hashes=no")
			}
		},
		"in turn": func() {
			for i, h := range hosts {
				if _, err := clients[i].HashKV(b.Context(), h.ClientURL(), 0); err != nil {
					b.Fatal(err)
				}
			}
		},
	}
	pauses := map[string][]time.Duration{}
	for b.Loop() {
		for _, name := range []string{"idle", "in turn", "hashes", "maintain", "snapshot", "defrag"} {
			pauses[name] = append(pauses[name], longestWithoutWrite(b, clients, work[name]))
		}
	}
	report := func(task, during, other, beside string) {
		rounds{pauses[task], pauses[other]}.report(b, fmt.Sprintf("no write is acknowledged at %d MB during %s", mb, during), beside)
	}
	const idle = "an idle cluster"
	report("hashes", "a comparison of the hashes", "in turn", "asking the members in turn")
	report("hashes", "a comparison of the hashes", "idle", idle)
	report("defrag", "a defragmentation of all members", "idle", idle)
	report("snapshot", "a snapshot", "idle", idle)
	report("maintain", "an idle `maintain`", "idle", idle)
}

// longestWithoutWrite writes through each client every 5 ms while work runs, and returns the longest time without a
// successful write. The measurement begins once each client has written, and stops at the first write after work has
// returned.
func longestWithoutWrite(b *testing.B, clients []*clientv3.Client, work func()) (longest time.Duration) {
	for _, c := range clients {
		if _, err := c.Put(b.Context(), "/load", ""); err != nil {
			b.Fatal(err)
		}
	}
	var mu sync.Mutex
	last, written := time.Now(), make(chan struct{})
	ctx, stop := context.WithCancel(b.Context())
	var writers sync.WaitGroup
	defer func() { stop(); writers.Wait() }()
	write := func(c *clientv3.Client) {
		ctx, cancel := context.WithTimeout(ctx, time.Second) // a leader change may drop the request
		defer cancel()
		if _, err := c.Put(ctx, "/load", ""); err != nil {
			return
		}
		mu.Lock()
		longest, last = max(longest, time.Since(last)), time.Now()
		mu.Unlock()
		select {
		case written <- struct{}{}:
		default:
		}
	}
	for _, c := range clients {
		writers.Go(func() {
			for tick := time.Tick(5 * time.Millisecond); ctx.Err() == nil; <-tick {
				write(c)
			}
		})
	}
	work()
	<-written
	return longest
}
