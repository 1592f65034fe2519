package detach

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// testHost is an adopted host, whose files are below a temporary directory. It stands in for systemd.
type testHost struct {
	Command
	t *testing.T

	pid                  uint32
	stopped              stoppedHost
	isDisabled, isLoaded bool
	isStopped            bool
	invocation           string
	disableErr           error
}

func newHost(t *testing.T) *testHost {
	h := &testHost{t: t, pid: 7, invocation: "first"}
	h.Command = Command{Yes: true, Log: logrus.New(), root: t.TempDir(), systemd: h}
	h.Log.SetOutput(io.Discard)
	h.Printer.Out = io.Discard
	h.inspect = func(context.Context) (stoppedHost, error) { return h.stopped, nil }

	for path, text := range map[string]string{
		confwrite.Path:                       "ELASTIC_ETCD_ENDPOINTS=http://n2:2379\n",
		"/proc/cmdline":                      "",
		"/run/elastic-etcd/etcd.service.env": "ETCD_NAME=n1\n",
		generated + generator.WiringName:     "[Service]\nRestart=always\n",
		generator.DropInPath(generator.RuntimeDir, "etcd.service", generator.DropInName): "[Service]\nEnvironmentFile=/run/elastic-etcd/etcd.service.env\n",
	} {
		h.write(path, text)
	}

	return h
}

func (h *testHost) wipe() {
	h.pid = 0
	h.stopped.knowsMembers = true
	h.stopped.policy.PeerURLs = []string{"http://n1:2380"}
	h.stopped.observation.Disk.State = joiner.DiskFresh
}

func (h *testHost) has(path string) bool {
	_, err := os.Stat(h.root + path)
	return err == nil
}

func (h *testHost) Unit(_ context.Context, name string) (generator.Unit, error) {
	u := generator.Unit{Name: name, MainPID: h.pid, Invocation: h.invocation}
	paths, err := filepath.Glob(h.root + "/*/systemd/*/" + name + ".d/*.conf")
	for _, path := range paths {
		u.DropIns = append(u.DropIns, strings.TrimPrefix(path, h.root))
	}
	return u, err
}

func (h *testHost) Stop(context.Context, string) error {
	h.isStopped = true
	return interrupt.Point("stop")
}

func (h *testHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *testHost) write(path, text string) {
	_, err := atomicfile.Write(h.root+path, []byte(text), 0o600)
	h.must(err)
}

func (h *testHost) DisableUnits(context.Context) error {
	err := cmp.Or(h.disableErr, interrupt.Point("disable"))
	h.isDisabled = err == nil
	return err
}

func (h *testHost) Reload(context.Context) error {
	err := interrupt.Point("reload")
	h.isLoaded = err == nil
	return err
}

func TestRepetitionFinishesTheJob(t *testing.T) {
	for name, prepare := range map[string]func(*testHost){"member": func(*testHost) {}, "wiped": (*testHost).wipe} {
		t.Run(name, func(t *testing.T) {
			interrupt.EachWrite(t, func(t *testing.T) interrupt.Host {
				h := newHost(t)
				prepare(h)
				return interrupt.Host{
					Run:   func() error { return h.run(t.Context()) },
					State: func() string { return fmt.Sprint(interrupt.Files(t, h.root), h.isDisabled, h.isLoaded) },
				}
			})
		})
	}
}

// Without the configuration, the drop-in of a recovery would make each start fail.
func TestDetachUnblocksTheStart(t *testing.T) {
	h := newHost(t)
	block := startblock.Path("etcd.service")
	h.write(block, startblock.Settings)
	h.must(h.run(t.Context()))
	if h.has(block) {
		t.Errorf("detach has left %s, want it removed", block)
	}
}

// A detached etcd may start without a quorum, so a later adoption must not trust the record of the last start.
func TestDetachLeavesTheLastStartUnchecked(t *testing.T) {
	h := newHost(t)
	conf, err := conffile.Read(h.root)
	h.must(err)
	h.Config = conffile.Host{Root: h.root, Config: conf}
	lastStart := func() statedir.LastStart {
		return statedir.ReadLastStart(conf.HistoryDir(), "etcd.service", joiner.Policy{DataDir: h.root + "/data"})
	}
	h.must(lastStart().Save(false))
	if !lastStart().IsChecked {
		t.Fatal("a first start is unchecked")
	}

	h.must(h.run(t.Context()))
	if last := lastStart(); !last.IsRecorded || last.IsChecked {
		t.Errorf("the last start is %+v, want it recorded and unchecked", last)
	}
}

func TestHostWithoutEtcd(t *testing.T) {
	founder := joiner.Member{Name: "n1", PeerURLs: []string{"http://n1:2380"}}
	formerSelf := founder
	formerSelf.ClientURLs = []string{"http://n1:2379"}
	added := joiner.Member{PeerURLs: founder.PeerURLs}
	lists := func(m joiner.Member) joiner.Sighting {
		return joiner.Sighting{URL: "http://n2:2380", Cluster: 9, Members: []joiner.Member{m}}
	}
	hanging := joiner.Sighting{URL: "http://n2:2379"}
	empty := joiner.Disk{State: joiner.DiskFresh}
	type seen = []joiner.Sighting

	for name, c := range map[string]struct {
		disk    joiner.Disk
		isFresh bool
		seen    seen
		want    string
	}{
		"wiped":                          {empty, false, nil, "guarded"},
		"removed":                        {joiner.Disk{State: joiner.DiskData, Removed: true}, false, nil, "guarded"},
		"stopped member":                 {joiner.Disk{State: joiner.DiskData}, false, nil, "refused"},
		"disk not mounted":               {joiner.Disk{State: joiner.DiskFresh, Unmounted: &joiner.Unmounted{}}, true, nil, "refused"},
		"all wiped":                      {empty, true, nil, "may bootstrap"},
		"the others have begun":          {empty, true, seen{hanging, lists(founder)}, "may bootstrap"},
		"founder of a cluster that grew": {empty, true, seen{lists(formerSelf)}, "refused"},
		"founder that was replaced":      {empty, true, seen{lists(joiner.Member{Name: "n2"})}, "refused"},
		"founder that was added again":   {empty, true, seen{lists(added)}, "refused"},
		"a server hangs":                 {empty, true, seen{hanging}, "refused"},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.wipe()
			h.New = c.isFresh
			h.stopped.observation = joiner.Observation{Disk: c.disk, Sightings: c.seen}

			err := h.run(t.Context())

			got := "may bootstrap"
			if h.has(confwrite.Path) {
				got = "refused"
			} else if h.has(guardOf("etcd.service").to) {
				got = "guarded"
			}
			if got != c.want {
				t.Errorf("the host is %s (%v), want %s", got, err, c.want)
			}
		})
	}
}

// run is one invocation, which begins with the configuration as it is now.
func (h *testHost) run(ctx context.Context) error {
	h.Config = conffile.ReadHost(h.root)
	return h.Command.run(ctx)
}
