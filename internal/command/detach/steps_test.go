package detach

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/address"
	"github.com/sttts/elastic-etcd/internal/testenv/interrupt"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const decisionCopy = etc + "99-detached.conf"

func TestWhatADetachedMemberKeeps(t *testing.T) {
	h := newHost(t)
	foreign := generator.DropInPath(generator.RuntimeDir, "etcd.service", "10-local.conf")
	state := statedir.ClusterSettingsOf("", "etcd.service")
	for _, path := range []string{foreign, string(state), state.CredentialsFile(), etcdunit.GeneratorLink} {
		h.write(path, "")
	}

	h.must(h.run(t.Context()))

	for path, want := range map[string]bool{
		decisionCopy:                   true,
		foreign:                        true,
		string(state):                  true,
		etcdunit.GeneratorLink:         true,
		confwrite.Path + ".detached":   true,
		confwrite.Path:                 false,
		decision:                       false,
		state.CredentialsFile():        false,
		string(statedir.JobFileOf("")): false,
	} {
		if got := h.has(path); got != want {
			t.Errorf("%s exists: %t, want %t", path, got, want)
		}
	}
	if !h.isDisabled {
		t.Error("the timers are still enabled")
	}
	if !h.isLoaded {
		t.Error("systemd was not reloaded")
	}
}

func TestWhenNothingChanges(t *testing.T) {
	undecidedWith := func(config string) func(*testHost) {
		return func(h *testHost) {
			h.write(confwrite.Path, config)
			h.must(os.Remove(h.root + decision))
		}
	}

	for name, prepare := range map[string]func(*testHost){
		"without --yes":               func(h *testHost) { h.Yes = false },
		"--new while etcd runs":       func(h *testHost) { h.New = true },
		"etcd lacks a variable":       undecidedWith("ELASTIC_ETCD_ENDPOINTS=http://n2:2379\nETCD_LOG_LEVEL=warn\n"),
		"etcd lacks its derived URLs": undecidedWith("ELASTIC_ETCD_HOSTS=n1,n2\n"),
		"--new without settings of etcd": func(h *testHost) {
			h.wipe()
			h.New = true
			h.write(confwrite.Path, "ELASTIC_ETCD_SECRET_FILE=/etc/secret\n")
		},
		"--new without a timer or a list": func(h *testHost) {
			h.wipe()
			h.New = true
			h.stopped.knowsMembers = false
		},
		"--new with a wrong list": func(h *testHost) {
			h.wipe()
			h.New = true
			h.Hosts = "=n2"
		},
		"a stopped unit without the generator": func(h *testHost) {
			h.wipe()
			h.must(os.Remove(h.root + generated + generator.WiringName))
		},
		"etcd starts after the observation": func(h *testHost) {
			h.wipe()
			h.inspect = func(context.Context) (stoppedHost, error) {
				h.pid = 8
				return h.stopped, nil
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			prepare(h)
			want := interrupt.Files(t, h.root)

			err := h.run(t.Context())

			if got := interrupt.Files(t, h.root); got != want {
				t.Errorf("after %v, the files are\n%s\nwant\n%s", err, got, want)
			}
			if h.isStopped {
				t.Error("etcd was stopped")
			}
		})
	}
}

func TestAdoptedMemberNeedsNoRestart(t *testing.T) {
	h := newHost(t)
	h.must(os.Remove(h.root + decision))
	h.must(h.run(t.Context()))
}

func TestFreshStartForgetsTheFormerCluster(t *testing.T) {
	h := newHost(t)
	h.wipe()
	h.New = true
	h.stopped.stateFiles = []string{"/peers"}
	obsolete := []string{"/peers", guardOf("etcd.service").to}
	for _, path := range obsolete {
		h.write(path, "")
	}

	h.must(h.run(t.Context()))

	if left := filter.Keep(obsolete, h.has); len(left) > 0 {
		t.Errorf("%q remain", left)
	}
	if !h.isStopped {
		t.Error("the waiting start was not stopped")
	}
}

func TestJobRepeatsTheCommand(t *testing.T) {
	for want, isFresh := range map[string]bool{"detach --yes": false, "detach --new --yes": true} {
		h := newHost(t)
		h.wipe()
		h.New = isFresh
		h.disableErr = errors.New("injected")

		err := h.run(t.Context())

		if got := strings.Join(statedir.JobFileOf(h.root).Read().Args, " "); got != want {
			t.Errorf("the job is %q (%v), want %q", got, err, want)
		}
	}
}

