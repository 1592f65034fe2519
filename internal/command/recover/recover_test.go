package recover

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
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

	wired := &etcdunit.Target{Manager: &generator.Manager{}, Unit: unit, Wiring: etcdunit.ByGenerator}
	for _, r := range []*Recovery{{config: h, target: wired}, {config: h, target: &etcdunit.Target{}}, {target: &etcdunit.Target{Manager: &generator.Manager{}}}} {
		if err := r.checkWiring(); err != nil {
			t.Error(err)
		}
	}
}
