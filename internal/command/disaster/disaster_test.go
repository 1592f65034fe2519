package disaster

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/recovery"
)

// TestApplyUnwired: etcd is not started, and nothing is changed, if the configured unit does not
// call elastic-etcd.
func TestApplyUnwired(t *testing.T) {
	h := &conffile.Config{Unit: "etcd.service"}
	unit := generator.Unit{Name: "etcd.service", Loaded: true}
	for _, step := range []recovery.Step{recovery.Prepare, recovery.Start} {
		r := &Recovery{config: h, target: &etcdunit.Target{Name: unit.Name, Unit: unit, Manager: &generator.Manager{}}}
		if err := r.runStep(t.Context(), step); err == nil || !strings.Contains(err.Error(), "etcd.service does not call elastic-etcd yet: run systemctl daemon-reload; then run the same command again") {
			t.Errorf("%s: %v", step, err)
		}
	}
	unit.Wired = true
	for _, r := range []*Recovery{{config: h, target: &etcdunit.Target{Manager: &generator.Manager{}, Unit: unit}}, {config: h, target: &etcdunit.Target{}}, {target: &etcdunit.Target{Manager: &generator.Manager{}}}} {
		if err := r.checkWiring(); err != nil {
			t.Error(err)
		}
	}
}

// TestSizeWithFormerMembers: a member of an earlier cluster does not make the restored one larger.
func TestSizeWithFormerMembers(t *testing.T) {
	at := func(host string) []string { return []string{"http://" + host + ":2380"} }
	found := backup.Snapshot{Members: []backup.Member{{ID: 1, Name: "n1", PeerURLs: at("n1")}, {ID: 2, Name: "n2", PeerURLs: at("n2")}, {ID: 3, Name: "n2", PeerURLs: at("n2")}}}
	if got := restorePolicy(found).Members; got != 2 {
		t.Errorf("%d members", got)
	}
}
