package restart

import (
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o755); err != nil {
		t.Fatal(err)
	}
}

// The sample is never rewritten, because an update of elastic-etcd leaves etcd running and must read the record of its
// start.
func TestSampleOfStart(t *testing.T) {
	unit := generator.Unit{Invocation: "5b1d0c3e7a9f4e26b8c4d2f1a0e9b7c6"}
	got, known := runningInputs(&etcdunit.Target{Name: "etcd.service", HostRoot: "testdata", Unit: unit})
	want := inputs{
		Invocation: unit.Invocation,
		Binary:     "25391288-" + digest([]byte("etcd")),
		Settings:   map[string]string{"name": digest([]byte("n1"))},
		CAs:        map[string][]string{"trusted-ca-file": {"5e1c07aa"}, "peer-trusted-ca-file": {"5e1c07aa"}},
		Listeners:  []string{"https://0.0.0.0:2379"},
	}
	if !known || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, known %t", got, known)
	}
}

func TestDifferences(t *testing.T) {
	dir := t.TempDir()
	etcd, ca := filepath.Join(dir, "etcd"), filepath.Join(dir, "ca.pem")
	const one, two = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", "-----BEGIN CERTIFICATE-----\nBBBB\n-----END CERTIFICATE-----\n"
	type next struct {
		generator.Unit
		settings.Settings
	}
	read := func(edit func(*next)) inputs {
		write(t, etcd, "one build")
		write(t, ca, one+two)
		n := next{Name: "etcd.service", Command: []string{etcd}, Environment: map[string]string{
			"ETCD_LOG_LEVEL": "info", "ETCD_TRUSTED_CA_FILE": ca, "ETCD_INITIAL_CLUSTER_STATE": "new",
		}}
		edit(&n)
		n.EtcdConf = etcdconf.OfUnit(n.Unit, "")
		return inputsOf(n.Settings)
	}

	running := read(func(*next) {})
	for name, c := range map[string]struct {
		edit func(*next)
		want string
	}{
		"the decision of another start": {func(n *next) { n.Environment["ETCD_INITIAL_CLUSTER_STATE"] = "existing" }, ""},
		"a setting of elastic-etcd":     {func(n *next) { n.Environment["ELASTIC_ETCD_TIMEOUT"] = "1m" }, ""},
		"the CAs in another order":      {func(*next) { write(t, ca, "# ours\n"+two+one) }, ""},
		"a flag in place of a variable": {func(n *next) {
			delete(n.Environment, "ETCD_LOG_LEVEL")
			n.Command = append(n.Command, "--log-level", "info")
		}, ""},
		"a variable less":       {func(n *next) { delete(n.Environment, "ETCD_LOG_LEVEL") }, "settings have changed: log-level"},
		"a variable of Go":      {func(n *next) { n.Environment["GOGC"] = "50" }, "settings have changed: GOGC"},
		"a derived setting":     {func(n *next) { n.Derived = []joiner.Setting{{Flag: "cert-allowed-cn", Value: secret.MemberName}} }, "settings have changed: cert-allowed-cn"},
		"a peer URL":            {func(n *next) { n.Policy.PeerURLs = []string{"http://10.0.0.1:2380"} }, "settings have changed: initial-advertise-peer-urls"},
		"a build of equal size": {func(*next) { write(t, etcd, "two build") }, "the binary has changed"},
		"a package":             {func(n *next) { n.Etcd.Chosen.Etcd = ca }, "the binary has changed"},
		"a CA less":             {func(*next) { write(t, ca, one) }, "the trusted CAs have changed"},
	} {
		var got []string
		for _, change := range differences(running, read(c.edit)) {
			got = append(got, change.Text)
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("%s: %q", name, got)
		}
	}
}

func TestFollowStart(t *testing.T) {
	const noJob, ourJob, nextJob = 0, 7, 8
	state := func(invocation, active, sub string, job uint32) generator.State {
		return generator.State{Invocation: invocation, Active: active, Sub: sub, Queued: job != noJob, Job: job}
	}

	running, retrying := state("old", "active", "running", noJob), state("old", "activating", "auto-restart", noJob)
	deciding, started := state("new", "activating", "condition", ourJob), state("new", "active", "running", noJob)
	overtaken := state("retry", "deactivating", "stop-sigterm", ourJob)
	for name, c := range map[string]struct {
		states []generator.State // the first is before the request, and only the last ends the wait
		fails  bool
	}{
		"a restart":                    {[]generator.State{running, state("old", "active", "running", ourJob), state("old", "inactive", "dead", ourJob), deciding, started}, false},
		"after an earlier crash":       {[]generator.State{retrying, state("old", "activating", "auto-restart", ourJob), deciding, started}, false},
		"a retry before the request":   {[]generator.State{retrying, overtaken, deciding, started}, false},
		"a refusal after such a retry": {[]generator.State{retrying, overtaken, deciding, state("new", "failed", "failed", noJob)}, true},
		"a refusal":                    {[]generator.State{running, deciding, state("new", "failed", "failed", noJob)}, true},
		"a failed dependency":          {[]generator.State{running, state("old", "inactive", "dead", noJob)}, true},
		"etcd ends":                    {[]generator.State{running, state("new", "activating", "auto-restart", noJob)}, true},
		"a quick second try":           {[]generator.State{running, deciding, state("newer", "activating", "condition", nextJob)}, true},
	} {
		s, failed := &start{before: c.states[0]}, false
		ends := slices.IndexFunc(c.states[1:], func(now generator.State) bool {
			s.update(now)
			failed = s.hasFailed(now)
			return failed || s.isComplete(now)
		})
		if ends != len(c.states)-2 || failed != c.fails {
			t.Errorf("%s: the wait ends at state %d, failed %t", name, ends+1, failed)
		}
	}
}