// etcd has started with the copies of an interrupted run.
func TestCopiesOfAnEarlierStartStay(t *testing.T) {
	const want = "[Service]\nEnvironment=ETCD_LOG_LEVEL=warn\n"
	h := newHost(t)
	h.write(decisionCopy, want)
	choices := statedir.DetachChoices{Label: "detached", Invocation: h.invocation}
	_, err := statedir.JobFileOf(h.root).Begin(statedir.Job{Args: h.args(), Detach: choices})
	h.must(err)
	h.invocation = "second"

	h.must(h.run(t.Context()))

	if got, err := os.ReadFile(h.root + decisionCopy); string(got) != want {
		t.Errorf("the earlier copy has %q (%v), want %q", got, err, want)
	}
}

func TestFormerMembers(t *testing.T) {
	s := settings.Settings{HistoryDir: t.TempDir(), Policy: joiner.Policy{DataDir: "/data"}}
	s.EtcdConf = etcdconf.OfEnviron([]string{"ETCD_INITIAL_CLUSTER=n1=initial"})
	record := statedir.Peers{Cluster: 7, Listed: []string{"listed"}, Unlisted: []string{"later"}}
	if err := s.PeersFile().Save(record); err != nil {
		t.Fatal(err)
	}

	got := format.Join(formerMembers(s, nil), " ", func(m joiner.Member) string { return m.PeerURLs[0] })
	if want := "listed later initial"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestFreshStartAsksTheFormerMembers(t *testing.T) {
	former := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Etcd-Cluster-ID", "7")
		fmt.Fprint(w, `[{"id":2,"name":"n2","peerURLs":["http://127.9.9.2:1"]}]`)
	}))
	defer former.Close()

	h := newHost(t)
	h.wipe()
	h.New = true
	h.Settings = func(context.Context, *conffile.Config) (s settings.Settings, _ error) {
		s.Policy = joiner.Policy{Name: "n1", PeerURLs: []string{"http://127.9.9.1:1"}, DataDir: t.TempDir()}
		s.ClientPort = 1
		s.Etcd.Given = true
		s.EtcdConf = etcdconf.OfEnviron([]string{"ETCD_INITIAL_CLUSTER=n2=" + former.URL})
		return s, nil
	}
	h.inspect = h.inspectThisHost

	if err := h.run(t.Context()); !strings.Contains(fmt.Sprint(err), former.URL) {
		t.Errorf("got %v, want a refusal because of %s", err, former.URL)
	}
}

func TestMemberLosesTheGuardOfAnEarlierDetach(t *testing.T) {
	h := newHost(t)
	guard := guardOf("etcd.service").to
	h.write(guard, "")

	h.must(h.run(t.Context()))

	if h.has(guard) {
		t.Errorf("%s remains", guard)
	}
}

func TestNamedHostsAreAskedAtThisHostsPortToo(t *testing.T) {
	s := settings.Settings{Policy: joiner.Policy{PeerURLs: []string{"https://n1:7001"}}}
	named, err := address.ParseHosts("n2,n3:8001")
	if err != nil {
		t.Fatal(err)
	}

	got := format.Join(formerMembers(s, named), " ", func(m joiner.Member) string { return m.PeerURLs[0] })
	if want := "https://n2:2380 https://n2:7001 https://n3:8001"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMetricsAreDeleted(t *testing.T) {
	h := newHost(t)
	h.write(confwrite.Path, "ELASTIC_ETCD_ENDPOINTS=http://n2:2379\nELASTIC_ETCD_METRICS_DIR=/configured\n")
	h.must(statedir.RecordMetricsDir(h.root, "/of-a-drop-in"))
	kept := map[string]bool{
		"/configured/apt.prom":                           true,
		"/configured/" + statedir.DecisionMetrics:        false,
		"/configured/" + statedir.UploadMetrics:          false,
		"/of-a-drop-in/" + statedir.StatusMetrics:        false,
		defaultMetricsDir + "/" + statedir.StatusMetrics: false,
	}
	for path := range kept {
		h.write(path, "")
	}

	h.must(h.run(t.Context()))

	for path, want := range kept {
		if got := h.has(path); got != want {
			t.Errorf("%s exists: %t, want %t", path, got, want)
		}
	}
}

func TestStoppedLastHostLearnsHowToUninstall(t *testing.T) {
	for members, want := range map[int]bool{1: true, 3: false} {
		h := newHost(t)
		h.wipe()
		h.stopped.observation.Disk = joiner.Disk{State: joiner.DiskData, Members: make([]joiner.Member, members)}

		err := h.run(t.Context())

		if got := err != nil && strings.Contains(err.Error(), "rm -f "+confwrite.Path); got != want {
			t.Errorf("%d members: got %v, want the steps of a shutdown: %t", members, err, want)
		}
	}
}
