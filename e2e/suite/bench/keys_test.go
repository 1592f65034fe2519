package bench

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// BenchmarkKeysBack gets keys back from a frequent snapshot of 500,000 keys of 2 kB, while etcd runs.
func BenchmarkKeysBack(b *testing.B) {
	lab := cluster.New(b)
	d := &largeData{B: b, lab: lab, host: lab.Host(scenario.BenchmarkVersion)}
	dir := b.TempDir()
	start := func(args ...string) *cluster.Running {
		return lab.ElasticStart(cluster.Command{
			Env:     append([]string{"ELASTIC_ETCD_SNAPSHOT_DIR=" + dir}, asOperators...),
			Args:    append(d.host.IdentityFlags(), args...),
			Timeout: 10 * time.Minute,
		})
	}
	cost := func(args ...string) time.Duration { return processorTime(func() { d.waitForSuccess(start(args...)) }) }

	d.serve(d.host.IdentityFlags()...)
	var lists []time.Duration
	var memoryOfGet []float64
	for _, keys := range [][2]int{{0, 5000}, {5000, 50_000}, {50_000, 500_000}} {
		d.putObjects(keys[0], keys[1])
		cost("snapshot", "save", "--frequent", "--snapshot-every=10s")
		lists = append(lists, cost("snapshot", "list"))
		memoryOfGet = append(memoryOfGet, d.memoryOfGetAll(dir))
	}
	row(b, "memory of `snapshot get` of all keys, with 1 GB", fmt.Sprintf("%.0f MiB", memoryOfGet[2]),
		fmt.Sprintf("%.2f × with 100 MB", memoryOfGet[2]/memoryOfGet[1]))
	row(b, "processor time of `snapshot list`, with 1 GB", short(lists[2]), fmt.Sprintf("%.2f × with 10 MB", lists[2].Seconds()/lists[0].Seconds()))

	get := cost("snapshot", "get", "--value", "/registry/secrets/shop/0250000")
	row(b, "processor time of `snapshot get` of one key, with 1 GB", short(get),
		fmt.Sprintf("%.2f × `etcdutl snapshot restore`", get.Seconds()/d.costOfEtcdutl().Seconds()))

	_, err := d.host.Client().Delete(d.Context(), "/registry/secrets/shop/0250", clientv3.WithPrefix())
	d.must(err)
	restore := start("restore", "--keys=/registry/", "--dry-run", dir)
	memory := peak(restore.Pid())
	if out := d.waitForSuccess(restore); !strings.Contains(out, "1000 keys to create") || strings.Contains(out, " to update") {
		b.Fatal(out)
	}

	row(b, "memory of `restore --keys` for 1,000 of 500,000 keys, with 1 GB", fmt.Sprintf("%.0f MiB", memory), "")
	b.ReportMetric(0, "ns/op")
}

// memoryOfGetAll returns the peak in MiB.
func (d *largeData) memoryOfGetAll(dir string) float64 {
	get := exec.Command(d.lab.Binary(), "snapshot", "get", "/", dir)
	get.Env, get.Stdout = asOperators, io.Discard
	d.must(get.Start())
	memory := peak(get.Process.Pid)
	d.must(get.Wait())
	return memory
}

// putObjects writes values that compress to about a third.
func (d *largeData) putObjects(first, end int) {
	const perRevision = 500
	c := d.host.Client()
	for ; first < end; first += perRevision {
		var puts []clientv3.Op
		for i := range perRevision {
			value := bytes.Repeat([]byte("managedFields: "), 128)
			rand.Read(value[:600])
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/registry/secrets/shop/%07d", first+i), string(value)))
		}

		_, err := c.Txn(d.Context()).Then(puts...).Commit()
		d.must(err)
	}
}

func (d *largeData) costOfEtcdutl() time.Duration {
	dir := d.TempDir()
	file := strings.TrimSpace(d.waitForSuccess(d.start("snapshot", "save", "--dir="+dir)))
	etcdutl, err := etcds.EtcdutlFor(scenario.BenchmarkVersion)
	d.must(err)

	return processorTime(func() { d.must(exec.Command(etcdutl, "snapshot", "restore", file, "--data-dir="+dir+"/data").Run()) })
}
