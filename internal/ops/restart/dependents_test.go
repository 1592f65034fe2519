package restart

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func patroniWith(setting string) generator.Dependents {
	const unit = "patroni.service"
	return generator.Dependents{Unit: "etcd.service", Running: []string{unit}, Causes: []generator.Dependency{{Unit: unit, Setting: setting}}}
}

func TestDependentsThatWouldStop(t *testing.T) {
	for _, dryRun := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := hosttest.New(t, 3)
			w.Dependents = patroniWith("Requires")
			w.Dependents.Prerequisites = []string{"elastic-etcd.service"}
			_, err := runLocal(t.Context(), w, Options{DryRun: dryRun})
			if exit.Code(err) != 78 || !strings.Contains(err.Error(), "would stop patroni.service") || strings.Contains(w.Events(), "restart") {
				t.Errorf("dry run %t: %v after %q", dryRun, err, w.Events())
			}
			w.Stopped()
			if _, err := runLocal(t.Context(), w, Options{DryRun: dryRun}); err != nil {
				t.Errorf("dry run %t: an etcd that is down stays down: %v", dryRun, err)
			}
		})
	}
}

func TestRetriesThatWouldRestartDependents(t *testing.T) {
	for name, c := range map[string]struct {
		voters     int
		dependents generator.Dependents
		ran, stops bool
	}{
		"etcd has exited":          {3, patroniWith("Requires"), true, true},
		"no dependents":            {3, generator.Dependents{}, true, false},
		"they have stopped anyway": {3, patroniWith("BindsTo"), true, false},
		"the cluster needs it":     {2, patroniWith("Requires"), true, false},
		"the start only waits":     {3, patroniWith("Requires"), false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := hosttest.New(t, c.voters)
			w.Dependents = c.dependents
			w.Boot = func() {
				w.Crashed()
				w.State.Active, w.State.Sub = "activating", "auto-restart"
				if !c.ran {
					w.State.MainStarted = 0
				}
			}

			_, err := runLocal(t.Context(), w, Options{Yes: true})
			if !errors.Is(err, errFailed) {
				t.Fatalf("%s: %v", name, err)
			}

			if strings.Contains(w.Events(), "stop") != c.stops || strings.Contains(err.Error(), "stays stopped") != c.stops {
				t.Errorf("%s: %v after %q", name, err, w.Events())
			}
		})
	}
}

func TestWarnOfAllDependents(t *testing.T) {
	w := hosttest.New(t, 3)
	w.Dependents = patroniWith("PartOf")
	note := func(hostinfo.Info) hostinfo.Info {
		return hostinfo.Info{Dependents: "vault.service"}
	}

	if err := hostinfo.Publish(t.Context(), &w.Keys, w.Cluster.Members, 3, note); err != nil {
		t.Fatal(err)
	}

	WarnOfAllDependents(t.Context(), w.Host.Log(), &w.Keys, w.Unit, joiner.Status{Cluster: w.Cluster, Self: 1})
	for _, want := range []string{"patroni.service has PartOf=etcd.service", `n3\", systemd stops vault.service`} {
		if !strings.Contains(w.Log.String(), want) {
			t.Errorf("the log lacks %q:\n%s", want, &w.Log)
		}
	}
}
