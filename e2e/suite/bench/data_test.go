package bench

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
)

// BenchmarkData measures a start and a recovery with data of a realistic size. It needs three times that size in disk
// space.
func BenchmarkData(b *testing.B) {
	for _, c := range []struct {
		name       string
		keys, size int
	}{{"200 MB", 200, 1e6}, {"2 GB", 2000, 1e6}, {"a million keys", 1e6, 100}} {
		b.Run(c.name, func(b *testing.B) {
			lab := cluster.New(b)
			d := &largeData{B: b, lab: lab, host: lab.Host(scenario.BenchmarkVersion), name: c.name}
			d.fill(c.keys, c.size)
			d.measureStart()
			d.measureRecovery()
			b.ReportMetric(0, "ns/op")
		})
	}
}

// largeData is a cluster of one.
type largeData struct {
	*testing.B
	lab  *cluster.Lab
	host *cluster.Host
	name string
}

// fill creates data with leases and raft snapshots, and then compacts and defragments it.
func (d *largeData) fill(keys, size int) {
	d.serve(d.host.IdentityFlags()...)
	c, ctx := d.host.Client(), d.Context()
	value := make([]byte, size)
	rand.Read(value)
	for k := 0; k < keys; {
		lease, err := c.Grant(ctx, 36000)
		d.must(err)
		var puts []clientv3.Op
		for ; k < keys && len(puts) < min(5000, 1e6/size); k++ {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/registry/pods/%07d", k), string(value)))
		}
		_, err = c.Txn(ctx).Then(append(puts, clientv3.OpPut(fmt.Sprint("/leased/", k), "", clientv3.WithLease(lease.ID)))...).Commit()
		d.must(err)
	}

	_, err := c.Compact(ctx, d.host.Revision(), clientv3.WithCompactPhysical())
	d.must(err)
	_, err = c.Defragment(ctx, d.host.ClientURL())
	d.must(err)
	d.lab.WaitForWithin(2*time.Minute, "etcd to purge its WAL", func(context.Context) error {
		if n := len(d.files("wal/*.wal")); n > 5 {
			return fmt.Errorf("it has %d segments", n)
		}
		return nil
	})

	d.host.Kill()
}

// serve starts etcd as an operator does, and waits until it answers.
func (d *largeData) serve(flags ...string) {
	d.host.Launch(asOperators, slices.Concat(d.host.MachineFlags(), flags,
		[]string{"--quota-backend-bytes=8000000000", "--max-txn-ops=20000", "--snapshot-count=100"})...)
	d.lab.WaitForWithin(5*time.Minute, "etcd to serve", func(ctx context.Context) error {
		_, _, err := d.host.TryGet(ctx, "key")
		return err
	})
}

func (d *largeData) measureStart() {
	var r rounds
	var most float64
	for range 3 {
		r.tool = append(r.tool, processorTime(func() {
			run := d.start("-o=flags")
			most = max(most, peak(run.Pid()))
			d.waitForSuccess(run)
		}))
		r.bare = append(r.bare, processorTime(func() { d.serve(d.host.IdentityFlags()...); d.host.Kill() }))
	}
	r.report(d.B, "processor time of a start, with "+d.name, "etcd's own start")
	row(d.B, "memory of a start, with "+d.name, fmt.Sprintf("%.0f MiB", most), "")
}

// measureRecovery counts the bytes that are read by recover apply, and by the start that executes its plan.
func (d *largeData) measureRecovery() {
	plan, id := d.planned()
	size, before := d.size(), d.bytesRead()
	apply := d.start("recover", "apply", "--confirm="+id, plan)
	d.lab.WaitForWithin(5*time.Minute, "the copy", scenario.Logged(apply, "waiting for etcd"))
	d.serve(strings.Fields(d.waitForSuccess(d.start("-o=flags")))...)
	d.waitForSuccess(apply)
	read := d.bytesRead() - before
	row(d.B, "`recover apply` and its start, with "+d.name, fmt.Sprintf("%d MiB read", read>>20), fmt.Sprintf("%.2f × the data", float64(read)/float64(size)))
}

// planned makes the cluster lose its quorum by adding a second voter that never starts, and then plans the recovery.
func (d *largeData) planned() (file, id string) {
	d.serve(d.host.IdentityFlags()...)
	lost := d.host.Add("http://" + d.lab.Addr() + ":2380")
	d.host.Stop()
	survivor, file := filepath.Join(d.host.Dir(), "survivor.json"), filepath.Join(d.host.Dir(), "plan.json")
	d.waitForSuccess(d.start("recover", "collect", "--out="+survivor))
	d.waitForSuccess(d.lab.ElasticStart(cluster.Command{Args: []string{"recover", "plan", fmt.Sprintf("--lost=%x", lost), "--out=" + file, survivor}}))
	var plan recovery.Plan
	text, err := os.ReadFile(file)
	d.must(errors.Join(err, json.Unmarshal(text, &plan)))
	return file, plan.ID
}

func (d *largeData) start(args ...string) *cluster.Running {
	return d.lab.ElasticStart(cluster.Command{Env: asOperators, Timeout: 10 * time.Minute,
		Args: slices.Concat(d.host.IdentityFlags(), []string{"-etcd-version=" + d.host.Version}, args)})
}

func (d *largeData) waitForSuccess(run *cluster.Running) (stdout string) {
	d.Helper()
	r := run.Wait()
	if r.Code != 0 {
		d.Fatal(r)
	}
	return r.Stdout
}

func (d *largeData) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *largeData) files(pattern string) []string {
	list, err := filepath.Glob(filepath.Join(d.host.DataDir, "member", pattern))
	d.must(err)
	return list
}

// size returns the bytes of the database and of the WAL.
func (d *largeData) size() (sum int64) {
	for _, file := range append(d.files("snap/db"), d.files("wal/*.wal")...) {
		info, err := os.Stat(file)
		d.must(err)
		sum += info.Size()
	}
	return sum
}

// bytesRead returns the number of bytes that this process and its exited children have read.
func (d *largeData) bytesRead() (n int64) {
	text, err := os.ReadFile("/proc/self/io")
	d.must(err)
	_, err = fmt.Sscanf(string(text), "rchar: %d", &n)
	d.must(err)
	return n
}

// processorTime returns the CPU time of the child processes that exit while f runs.
func processorTime(f func()) time.Duration {
	used := func() time.Duration {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_CHILDREN, &u) // fails only for wrong arguments
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := used()
	f()
	return used() - before
}
