package cli

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

var recordsOrder = flag.Bool("record-order", false, "rewrite testdata/start-order")

// TestOrderOfAStart compares the requests and the writes of a start with testdata/start-order. Files that were
// written between two requests are listed by name, and repeated requests are listed once.
func TestOrderOfAStart(t *testing.T) {
	for name, prepare := range map[string]func(*recordedStart){
		"bootstrap": func(r *recordedStart) { r.cluster = nil; r.token.Size = 1 },
		"join":      func(r *recordedStart) { r.registerMembers() },
		"resume":    func(r *recordedStart) { r.unpackData() },
		"restored":  func(r *recordedStart) { r.markRestored(r.unpackData()) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRecordedStart(t)
				prepare(r)
				r.files = r.readFiles()

				plan, err := r.run()
				r.record("result: %s, error: %v", plan.Reason, err)

				got, file := strings.Join(slices.Compact(r.events), "\n")+"\n", "testdata/start-order/"+name+".txt"
				if *recordsOrder {
					r.must(os.WriteFile(file, []byte(got), 0o644))
				}
				if want, _ := os.ReadFile(file); got != string(want) {
					t.Errorf("got\n%s\nwant\n%s", got, want)
				}
			})
		})
	}
}

// A start begins again when its copy of the cluster's settings changes, without releasing the membership lock.
func TestStartWithOutdatedSettings(t *testing.T) {
	const open, lock, add = "read the settings", "take the membership lock", "add a member"
	joinWithChangeAt := func(event string) func(*recordedStart) {
		return func(r *recordedStart) {
			r.registerMembers()
			key := etcdapi.Key{Name: clusterconf.RecordKey, Value: r.newSettings().Sign(r.settings.SigningKeys())}
			r.on = map[string]func(){event: func() { r.must(r.world.Keys.Put(r.t.Context(), key)) }}
		}
	}
	bootstrapWithCopy := func(r *recordedStart) {
		r.must(r.settings.Cluster.File.Save(clusterconf.Copy{Record: r.newSettings()}, nil))
		r.cluster, r.token.Size = nil, 1
	}

	for name, c := range map[string]struct {
		prepare func(*recordedStart)
		want    []string
	}{
		"changed before the start": {prepare: joinWithChangeAt(open), want: []string{open, open, lock, add}},
		"changed under the lock":   {prepare: joinWithChangeAt(lock), want: []string{open, lock, open, lock, add}},
		"from a former cluster":    {prepare: bootstrapWithCopy, want: []string{open, open}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRecordedStart(t)
				c.prepare(r)
				openHost := func() (*host.Host, error) {
					r.record(open)
					return r.openHost()
				}

				plan, err := runStart(t.Context(), openHost, apply.Unit{Next: r.world.Unit.Next()})
				r.must(err)

				if plan.Step != joiner.StepEmit {
					t.Errorf("the last step is %q (%s), want %q", plan.Step, plan.Text, joiner.StepEmit)
				}
				relevant := []string{open, lock, add, "release the membership lock"}
				got := slices.DeleteFunc(r.events, func(e string) bool { return !slices.Contains(relevant, e) })
				if !slices.Equal(got, c.want) {
					t.Errorf("the events are %q, want %q", got, c.want)
				}
			})
		})
	}
}

func TestJoinWarnsOfARejectingPeerPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const want = "bad certificate"
		r := newRecordedStart(t)
		r.registerMembers()
		r.peerAnswers = []joiner.PeerAnswer{
			{Member: 1, URL: r.world.Member(1).PeerURLs[0], Error: want, Rejects: true},
			{Member: 2, URL: r.world.Member(2).PeerURLs[0]},
		}

		_, err := r.run()
		r.must(err)

		if got := r.world.Log.String(); !strings.Contains(got, want) {
			t.Errorf("the log is\n%s\nwant a warning with %q", got, want)
		}
	})
}

func (r *recordedStart) newSettings() clusterconf.Record {
	values := clusterconf.Values{"ETCD_LOG_LEVEL": "warn"}
	return clusterconf.Record{Cluster: r.cluster.ID, Generation: 1, Values: values}
}

