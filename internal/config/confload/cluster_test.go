package confload

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// memberHost is the files of a host below a root directory.
type memberHost struct {
	t    *testing.T
	root string
}

func (h memberHost) write(path, text string) string {
	h.t.Helper()
	path = filepath.Join(h.root, path)
	if _, err := atomicfile.Write(path, []byte(text), 0o644); err != nil {
		h.t.Fatal(err)
	}
	return path
}

func (h memberHost) copy() statedir.ClusterSettings {
	return statedir.ClusterSettingsOf(h.root, "etcd.service")
}

// nextStart resolves the settings for an etcd with these flags.
func (h memberHost) nextStart(flags ...string) settings.Settings {
	h.t.Helper()
	return h.nextStartOf(generator.Unit{Name: "etcd.service", Loaded: true, Command: append([]string{"/usr/bin/etcd"}, flags...)})
}

func (h memberHost) nextStartOf(u generator.Unit) settings.Settings {
	h.t.Helper()
	conf, err := conffile.Read(h.root)
	if err != nil {
		h.t.Fatal(err)
	}

	o := defaults()
	o.Name = "n1"
	o.Sources.Endpoints = "http://10.0.0.2:2379"
	o.Fleet.Compaction, _ = time.ParseDuration(conf.Variables().Get("ELASTIC_ETCD_AUTO_COMPACTION"))
	unit := etcdunit.Of(conf.AddTo(u))
	s, err := Resolve(h.t.Context(), Input{Options: o, Env: conf.Variables(), Root: h.root, Unit: unit.Next(), Config: conf}, DryRun)
	if err != nil {
		h.t.Fatal(err)
	}

	return s
}

func hostWith(t *testing.T, lines string, values clusterconf.Values) memberHost {
	t.Helper()
	h := memberHost{t, t.TempDir()}
	h.write("etc/elastic-etcd/elastic-etcd.conf", "# a comment\n"+lines+"\n")
	if err := h.copy().Save(clusterconf.Copy{Generation: 1, Values: values}, nil); err != nil {
		t.Fatal(err)
	}
	return h
}

func TestClusterSettingsYieldToTheHost(t *testing.T) {
	const quota, retention, every = clusterconf.Quota, clusterconf.CompactionRetention, clusterconf.SnapshotEvery
	const setup = "ELASTIC_ETCD_AUTO_COMPACTION=1h"
	byRevision := clusterconf.Values{clusterconf.CompactionMode: "revision", retention: "1000"}
	for _, c := range []struct {
		lines, flag string
		values      clusterconf.Values
		name        clusterconf.Name
		want        string // the value, its source, and the end of its place
		passed      string // to etcd
	}{
		{"", "", nil, quota, "  ", ""},
		{"", "", clusterconf.Values{quota: "3000000000"}, quota, "3000000000 cluster ", "quota-backend-bytes=3000000000"},
		{"ETCD_QUOTA_BACKEND_BYTES=4000000000", "", clusterconf.Values{quota: "3000000000"}, quota, "4000000000 host elastic-etcd.conf:2", ""},
		{"", "--quota-backend-bytes=4000000000", clusterconf.Values{quota: "3000000000"}, quota, "4000000000 host ExecStart= of etcd.service", ""},
		{setup, "", nil, retention, "1h setup elastic-etcd.conf:2", "auto-compaction-mode=periodic auto-compaction-retention=1h"},
		{setup, "", clusterconf.Values{retention: "5m"}, retention, "5m cluster ", "auto-compaction-retention=5m auto-compaction-mode=periodic"},
		{setup, "", byRevision, retention, "1000 cluster ", "auto-compaction-mode=revision auto-compaction-retention=1000"},
		{"ELASTIC_ETCD_AUTO_COMPACTION=2h", "", byRevision, retention, "2h host elastic-etcd.conf:2", "auto-compaction-mode=periodic auto-compaction-retention=2h"},
		{"ETCD_AUTO_COMPACTION_RETENTION=5", "", byRevision, retention, "5 host elastic-etcd.conf:2", ""}, // not 5 revisions
		{"ELASTIC_ETCD_SNAPSHOT_EVERY=auto", "", nil, every, "auto setup elastic-etcd.conf:2", ""},
		{"ELASTIC_ETCD_SNAPSHOT_EVERY=auto", "", clusterconf.Values{every: "10s"}, every, "10s cluster ", ""},
		{"ELASTIC_ETCD_SNAPSHOT_EVERY=off", "", clusterconf.Values{every: "10s"}, every, "off host elastic-etcd.conf:2", ""},
		{"", "", clusterconf.Values{"ELASTIC_ETCD_SNAPSHOT_RUN": "/bin/sh", "ETCD_DATA_DIR": "/tmp", quota: "small"}, quota, "  ", ""},
	} {
		s := hostWith(t, c.lines, c.values).nextStart(strings.Fields(c.flag)...)
		v := s.HostValues[c.name]
		got := fmt.Sprint(v.Value, " ", v.Source, " ", v.Place[strings.LastIndex(v.Place, "/")+1:])
		var passed []string
		for _, d := range s.Derived {
			passed = append(passed, d.Flag+"="+d.Value)
		}
		if got != c.want || strings.Join(passed, " ") != c.passed || s.Backup.Program != "" {
			t.Errorf("%q %q with %v: %q, and etcd gets %q", c.lines, c.flag, c.values, got, passed)
		}
		if c.name == every && s.Backup.Every != v.Value {
			t.Errorf("%q with %v: the snapshots use %q", c.lines, c.values, s.Backup.Every)
		}
	}
}

