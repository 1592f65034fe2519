package restart

import (
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/internal/hosttest"
)

func TestEtcdStopsUnderTheRestartLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := hosttest.New(t, 3)
		w.Cluster.Leader = 1
		result, err := Run(t.Context(), w.Host, w.Unit, Options{})
		if want := "reload lock move-leader restart unlock"; err != nil || result.Action != Restarted || w.Events() != want {
			t.Errorf("%s after %q, want a restart after %q: %v\n%s", result.Action, w.Events(), want, err, &w.Log)
		}
	})
}
