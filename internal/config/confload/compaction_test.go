package confload

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
)

func TestRetentionOf(t *testing.T) {
	const setup = "ELASTIC_ETCD_AUTO_COMPACTION=1h"
	for name, c := range map[string]struct {
		lines      string
		flags      []string
		cluster    string
		kubernetes bool
		want       Retention
	}{
		"nothing set":         {want: DefaultRetention},
		"as setup leaves it":  {lines: setup, want: DefaultRetention},
		"our flag":            {lines: "ELASTIC_ETCD_AUTO_COMPACTION=24h", want: ChosenRetention},
		"off by our flag":     {lines: "ELASTIC_ETCD_AUTO_COMPACTION=0s", want: KeepsAll},
		"etcd's variable":     {lines: setup + "\nETCD_AUTO_COMPACTION_RETENTION=10", want: ChosenRetention},
		"off by etcd's flag":  {lines: setup, flags: []string{"--auto-compaction-retention=0"}, want: KeepsAll},
		"the cluster's":       {lines: setup, cluster: "72h", want: ChosenRetention},
		"off in the cluster":  {lines: setup, cluster: "0", want: KeepsAll},
		"Kubernetes compacts": {kubernetes: true, want: ChosenRetention},
	} {
		values := clusterconf.Values{}
		if c.cluster != "" {
			values[clusterconf.CompactionRetention] = c.cluster
		}
		h := hostWith(t, c.lines, values)
		if c.kubernetes {
			h.write(apiServerManifest, "kind: Pod\n")
		}
		if got := RetentionOf(h.root, h.nextStart(c.flags...)); got != c.want {
			t.Errorf("%s: the retention is %d, want %d", name, got, c.want)
		}
	}
}

// A host with a hook stores the default as an inherited setting.
func TestInheritedDefaultIsNoChoice(t *testing.T) {
	for inherited, want := range map[string]Retention{"1h": DefaultRetention, "72h": ChosenRetention} {
		h := hostWith(t, "", nil)
		h.inherit(clusterconf.Inheritance{Values: clusterconf.Values{clusterconf.CompactionMode: "periodic", clusterconf.CompactionRetention: inherited}})
		if got := RetentionOf(h.root, h.nextStart()); got != want {
			t.Errorf("%s: the retention is %d, want %d", inherited, got, want)
		}
	}
}
