package recover

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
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

func TestCheckSecondUnit(t *testing.T) {
	conf := &conffile.Config{Unit: "etcd@main.service"}
	plain := &etcdunit.Target{Name: "etcd@events.service", Manager: &generator.Manager{}}
	if err := checkSecondUnit(plain, conf); err == nil {
		t.Errorf("checkSecondUnit(%s) = nil, want a refusal", plain.Name)
	}
	if err := checkSecondUnit(plain, nil); err != nil {
		t.Errorf("without a configuration, checkSecondUnit(%s) = %v, want nil", plain.Name, err)
	}

	plain.Unit.DropIns = []string{generator.DropInPath(generator.RuntimeDir, plain.Name, generator.DropInName)}
	if err := checkSecondUnit(plain, conf); err != nil {
		t.Errorf("with the decision of a script, checkSecondUnit(%s) = %v, want nil", plain.Name, err)
	}
}
