package bench

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/etcds"
	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// BenchmarkRewind goes back over a tenth of a plain snapshot. That is the worst format for restore --at, because a restore
// without that flag needs no copy of it.
func BenchmarkRewind(b *testing.B) {
	for _, c := range []struct {
		name      string
		megabytes int
	}{{"10 MB", 10}, {"200 MB", 200}, {"2 GB", 2000}} {
		b.Run(c.name, func(b *testing.B) {
			lab := cluster.New(b)
			d := &largeData{B: b, lab: lab, host: lab.Host(scenario.BenchmarkVersion), name: c.name}
			util, err := etcds.EtcdutlFor(scenario.BenchmarkVersion)
			d.must(err)
			file, at := d.saveHistory(c.megabytes), fmt.Sprint("--at=", 1+c.megabytes*9/10)
			withoutData := func(run func()) time.Duration {
				d.must(os.RemoveAll(d.host.DataDir))
				return timed(run)
			}

			elastic := func(args ...string) time.Duration { return withoutData(func() { d.waitForSuccess(d.start(args...)) }) }
			var restore, get rounds
			for b.Loop() {
				restore.tool = append(restore.tool, elastic("restore", "--etcdutl="+util, at, file))
				restore.bare = append(restore.bare, elastic("restore", "--etcdutl="+util, file))
				get.tool = append(get.tool, elastic("snapshot", "get", at, "--value", "/pods/0/0", file))
				get.bare = append(get.bare, withoutData(func() { d.must(exec.Command(util, "snapshot", "restore", file, "--data-dir="+d.host.DataDir).Run()) }))
			}

			restore.report(b, "`restore --at`, with "+c.name, "a plain restore")
			get.report(b, "`snapshot get` of one key, with "+c.name, "`etcdutl snapshot restore`")
		})
	}
}

// saveHistory writes a megabyte with each revision, and returns a snapshot as etcdctl saves it.
func (d *largeData) saveHistory(megabytes int) (file string) {
	d.serve(d.host.IdentityFlags()...)
	defer d.host.Kill()
	c, value := d.host.Client(), make([]byte, 1900) // two fill a page
	for revision := range megabytes {
		var puts []clientv3.Op
		for k := range 480 {
			rand.Read(value)
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("/pods/%d/%d", revision, k), string(value)))
		}
		_, err := c.Txn(d.Context()).Then(puts...).Commit()
		d.must(err)
	}

	stream, err := c.SnapshotWithVersion(d.Context())
	d.must(err)
	f, err := os.Create(filepath.Join(d.TempDir(), "snapshot.db"))
	d.must(err)
	_, err = io.Copy(f, stream.Snapshot)
	d.must(errors.Join(err, stream.Snapshot.Close(), f.Sync(), f.Close()))
	return f.Name()
}
