package risk

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// servingPatroni returns a cluster with a database of 1.8 GB, whose Patroni has the default timeouts and no failsafe_mode.
func servingPatroni(t *testing.T) Facts {
	f := healthy(3)
	farAway(f, 50*time.Millisecond)
	f.Patroni = []patroni.Cluster{{Nodes: []patroni.Node{{Version: patroni.Version{4, 1, 5}}}}}
	f.Patroni[0].Timeouts = patroni.Timeouts{TTL: 30 * time.Second, LoopWait: 10 * time.Second, Retry: 10 * time.Second}
	f.Settings.Reports = map[joiner.ID]clusterconf.Report{1: {}, 2: {}, 3: {}}
	member(f, 1).Details.DBSize = 1.8e9
	return f.after(changeOf(t, "quota-backend-bytes=4GB auto-compaction-retention=1h snapshot-every=auto"), nil)
}

// changeOf unsets a name that has no value.
func changeOf(t *testing.T, args string) clusterconf.Change {
	change := clusterconf.Change{}
	for arg := range strings.FieldsSeq(args) {
		name, value, _ := strings.Cut(arg, "=")
		s, err := clusterconf.Find(name)
		if err != nil {
			t.Fatal(err)
		}
		change[s.Name] = s.Normalize(value)
	}
	return change
}

func wantAdded(t *testing.T, f Facts, args string, ofSetup clusterconf.Values, want string) {
	t.Helper()
	if got := format.Join(AddedBy(f, changeOf(t, args), ofSetup), " ", func(r Risk) string { return string(r.Code) }); got != want {
		t.Errorf("%s adds the risks %q, want %q", args, got, want)
	}
}

func TestAddedBy(t *testing.T) {
	f := servingPatroni(t)
	for args, want := range map[string]string{
		"log-level=warn":                         "",
		"election-timeout=5s":                    "patroni-retry-timeout",
		"election-timeout=30s":                   "patroni-retry-timeout leases-lengthened",
		"heartbeat-interval=10ms":                "timeouts-too-short",
		"quota-backend-bytes=2GB":                "near-quota",
		"quota-backend-bytes":                    "near-quota",
		"auto-compaction-retention=0":            "never-compacts",
		"auto-compaction-retention":              "never-compacts",
		"auto-compaction-retention=10000":        "retention-too-long",
		"snapshot-every=2h":                      "retention-too-short",
		"snapshot-budget=1GB":                    "snapshot-budget-too-small",
		"snapshot-budget=1GB snapshot-every=off": "",
	} {
		wantAdded(t, f, args, nil, want)
	}

	t.Run("back to the line of setup", func(t *testing.T) {
		wantAdded(t, f, "auto-compaction-retention", clusterconf.Values{clusterconf.CompactionRetention: "1h"}, "")
	})

	t.Run("a risk becomes less urgent", func(t *testing.T) {
		f := servingPatroni(t).after(changeOf(t, "auto-compaction-retention=0"), nil)
		member(&f, 1).Details.DBInUse = 3e9
		wantAdded(t, f, "quota-backend-bytes=8GB", nil, "")
	})

	t.Run("a host keeps its own value", func(t *testing.T) {
		f := servingPatroni(t)
		withOwnValue(&f, nil, clusterconf.ElectionTimeout, "1000")
		wantAdded(t, f, "election-timeout=3s", nil, "timeouts-differ")
	})

	t.Run("an inherited retention goes with its mode", func(t *testing.T) {
		f := servingPatroni(t)
		for _, r := range f.Settings.Reports {
			r.Settings[clusterconf.CompactionMode] = clusterconf.HostValue{Value: "revision", Source: clusterconf.FromMembers}
			r.Settings[clusterconf.CompactionRetention] = clusterconf.HostValue{Value: "5000", Source: clusterconf.FromMembers}
		}
		wantAdded(t, f, "auto-compaction-mode=periodic", nil, "never-compacts")
	})
}

// The reference of the commands has the examples of the help.
func TestExamplesAddNoRisk(t *testing.T) {
	guide, _ := filepath.Glob("../../../docs/*.md")
	reference, _ := filepath.Glob("../../../docs/reference/*.md")
	example := regexp.MustCompile(`config set((?: [\w-]+=[\w.,:-]+)+)`)

	var examples [][]string
	for _, file := range slices.Concat(guide, reference, []string{"../../../README.md"}) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		examples = append(examples, example.FindAllStringSubmatch(string(text), -1)...)
	}

	if len(examples) == 0 {
		t.Fatal("the manual has no example of config set")
	}

	for _, match := range examples {
		wantAdded(t, servingPatroni(t), match[1], nil, "")
	}
}

func TestCompactionAdviceDuringAnAlarm(t *testing.T) {
	f := servingPatroni(t).after(changeOf(t, "auto-compaction-retention=0"), nil)
	member(&f, 1).Alarms = []string{joiner.AlarmNoSpace}
	if got := neverCompacts(f)[0].Remedy.String(); !strings.HasPrefix(got, "Once the alarm is cleared, run: elastic-etcd config set") {
		t.Errorf("the advice is %q", got)
	}
}
