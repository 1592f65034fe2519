package confload

import (
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/joiner"
)

func (h memberHost) inherit(i clusterconf.Inheritance) {
	h.t.Helper()
	if err := h.copy().SaveInherited(i); err != nil {
		h.t.Fatal(err)
	}
}

func TestInheritedValuesRankLast(t *testing.T) {
	type values = clusterconf.Values
	const quota, retention = clusterconf.Quota, clusterconf.CompactionRetention
	inherited := values{
		quota: "8000000000", clusterconf.CompactionMode: "revision", retention: "1000", clusterconf.HeartbeatInterval: "500",
		clusterconf.ElectionTimeout: "5000", "ELASTIC_ETCD_DEFRAG": "no", clusterconf.Bucket: "s3://forged",
	}
	for name, c := range map[string]struct {
		lines           string
		record, pending values
		setting         clusterconf.Name
		want            string
	}{
		"alone":                 {setting: quota, want: "8000000000 inherited"},
		"not for etcd":          {setting: "ELASTIC_ETCD_DEFRAG", want: "no inherited"},
		"not inheritable":       {setting: clusterconf.Bucket},
		"below the host":        {lines: "ETCD_QUOTA_BACKEND_BYTES=4000000000", setting: quota, want: "4000000000 host"},
		"below the record":      {record: values{quota: "3000000000"}, setting: quota, want: "3000000000 cluster"},
		"during config unset":   {pending: values{quota: ""}, setting: quota},
		"during another change": {pending: values{"ETCD_MAX_WALS": "8"}, setting: quota, want: "8000000000 inherited"},
		"above setup's default": {lines: "ELASTIC_ETCD_AUTO_COMPACTION=1h", setting: retention, want: "1000 inherited"},
		"another retention":     {record: values{retention: "5"}, setting: clusterconf.CompactionMode},
		"a shorter timeout":     {lines: "ETCD_ELECTION_TIMEOUT=1000", setting: clusterconf.HeartbeatInterval},
	} {
		t.Run(name, func(t *testing.T) {
			h := hostWith(t, c.lines, c.record)
			h.inherit(clusterconf.Inheritance{Values: inherited})
			if err := h.copy().SetPending(c.pending); err != nil {
				t.Fatal(err)
			}

			v := h.nextStart().HostValues[c.setting]

			if got := strings.TrimSpace(v.Value + " " + string(v.Source)); got != c.want {
				t.Errorf("%s = %q, want %q", c.setting, got, c.want)
			}
		})
	}
}

func TestInheritedV2InAConfigurationFile(t *testing.T) {
	for own, want := range map[string]string{
		"max-wals: 6\n":                "enable-v2: true\nmax-wals: 6\n",
		"enable-v2: false\n":           "enable-v2: false\n",
		"v2-deprecation: write-only\n": "v2-deprecation: write-only\n",
	} {
		h := hostWith(t, "", nil)
		h.inherit(clusterconf.Inheritance{Listeners: clusterconf.Listeners{V2: true}})

		s := h.nextStart("--config-file=" + h.write("etcd.yml", own))

		if merged, err := s.EtcdConf.Merged(joiner.EtcdConfig{More: s.Derived}); string(merged) != want {
			t.Errorf("file for etcd = %q (%v), want %q", merged, err, want)
		}
	}
}

// startingAt returns a start whose client listeners are derived.
func startingAt(t *testing.T, urls string) (c completed) {
	c.purpose = Start
	c.Unit = etcdunit.OfFile("").Next()
	c.Config = &conffile.Config{Cluster: conffile.Cluster{File: hostWith(t, "", nil).copy()}}
	return c.deriving(clusterconf.ClientURLs, urls)
}

func TestInheritedLoopbackYieldsToAnotherProgram(t *testing.T) {
	other, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	port := strconv.Itoa(other.Addr().(*net.TCPAddr).Port)
	own := "http://10.0.0.1:" + port + ",https://10.0.0.1:" + port
	c := startingAt(t, own)

	if got := c.withLoopback().conf.Get("listen-client-urls"); got != own {
		t.Errorf("listeners while the port is in use = %s, want %s", got, own)
	}

	other.Close()
	want := own + "," + strings.ReplaceAll(own, "10.0.0.1", "127.0.0.1")
	if got := c.withLoopback().conf.Get("listen-client-urls"); got != want {
		t.Errorf("listeners once the port is free = %s, want %s", got, want)
	}
}

func TestClosingHTTPKeepsLoopback(t *testing.T) {
	c := startingAt(t, "https://10.0.0.1:2379")
	c.purpose = DryRun
	c.migration.lastStart = map[string]string{"listen-client-urls": "http://10.0.0.1:2379,http://127.0.0.1:2379"}

	const want = "https://10.0.0.1:2379,https://127.0.0.1:2379"
	if got := c.withInheritedListeners().conf.Get("listen-client-urls"); got != want {
		t.Errorf("listeners = %s, want %s", got, want)
	}

	if err := c.saveLoopback(); err != nil {
		t.Fatal(err)
	}

	if later, err := c.Config.Cluster.File.Inherited(); !later.Listeners.Loopback {
		t.Errorf("later starts get %+v (%v), want loopback", later, err)
	}
}
