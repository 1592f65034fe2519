package patroni_test

import (
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestAuthWaitsForThePauseOfAnOldPatroni(t *testing.T) {
	w := hosttest.New(t, 3)
	p := w.AddPatroni(t, "3.0.2")
	p.AuthOff = true
	if _, err := w.Host.Patroni().GuardAuth(t.Context(), w.Cluster); err == nil || exit.Code(err) != joiner.ExitNeedsHuman || !strings.Contains(err.Error(), "pause --wait pg1") {
		t.Errorf("without a pause: %v", err)
	}
	p.Paused = true
	if steps, err := w.Host.Patroni().GuardAuth(t.Context(), w.Cluster); err != nil || len(steps) != 1 || !strings.Contains(steps[0].Text, "use_proxies") {
		t.Errorf("with a pause: %v, %v", steps, err)
	}
}

// Other members may have the new minor already.
func TestUpgradeOfThisHostNamesTheLogin(t *testing.T) {
	w := hosttest.New(t, 3)
	w.AddPatroni(t, "3.0.2").AuthOff = true
	for own, want := range map[string]int{"3.5.35": 1, "3.6.16": 0} {
		w.Member(1).Details.Version = own
		var warnings []advice.Warning
		err := w.Host.Patroni().Recording(&warnings).
			GuardRestart(t.Context(), joiner.Version{Major: 3, Minor: 6}, false)
		if err != nil || len(warnings) != want || strings.Count(w.Log.String(), "remove username and password") < want {
			t.Errorf("from %s: %q, %v", own, warnings, err)
		}
	}
}

func TestRestartOfASmallClusterNamesPatroni(t *testing.T) {
	for name, c := range map[string]struct {
		voters  int
		patroni hosttest.Patroni
		want    int
	}{
		"one voter":    {1, hosttest.Patroni{Version: "4.1.3"}, 1},
		"two voters":   {2, hosttest.Patroni{Version: "4.1.3"}, 1},
		"three voters": {3, hosttest.Patroni{Version: "4.1.3"}, 0},
		"paused":       {1, hosttest.Patroni{Version: "4.1.3", Paused: true}, 0},
		"no Patroni":   {1, hosttest.Patroni{}, 0},
	} {
		w := hosttest.New(t, c.voters)
		*w.AddPatroni(t, "") = c.patroni
		var warnings []advice.Warning
		err := w.Host.Patroni().Recording(&warnings).GuardRestart(t.Context(), joiner.Version{}, false)
		isLogged := strings.Contains(w.Log.String(), "may demote its primary") && strings.Contains(w.Log.String(), "pause --wait pg1")
		if err != nil || len(warnings) != c.want || isLogged != (c.want > 0) {
			t.Errorf("%s: %q, %v", name, warnings, err)
		}
	}
}
