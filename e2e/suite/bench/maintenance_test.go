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
// ELASTIC_ETCD_BENCH_MB is the size of the database. The disk needs five times as much. See dirsOnDisks for separate
// disks. The snapshots go to the disk of the first member.
func BenchmarkMaintenance(b *testing.B) {
	mb, err := strconv.Atoi(cmp.Or(os.Getenv("ELASTIC_ETCD_BENCH_MB"), "300"))
	if err != nil || mb <= 0 {
		b.Fatal("ELASTIC_ETCD_BENCH_MB is no positive number")
	}

	disks := dirsOnDisks(b, 3)
	lab := cluster.New(b)
	hosts := lab.Hosts(len(disks), scenario.BenchmarkVersion)
	for i, h := range hosts {
		h.DataDir = filepath.Join(disks[i], "data")
		h.Launch(asOperators, slices.Concat(h.MachineFlags(), h.IdentityFlags(),
			[]string{"--initial-cluster=" + cluster.InitialCluster(hosts...), fmt.Sprint("--quota-backend-bytes=", 8<<30)})...)
	}

	lab.WaitHealthy(3, hosts...)
	scenario.FillDatabase(b, hosts[0], 10_000, int64(mb)*1e6)
	run := func(b *testing.B, h *cluster.Host, says string, args ...string) {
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

	pauseDuring := func(b *testing.B, work func()) func() time.Duration {
		return func() time.Duration { return longestWithoutWrite(b, clients, work) }
	}

	what := func(during string) string {
		return fmt.Sprintf("no write is acknowledged at %d MB during %s", mb, during)
	}

	compareWithIdle := func(b *testing.B, during string, work func()) {
		compare(b, what(during), "an idle cluster", pauseDuring(b, work), pauseDuring(b, func() { time.Sleep(3 * time.Second) }))
	}

	hashes := func(b *testing.B) func() {
		return func() { run(b, hosts[0], "3 of 3", "maintain", "--hashes=now", "--defrag=no") }
	}

	b.Run("hashes", func(b *testing.B) { compareWithIdle(b, "a comparison of the hashes", hashes(b)) })
	b.Run("in-turn", func(b *testing.B) {
		compare(b, what("a comparison of the hashes"), "asking the members in turn", pauseDuring(b, hashes(b)), pauseDuring(b, func() {
			for i, h := range hosts {
				if _, err := clients[i].HashKV(b.Context(), h.ClientURL(), 0); err != nil {
					b.Fatal(err)
				}
			}
		}))
	})

	b.Run("maintain", func(b *testing.B) {
		hashes(b)() // so that they are not due
		compareWithIdle(b, "an idle `maintain`", func() { run(b, hosts[0], "Nothing to do", "maintain", "--defrag=no") })
	})

	b.Run("snapshot", func(b *testing.B) {
		save := func() {
			run(b, hosts[0], "", "snapshot", "save", "--keep=1", "--dir="+filepath.Join(disks[0], "snapshots"))
		}
		save() // so that each round also deletes a snapshot
		compareWithIdle(b, "a snapshot", save)
	})

	b.Run("defrag", func(b *testing.B) {
		compareWithIdle(b, "a defragmentation of all members", func() {
			for _, h := range hosts {
				run(b, h, "defragment", "maintain", "--defrag=now", "--hashes=no")
			}
		})
	})
}

// dirsOnDisks returns an empty directory for each member. They share the disk of TMPDIR, unless ELASTIC_ETCD_BENCH_DISKS names
// a directory for each, as in /mnt/a:/mnt/b:/mnt/c. Call it before cluster.New, so that they are deleted after etcd has stopped.
func dirsOnDisks(b *testing.B, members int) (dirs []string) {
	disks := filepath.SplitList(os.Getenv("ELASTIC_ETCD_BENCH_DISKS"))
	if len(disks) == 0 {
		disks = slices.Repeat([]string{os.TempDir()}, members)
	}

	if len(disks) < members {
		b.Fatalf("ELASTIC_ETCD_BENCH_DISKS needs %d directories, separated by colons", members)
	}

	for _, disk := range disks[:members] {
		dir, err := os.MkdirTemp(disk, "elastic-etcd-bench-")
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { os.RemoveAll(dir) })
		dirs = append(dirs, dir)
	}

	return dirs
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
