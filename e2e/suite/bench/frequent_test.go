package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/minio"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
)

// BenchmarkFrequent measures the cost of frequent snapshots to MinIO, with data that cannot be compressed. Instead of waiting
// for the default schedule, it measures the processor time of single ticks, and weights them by that schedule. A writer's
// latency is not weighted, because the idle time between two snapshots would hide a stall: it is measured while one
// snapshot follows the other, and for about as long without any.
func BenchmarkFrequent(b *testing.B) {
	for _, mb := range []int{10, 200, 2000} {
		b.Run(fmt.Sprint(mb, "MB"), func(b *testing.B) {
			f := newFrequent(b, mb)
			interval := snapring.Schedule(0).Interval(int64(mb) * 1e6)
			checkpoints := int(interval/time.Minute) - 1
			snapshot, checkpoint := func() { f.tick("10s", "saved a") }, func() { f.tick("1h", "recorded") }
			what := fmt.Sprintf("frequent snapshots of %d MB, every %s: ", mb, interval)

			var used time.Duration
			snapshotTime := timed(func() { used = f.processorTimeWithEtcd(snapshot) })
			used += time.Duration(checkpoints) * f.processorTimeWithEtcd(checkpoint)
			row(b, what+"share of a core, with etcd's", fmt.Sprintf("%.2f %%", 100*used.Seconds()/interval.Seconds()), "")

			window := max(15*time.Second, snapshotTime)
			syscall.Sync() // MinIO shares the disk, and its dirty pages would slow down the writes that serve as the baseline
			alone := f.latenciesDuring(func() { time.Sleep(window) })
			beside := f.latenciesDuring(func() {
				for began := time.Now(); time.Since(began) < window; {
					snapshot()
				}
			})

			row(b, what+"a writer's p99 during a snapshot", short(p99(beside)), short(p99(alone))+" without one")
			row(b, what+"its longest pause", short(slices.Max(beside)), short(slices.Max(alone))+" without one")
			row(b, what+"memory", fmt.Sprintf("%.0f MiB", f.most), "")
			b.ReportMetric(0, "ns/op")
		})
	}
}

type frequent struct {
	*upload
	recipient string
}

func newFrequent(b *testing.B, mb int) frequent {
	disk := dirsOnDisks(b, 1)[0] // MinIO stays on that of TMPDIR
	lab := cluster.New(b)
	u := &upload{largeData: &largeData{B: b, lab: lab, host: lab.Host(scenario.BenchmarkVersion)}, server: minio.Start(b)}
	u.host.DataDir = filepath.Join(disk, "data")
	u.serve(u.host.IdentityFlags()...)
	value := make([]byte, 100_000)
	for i := range mb {
		var puts []clientv3.Op
		for j := range 10 {
			rand.Read(value)
			puts = append(puts, clientv3.OpPut(fmt.Sprint(i, "/", j), string(value)))
		}
		_, err := u.host.Client().Txn(b.Context()).Then(puts...).Commit()
		u.must(err)
	}

	key, err := age.GenerateX25519Identity()
	u.must(err)
	return frequent{u, key.Recipient().String()}
}

func (f frequent) tick(every, says string) {
	args := []string{"snapshot", "save", "--frequent", "--snapshot-every=" + every, "--recipient=" + f.recipient, "--bucket=" + f.server.Location("etcd").String()}
	run := f.lab.ElasticStart(cluster.Command{Env: slices.Concat(asOperators, f.server.Env()), Timeout: 10 * time.Minute, Args: append(args, f.host.IdentityFlags()...)})
	for most := 1.0; most > 0; time.Sleep(10 * time.Millisecond) {
		most = peakSoFar(run.Pid())
		f.most = max(f.most, most)
	}
	if out := f.waitForSuccess(run); !strings.Contains(out, says) {
		f.Fatalf("want %q, got %q", says, out)
	}
}

func (f frequent) processorTimeWithEtcd(work func()) time.Duration {
	ofEtcd := func() (sum time.Duration) {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", f.host.Etcd().Pid()))
		for _, file := range threads {
			var ran time.Duration
			text, _ := os.ReadFile(file) // Sscan fails too
			_, err := fmt.Sscan(string(text), &ran)
			f.must(err)
			sum += ran
		}
		if sum == 0 {
			f.Fatal("this kernel does not report the processor time of etcd")
		}
		return sum
	}

	before := ofEtcd()
	own := processorTime(work)
	return own + ofEtcd() - before
}

const writePause = 10 * time.Millisecond

// latenciesDuring writes at a fixed rate. A slow write also counts for those that were due while it lasted.
func (f frequent) latenciesDuring(work func()) []time.Duration {
	ctx, stop := context.WithCancel(f.Context())
	defer stop()
	client, result := f.host.Client(), make(chan []time.Duration, 1)
	go func() {
		var all []time.Duration
		for ticks := time.Tick(writePause); ctx.Err() == nil; <-ticks {
			began := time.Now()
			if _, err := client.Put(f.Context(), "writer", "value"); err != nil {
				f.Error(err)
			}
			for took := time.Since(began); took > 0; took -= writePause {
				all = append(all, took)
			}
		}
		result <- all
	}()

	work()
	stop()
	return <-result
}

func p99(all []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(all))[len(all)*99/100]
}