// recordedStart is a host with real files. It simulates the token, the members and systemd.
type recordedStart struct {
	host.Probes
	host.Locks
	host.Membership

	t           *testing.T
	root        string
	settings    settings.Settings
	world       *hosttest.World
	token       joiner.Discovery
	cluster     *joiner.Cluster
	peerAnswers []joiner.PeerAnswer
	on          map[string]func() // runs at an event

	mu     sync.Mutex
	files  map[string]string
	events []string
}

func newRecordedStart(t *testing.T) *recordedStart {
	w := hosttest.New(t, 2)
	w.Stopped()
	w.Up(1)
	r := &recordedStart{t: t, root: w.Unit.HostRoot, world: w, settings: w.Next, cluster: &w.Cluster}
	r.token = joiner.Discovery{Kind: joiner.KindV3, Token: "token", Size: 2}

	w.Unit.DropIn = filepath.Join(r.root, generator.DropInName)
	w.Unit.EnvFile = filepath.Join(r.root, "etcd.env")
	w.Unit.Files = etcdconf.FilesOf(r.root, w.Unit.Name)
	w.On[hosttest.Reload] = func() error { r.record("reload systemd"); return nil }

	cas, err := secret.ReadFile(r.write("secret", secret.New().Reveal()+"\n"))
	r.must(err)

	s := &r.settings
	s.Policy.Name, s.Policy.PeerURLs = "n3", []string{"http://192.0.2.3:2380"}
	s.Policy.Size, s.Policy.Strategy, s.Policy.Unit = 3, joiner.Replace, w.Unit.Name
	s.Policy.DataDir, s.HistoryDir = filepath.Join(r.root, "data"), filepath.Join(r.root, "history")
	s.Cluster.File = statedir.ClusterSettingsOf(r.root, w.Unit.Name)
	s.SecretMode, s.CAs, s.Dialer = settings.SecretIssues, cas, &etcdapi.PeerDialer{}
	s.Certs = &membercerts.Host{Dir: membercerts.Dir(filepath.Join(r.root, "tls")), CAs: cas, Lifetime: 24 * time.Hour}
	return r
}

func (r *recordedStart) run() (joiner.Plan, error) {
	return runStart(r.t.Context(), r.openHost, apply.Unit{Next: r.world.Unit.Next()})
}

func (r *recordedStart) openHost() (_ *host.Host, err error) {
	r.settings.Cluster.Copy, err = r.settings.Cluster.File.Read()
	r.must(err)

	log := logrus.New()
	log.SetOutput(&r.world.Log)
	var parts host.Parts
	h, err := host.New(r.settings, logging.NewReporter(log), host.Options{Starts: true, Parts: &parts})
	r.must(err)

	parts.Probes, parts.Locks, parts.Membership, parts.Sources.Bootstrapping = r, r, r, recordedToken{r}
	parts.Store = func(joiner.ID) etcdapi.Store { return recordedKeys{&r.world.Keys, r} }
	return h, nil
}

