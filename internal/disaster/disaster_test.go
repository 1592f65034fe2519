package disaster

import (
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/backup"
	"github.com/sttts/elastic-etcd/internal/hostconf"
	"github.com/sttts/elastic-etcd/internal/target"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/recovery"
)

// TestApplyUnwired: etcd is not started, and nothing is changed, if the configured unit does not
// call elastic-etcd.
func TestApplyUnwired(t *testing.T) {
	h := &hostconf.Config{Unit: "etcd.service"}
	unit := generator.Unit{Name: "etcd.service", Loaded: true}
	for _, step := range []recovery.Step{recovery.Prepare, recovery.Start} {
		r := &Recovery{config: h, target: &target.Target{Name: unit.Name, Unit: unit, Manager: &generator.Manager{}}}
		if err := r.do(t.Context(), step); err == nil || !strings.Contains(err.Error(), "etcd.service does not call elastic-etcd yet: run systemctl daemon-reload; then run the same command again") {
			t.Errorf("%s: %v", step, err)
		}
	}
	unit.Wired = true
	for _, r := range []*Recovery{{config: h, target: &target.Target{Manager: &generator.Manager{}, Unit: unit}}, {config: h, target: &target.Target{}}, {target: &target.Target{Manager: &generator.Manager{}}}} {
		if err := r.checkWiring(); err != nil {
			t.Error(err)
		}
	}
}

// TestFormerOf: hosts that joined after the first restore of three must stay down, too.
func TestFormerOf(t *testing.T) {
	snapshot := joiner.ID(1)
	second := joiner.Disk{ClusterID: 3, Restore: joiner.Recovered{Former: []joiner.ID{1, 2}}}
	for name, c := range map[string]struct {
		disk  joiner.Disk
		found backup.Snapshot
		want  []joiner.ID
	}{
		"a new host":      {joiner.Disk{}, backup.Snapshot{Cluster: &snapshot}, []joiner.ID{1}},
		"another name":    {joiner.Disk{ClusterID: 1}, backup.Snapshot{}, []joiner.ID{1}},
		"a third restore": {second, backup.Snapshot{Cluster: &snapshot}, []joiner.ID{1, 2, 3}},
	} {
		if got := formerOf(c.disk, c.found); !slices.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}

// TestSizeWithFormerMembers: a member of an earlier cluster does not make the restored one larger.
func TestSizeWithFormerMembers(t *testing.T) {
	at := func(host string) []string { return []string{"http://" + host + ":2380"} }
	found := backup.Snapshot{Members: []backup.Member{{ID: 1, Name: "n1", PeerURLs: at("n1")}, {ID: 2, Name: "n2", PeerURLs: at("n2")}, {ID: 3, Name: "n2", PeerURLs: at("n2")}}}
	if got := restoring(found).Members; got != 2 {
		t.Errorf("%d members", got)
	}
}
