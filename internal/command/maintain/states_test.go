package maintain

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/endpoints"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// states each differ in one way from a member of a healthy cluster.
var states = []struct {
	name  string
	enter func(*simulation)
}{
	{"healthy", (*simulation).asItIs},
	{"dry run", (*simulation).dryRun},
	{"no quorum", func(s *simulation) { s.NoQuorum = true }},
	{"NOSPACE", func(s *simulation) { s.Cluster.Alarms = []string{joiner.AlarmNoSpace} }},
	{"CORRUPT", func(s *simulation) { s.Cluster.Alarms = []string{"CORRUPT"} }},
	{"keys denied", func(s *simulation) { s.Cluster.NoLock = "permission denied" }},
	{"v2 API", func(s *simulation) { s.Cluster.API = "v2" }},
	{"own etcd down", func(s *simulation) { s.Stopped() }},
	{"not a member", func(s *simulation) { s.Disk.MemberID = 7 }},
	{"no data", func(s *simulation) { s.Disk = joiner.Disk{State: joiner.DiskFresh} }},
	{"no systemd", func(s *simulation) { s.Unit.Manager = nil }},
	{"no observation", (*simulation).cannotObserve},
}

// makeDue gives a task something to do. It lacks the tasks that need more than package hosttest simulates.
var makeDue = map[string]func(*simulation){
	"data": func(s *simulation) {
		s.Disk.Running = false
		s.Disk.MemberRemote = true
	},
	"lock":  func(s *simulation) { s.Cluster.RestartLock = &joiner.Lock{Member: 1, PID: 1 << 30} },
	"fsync": func(s *simulation) { s.Member(1).Details.Version = "3.6.0" }, // the directory is missing, so an attempt warns
	"keys":  func(s *simulation) { s.Diverged = 3 },
	"differences": func(s *simulation) {
		s.run.sample = joiner.Divergence{Agreeing: []joiner.ID{1, 3}, Differing: []joiner.ID{2}}
	},
	"size": func(s *simulation) {
		s.addSecret()
		s.Cluster.SizeLacksSignature = true
	},
	"settings": func(s *simulation) {
		s.addSecret()
		s.Parts.Settings.Cluster.File = statedir.ClusterSettingsOf(s.TempDir(), s.Unit.Name)
	},
	"timeline": func(s *simulation) { s.Cluster.Leader = 1 },
	"succession": func(s *simulation) {
		s.addSecret() // a rotation has two
		s.addSecret()
		s.Parts.Settings.Policy.Group = true
	},
	"silence": func(s *simulation) {
		s.Down(2)
		s.run.downSinceAPI = &downSinceKeys{}
	},
	"learner": func(s *simulation) {
		s.Member(1).Learner = true
		s.Parts.Settings.Policy.Size = 3
		s.Parts.Settings.Policy.Strategy = joiner.Replace
		s.dryRun() // the simulated cluster cannot promote
	},
	"note": (*simulation).asItIs,
	"peers": func(s *simulation) {
		s.addSecret()
		s.Parts.Settings.HistoryDir = filepath.Join(s.TempDir(), "history")
		s.Parts.Settings.Sources.Listed = s.Member(2).PeerURLs
	},
	"readiness": func(s *simulation) { // there is no log to read, so an attempt exits with 75
		s.addSecret()
		s.Parts.Settings.Policy.Group = true
	},
	"endpoints": func(s *simulation) {
		s.run.Endpoints.Path = filepath.Join(s.TempDir(), "endpoints")
		s.run.Endpoints.Format = endpoints.Format{Kind: "text", Variable: endpoints.DefaultVariable}
	},
	"hashes": func(s *simulation) {
		s.Fail(hosttest.Lock, errInjected) // so a comparison that begins exits with 75
		s.run.hashAPI = neverCompared{simulated: s.Host.API().Locks}
		s.run.Hashes = HashesNow
	},
	"defrag": func(s *simulation) { s.withFragmentedMember() },
	"snapshot": func(s *simulation) {
		s.Cluster.Leader = 1
		s.Parts.Settings.Backup = backup.Config{Dir: s.TempDir(), TimerEnabled: time.Now()}
		s.Unit.Manager = &snapshotUnit{state: generator.State{Load: "loaded", Active: "inactive"}}
	},
	"patroni": (*simulation).asItIs,
	"address": func(s *simulation) { s.Parts.Settings.AddressToReturnTo = netip.MustParseAddr("192.0.2.101") },
	"order": func(s *simulation) {
		s.addSecret()
		s.run.Open = func(context.Context) (rolloutexec.HostState, error) { return rolloutexec.HostState{}, errInjected }
	},
}

func TestWhichTaskActsInWhichState(t *testing.T) {
	datadriven.RunTest(t, "testdata/states.txt", func(t *testing.T, d *datadriven.TestData) string {
		var table strings.Builder
		for _, state := range states {
			simulate(t, d.Cmd+"/"+state.name, 3, func(s *simulation) {
				makeDue[d.Cmd](s)
				state.enter(s)
				fmt.Fprintf(&table, "%-15s %s\n", state.name, s.effectsOf(d.Cmd))
			})
		}
		return table.String()
	})
}

// runNamed runs one row of tasks.
func runNamed(ctx context.Context, r *Run, name string) error {
	i := slices.IndexFunc(tasks, func(t task) bool { return t.name == name })
	return r.runTask(ctx, tasks[i])
}

// effectsOf runs a task, and lists what it has done.
func (s *simulation) effectsOf(task string) string {
	store := &watchedStore{Store: &s.Keys}
	s.Parts.Store = func(joiner.ID) etcdapi.Store { return store }
	filesBefore := s.countFiles()

	err := runNamed(s.Context(), s.run, task)

	var effects []string
	add := func(effect string, happened bool) {
		if happened {
			effects = append(effects, effect)
		}
	}

	keys, _ := s.Keys.List(s.Context(), "") // this store never fails
	add("reads keys", store.wasRead)
	add("writes keys", len(keys) > 0)
	add("writes files", s.countFiles() > filesBefore)
	add(s.Events(), s.Events() != "")
	add("reports", len(s.run.report.Done) > 0)
	add("warns", strings.Contains(s.Log.String(), "level=warning"))
	add(fmt.Sprint("exits with ", exit.Code(err)), err != nil)
	return cmp.Or(strings.Join(effects, ", "), "-")
}

// countFiles counts the files in all temporary directories of the test.
func (s *simulation) countFiles() (n int) {
	err := filepath.WalkDir(filepath.Dir(s.Next.Policy.DataDir), func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			n++
		}
		return err
	})
	if err != nil {
		s.Fatal(err)
	}
	return n
}

func (s *simulation) addSecret() {
	ca, err := secret.New().CA()
	if err != nil {
		s.Fatal(err)
	}

	s.Parts.Settings.SecretMode = settings.SecretIssues
	s.Parts.Settings.CAs = append(s.Host.Settings().CAs, ca)
	s.Parts.Settings.SigningDir = s.TempDir()
}

// watchedStore records whether a key was read.
type watchedStore struct {
	etcdapi.Store
	wasRead bool
}

func (s *watchedStore) Get(ctx context.Context, name string) (etcdapi.Key, error) {
	s.wasRead = true
	return s.Store.Get(ctx, name)
}

func (s *watchedStore) List(ctx context.Context, prefix string) ([]etcdapi.Key, error) {
	s.wasRead = true
	return s.Store.List(ctx, prefix)
}