func TestPendingValuesAreForEtcdOnly(t *testing.T) {
	h := hostWith(t, "", clusterconf.Values{clusterconf.Quota: "3000000000", "ETCD_LOG_LEVEL": "warn", clusterconf.SnapshotEvery: "10s"})
	if err := h.copy().SetPending(clusterconf.Values{clusterconf.Quota: "4000000000", clusterconf.SnapshotEvery: "20s"}); err != nil {
		t.Fatal(err)
	}
	if s := h.nextStart(); s.Next.Quota().Bytes != 4e9 || s.EtcdConf.Get("log-level") != "" || s.Backup.Every != "10s" {
		t.Errorf("%v, every %s", s.Derived, s.Backup.Every)
	}
}

func TestClusterSettingsInAConfigurationFile(t *testing.T) {
	h := hostWith(t, "", clusterconf.Values{clusterconf.Quota: "3000000000", clusterconf.CompactionRetention: "5", "ETCD_MAX_WALS": "8"})
	s := h.nextStart("--config-file=" + h.write("etcd.yml", "max-wals: 6\n"))
	merged, err := s.EtcdConf.Merged(joiner.EtcdConfig{More: s.Derived})
	if want := "auto-compaction-mode: periodic\nauto-compaction-retention: \"5\"\nmax-wals: 6\nquota-backend-bytes: 3000000000\n"; string(merged) != want {
		t.Errorf("%s: %v", merged, err)
	}
}

func TestDamagedCopyKeepsNoEtcdDown(t *testing.T) {
	h := hostWith(t, "", nil)
	if err := os.WriteFile(string(h.copy()), []byte(`{"generation":`), 0o644); err != nil {
		t.Fatal(err)
	}
	if s := h.nextStart(); !strings.Contains(cmp.Or(s.Warnings...), "copy of the cluster's settings is ignored") {
		t.Errorf("%q", s.Warnings)
	}
}

func TestReplacedLineYields(t *testing.T) {
	const flag, ofCluster = "quota-backend-bytes", "8000000"
	for name, c := range map[string]struct{ conf, variable, flag, yaml, want string }{
		"variable":          {variable: "2000000", want: ofCluster},
		"flag":              {flag: "2000000", want: ofCluster},
		"YAML":              {yaml: "2000000", want: ofCluster},
		"deliberate edit":   {variable: "3000000", want: "3000000"},
		"elastic-etcd.conf": {conf: "ETCD_QUOTA_BACKEND_BYTES=2000000", want: "2000000"},
	} {
		t.Run(name, func(t *testing.T) {
			h := hostWith(t, c.conf, nil)
			proposal := clusterconf.Replaced{clusterconf.Quota: "2000000"}.Proposal(clusterconf.Values{clusterconf.Quota: ofCluster})
			if err := h.copy().SetPending(proposal); err != nil {
				t.Fatal(err)
			}

			u := generator.Unit{Name: "etcd.service", Loaded: true, Command: []string{"/usr/bin/etcd"}}
			switch {
			case c.variable != "":
				u.EnvironmentFiles = []string{h.write("etcd.env", "ETCD_QUOTA_BACKEND_BYTES="+c.variable)}
			case c.flag != "":
				u.Command = append(u.Command, "--"+flag, c.flag)
			case c.yaml != "":
				u.Command = append(u.Command, "--config-file", h.write("etcd.yml", flag+": "+c.yaml))
			}
			u.File = h.write("etcd.service", "[Service]\nExecStart="+strings.Join(u.Command, " "))

			s := h.nextStartOf(u)
			if got := s.EtcdConf.Get(flag); got != c.want {
				t.Errorf("the quota is %s, want %s", got, c.want)
			}

			d, err := etcdunit.Of(u).Next().Etcd.Deliver(s.BootstrapConfig(), etcdconf.FilesOf(h.root, u.Name))
			if isDelivered := strings.Contains(fmt.Sprintf("%v %s", d.Variables, d.Merged), ofCluster); isDelivered != (c.want == ofCluster) {
				t.Errorf("etcd gets %+v: %v", d, err)
			}
			if strings.Contains(d.Command, flag) {
				t.Errorf("the flag remains in %s", d.Command)
			}
		})
	}
}