func (r *recordedStart) must(err error) {
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *recordedStart) write(name, text string) (path string) {
	path = filepath.Join(r.root, name)
	r.must(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// registerMembers makes the running members the initial members of the token.
func (r *recordedStart) registerMembers() {
	var founders []joiner.ID
	for _, m := range r.cluster.Members {
		r.token.Entries = append(r.token.Entries, joiner.Registration(m.Name, m.PeerURLs, r.token.Token))
		founders = append(founders, joiner.InitialMemberID(m.PeerURLs, r.token.Token))
	}
	r.cluster.ID = joiner.InitialClusterID(founders)
}

// unpackData gives the host the data of n3, from a cluster whose members are all down.
func (r *recordedStart) unpackData() joiner.Disk {
	p := &r.settings.Policy
	r.must(os.Mkdir(p.DataDir, 0o700))
	r.must(exec.Command(tarProgram, "-I", gzipProgram, "-xf", sampleData, "-C", p.DataDir).Run())

	d, err := datadir.Read(p.DataDir, "")
	r.must(err)
	r.cluster = nil
	return d
}

const sampleData = "../adapter/datadir/testdata/3.6.16.tar.gz"

// These are looked up early, because hosttest empties PATH.
var (
	tarProgram, _  = exec.LookPath("tar")
	gzipProgram, _ = exec.LookPath("gzip")
)

func (r *recordedStart) markRestored(d joiner.Disk) {
	receipt, err := json.Marshal(datadir.Receipt{Revision: 5, Last: d.Last, Members: d.Members})
	r.must(err)
	r.write("data/member/elastic-etcd-receipt.json", string(receipt))
	r.write("data/member/elastic-etcd-restored.json", "{}")

	// Occupy the peer port, because time stands still in synctest while the server of the claim waits for a connection.
	l, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	r.t.Cleanup(func() { _ = l.Close() })
	r.settings.Policy.PeerURLs = []string{"http://" + l.Addr().String()}
}

// record notes the files that have changed since the last event, and then a new event.
func (r *recordedStart) record(format string, args ...any) {
	r.mu.Lock()
	defer r.mu.Unlock()

	now := r.readFiles()
	for _, name := range slices.Sorted(maps.Keys(now)) {
		if before, existed := r.files[name]; !existed || before != now[name] {
			r.events = append(r.events, "  write "+name)
		}
	}
	r.files = now
	r.events = append(r.events, fmt.Sprintf(format, args...))
	if hook := r.on[format]; hook != nil {
		hook()
	}
}

// readFiles returns the content of each file and directory of the host.
func (r *recordedStart) readFiles() map[string]string {
	files := map[string]string{}
	_ = fs.WalkDir(os.DirFS(r.root), ".", func(name string, _ fs.DirEntry, _ error) error {
		if !strings.HasSuffix(name, ".wal") && !strings.HasSuffix(name, ".tmp") { // 64 MB each
			text, _ := os.ReadFile(filepath.Join(r.root, name))
			files[name] = string(text)
		}
		return nil
	})
	return files
}

func (r *recordedStart) Look(context.Context, etcdapi.Where) (seen etcdapi.Snapshot) {
	r.record("probe the members")
	if r.cluster != nil {
		c := *r.cluster
		c.Members = slices.Clone(c.Members)
		seen.Clusters = []joiner.Cluster{c}
	}
	return seen
}

func (r *recordedStart) ListensAt(context.Context, joiner.ID, joiner.Member, []string) bool {
	return false
}

func (r *recordedStart) Locate(context.Context, joiner.ID, joiner.Member) string { return "" }

func (r *recordedStart) Survey(context.Context, []joiner.Member, etcdapi.Where) []joiner.Sighting {
	r.record("look for other clusters")
	return nil
}

func (r *recordedStart) ProbePeerPorts(context.Context, etcdapi.PeerDialer, []joiner.Member) []joiner.PeerAnswer {
	r.record("probe the peer ports")
	return r.peerAnswers
}

func (r *recordedStart) Claim(_ context.Context, _ joiner.ID, i *joiner.Lock) error {
	r.record("take the membership lock")
	i.Lease, i.Revision = 1, 1
	held := *i
	held.Left = joiner.Duration(joiner.LockTime)
	r.cluster.Lock = &held
	return nil
}

func (r *recordedStart) Release(context.Context, joiner.ID, joiner.Lock) error {
	r.record("release the membership lock")
	r.cluster.Lock = nil
	return nil
}

func (r *recordedStart) Add(_ context.Context, _ joiner.ID, urls []string, learner bool, _ etcdapi.Under) error {
	r.record("add a member")
	r.cluster.Members = append(r.cluster.Members, joiner.Member{ID: 3, PeerURLs: urls, Learner: learner})
	return nil
}

type recordedToken struct{ r *recordedStart }

func (s recordedToken) Look(context.Context) joiner.Discovery {
	s.r.record("read the token")
	return s.r.token
}

func (s recordedToken) Register(_ context.Context, e joiner.Entry) error {
	s.r.record("register")
	s.r.token.Entries = append(s.r.token.Entries, e)
	return nil
}

type recordedKeys struct {
	etcdapi.Store
	r *recordedStart
}

func (s recordedKeys) Get(ctx context.Context, name string) (etcdapi.Key, error) {
	s.r.record("get %s", name)
	return s.Store.Get(ctx, name)
}

func (s recordedKeys) List(ctx context.Context, prefix string) ([]etcdapi.Key, error) {
	s.r.record("list %s", prefix)
	return s.Store.List(ctx, prefix)
}
