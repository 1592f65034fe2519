package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// BenchmarkRestoreChanges restores 500 MB on a host without data, from the ring of BenchmarkChanges.
func BenchmarkRestoreChanges(b *testing.B) {
	f := newFrequent(b, 500*keysPerMB, valueSize)
	dir, identity, plain := f.openDirectory(), "--identity="+f.keyFile, filepath.Join(b.TempDir(), "plain.db")
	f.tick(dir, "saved a")
	f.waitForSuccess(f.start("snapshot", "check", identity, "--write="+plain, dir.store.Location("")))

	f.put(1)
	f.tick(dir, savedChanges)
	at := fmt.Sprint("--at=", f.saveMinutes(minutesOfAWeek/2, dir))
	halfAWeek := f.copyOf(dir)
	f.saveMinutes(minutesOfAWeek/2, dir)
	f.host.Kill()

	var rebuilt, rewound rounds
	for b.Loop() {
		took := f.restoreUntilServing(identity, halfAWeek)
		rebuilt.tool, rebuilt.bare = append(rebuilt.tool, took), append(rebuilt.bare, f.restoreUntilServing(plain))
		rewound.tool, rewound.bare = append(rewound.tool, f.restoreUntilServing(identity, at, dir.store.Location(""))), rebuilt.tool
	}
	rebuilt.report(b, "a restore of 500 MB with half a week of changes, until etcd serves", "a plain file")
	rewound.report(b, "the same moment with `--at`, half a week later", "that restore")
}

// BenchmarkDistantBucket reads 200 MB and a day of changes from a bucket that takes 100 ms for each request.
func BenchmarkDistantBucket(b *testing.B) {
	f := newFrequent(b, 200*keysPerMB, valueSize)
	bucket := f.openBucket()
	f.tick(bucket, "saved a")
	f.put(1)
	f.tick(bucket, savedChanges)
	f.saveMinutes(24*60, bucket)

	const key = "/registry/pods/0000000"
	identity := "--identity=" + f.keyFile
	named := bucket.counted.Location(f.latest(bucket).Name) // without a secret, the commands choose none
	for _, args := range [][]string{
		{"list", bucket.counted.Location("")}, {"check", identity, named}, {"get", identity, key, named}, {"log", identity, key, named},
	} {
		run := func(latency time.Duration) time.Duration {
			bucket.latency.Store(int64(latency))
			command := cluster.Command{Args: slices.Concat([]string{"snapshot"}, args), Env: slices.Concat(asOperators, bucket.env)}
			return timed(func() { f.waitForSuccess(f.lab.ElasticStart(command)) })
		}
		r := rounds{tool: []time.Duration{run(100 * time.Millisecond)}, bare: []time.Duration{run(0)}}
		r.report(b, "`snapshot "+args[0]+"` from a distant bucket", "a near one")
	}
}

func (f *frequent) copyOf(ring *ringPlace) (dir string) {
	dir = f.TempDir()
	f.must(os.CopyFS(dir, os.DirFS(ring.store.Location(""))))
	return dir
}

// restoreUntilServing restores on a host without data.
func (f *frequent) restoreUntilServing(args ...string) time.Duration {
	f.must(os.RemoveAll(f.host.DataDir))
	syscall.Sync()

	defer f.host.Kill()
	return timed(func() {
		f.waitForSuccess(f.start(append([]string{"restore"}, args...)...))
		f.serve(f.host.IdentityFlags()...)
	})
}
