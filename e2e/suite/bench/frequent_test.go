package bench

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"filippo.io/age"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/minio"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/agekeys"
)

// BenchmarkFrequent measures a tick of a database that is so small that each tick saves a full snapshot.
func BenchmarkFrequent(b *testing.B) {
	f := newFrequent(b, keysPerMB, valueSize)
	to := f.openBucket()
	var used []time.Duration
	for range 5 {
		f.put(keysPerMinute)
		used = append(used, f.processorTimeWithEtcd(func() { f.tick(to, "saved a", "--snapshot-every=10s") }))
	}
	row(b, "processor time of a full frequent snapshot of 1 MB, with etcd's", short(median(used)), "")
	b.ReportMetric(0, "ns/op")
}

const (
	valueSize     = 1900 // two fill a page
	keysPerMB     = 488
	keysPerMinute = 52 // 100 kB
)

// frequent is a cluster of one with data that cannot be compressed.
type frequent struct {
	*largeData
	key                      *age.X25519Identity
	keyFile                  string
	keys, valueSize, written int
}

func newFrequent(b *testing.B, keys, valueSize int) *frequent {
	disk := dirsOnDisks(b, 1)[0] // the backups stay on that of TMPDIR
	lab := cluster.New(b)
	f := &frequent{largeData: &largeData{B: b, lab: lab, host: lab.Host(scenario.BenchmarkVersion)}, keys: keys, valueSize: valueSize}
	f.host.DataDir = filepath.Join(disk, "data")
	f.serve(f.host.IdentityFlags()...)
	for f.written < keys {
		f.put(min(keys-f.written, 1e6/(valueSize+100)))
	}

	var err error
	f.key, err = agekeys.NewClassic()
	f.must(err)
	f.keyFile = filepath.Join(b.TempDir(), "backup.key")
	f.must(os.WriteFile(f.keyFile, []byte(f.key.String()), 0o600))
	return f
}

// put writes the next keys in one revision. After the last key, it begins again with the first.
func (f *frequent) put(keys int) (revision int64) {
	var puts []clientv3.Op
	value := make([]byte, f.valueSize)
	for range keys {
		rand.Read(value)
		puts = append(puts, clientv3.OpPut(fmt.Sprintf("/registry/pods/%07d", f.written%f.keys), string(value)))
		f.written++
	}

	response, err := f.host.Client().Txn(f.Context()).Then(puts...).Commit()
	f.must(err)
	return response.Header.Revision
}

func (f *frequent) compact(revision int64) {
	_, err := f.host.Client().Compact(f.Context(), revision, clientv3.WithCompactPhysical())
	f.must(err)
}

// ringPlace is a directory or a bucket for frequent snapshots.
type ringPlace struct {
	name    string
	store   backup.Store
	flag    string
	env     []string
	history string // each ring has its own host
	// These count the bytes between a bucket and the ticks, or counted, with the headers of HTTP.
	uploaded, downloaded atomic.Int64
	counted              backup.Store
	latency              atomic.Int64 // of each request through the counters, as a time.Duration
}

func (f *frequent) openDirectory() *ringPlace {
	dir := f.TempDir()
	return &ringPlace{name: "a directory", store: backup.Directory(dir), flag: "--dir=" + dir, history: f.TempDir()}
}

func (f *frequent) openBucket() *ringPlace {
	server := minio.Start(f.B)
	at := server.Location("etcd")
	store, _, err := backup.OpenBucket(at, bucket.Config{Env: server.Env()})
	f.must(err)

	to := &ringPlace{name: "a bucket", store: store, env: server.Env(), history: f.TempDir()}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: server.Root.EndpointURL().Host})
	proxy := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(time.Duration(to.latency.Load()))
		forward.ServeHTTP(w, r)
	}))
	proxy.Listener = countingListener{proxy.Listener, to}
	proxy.Start()
	f.Cleanup(proxy.Close)

	at.Endpoint = proxy.URL
	to.flag = "--bucket=" + at.String()
	to.counted, _, err = backup.OpenBucket(at, bucket.Config{Env: server.Env()})
	f.must(err)
	return to
}

type countingListener struct {
	net.Listener
	of *ringPlace
}

func (l countingListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return countingConn{conn, l.of}, err
}

type countingConn struct {
	net.Conn
	of *ringPlace
}

func (c countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.of.uploaded.Add(int64(n))
	return n, err
}

func (c countingConn) Write(b []byte) (int, error) {
	c.of.downloaded.Add(int64(len(b)))
	return c.Conn.Write(b)
}

// tick runs the command of the timer, and returns its peak memory in MiB.
func (f *frequent) tick(to *ringPlace, says string, flags ...string) (memory float64) {
	args := []string{"snapshot", "save", "--frequent", "--recipient=" + f.key.Recipient().String(), to.flag, "--history-dir=" + to.history}
	args = slices.Concat(args, flags, f.host.IdentityFlags())
	out, memory := f.waitWithMemory(f.lab.ElasticStart(cluster.Command{Env: slices.Concat(asOperators, to.env), Timeout: 10 * time.Minute, Args: args}))
	if !strings.Contains(out, says) {
		f.Fatalf("want %q, got %q", says, out)
	}
	return memory
}

// waitWithMemory is like peak and waitForSuccess, but leaves the processors to the command.
func (f *frequent) waitWithMemory(run *cluster.Running) (stdout string, mib float64) {
	for most := 1.0; most > 0; time.Sleep(10 * time.Millisecond) {
		most = peakSoFar(run.Pid())
		mib = max(mib, most)
	}
	return f.waitForSuccess(run), mib
}

func (f *frequent) processorTimeWithEtcd(work func()) time.Duration {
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
func (f *frequent) latenciesDuring(work func()) []time.Duration {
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
