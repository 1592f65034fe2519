package clusterconfexec

import (
	"errors"
	"maps"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/etcd/startcheck"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/joiner"
)

// The quota never reaches this etcd, so only the record of the restarts ends them.
func TestRestartsOfAFullMember(t *testing.T) {
	for name, c := range map[string]struct{ failures, want int }{
		"it succeeds":     {0, 1},
		"it fails once":   {1, 2},
		"it always fails": {9, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newMemberOf(t, 1)
			m.Cluster.Alarms = []string{joiner.AlarmNoSpace}
			m.World.Member(1).Details.DBQuota = 1e6
			m.Next.Next = startcheck.Of(generator.Unit{}, etcdconf.OfEnviron([]string{"ETCD_QUOTA_BACKEND_BYTES=3000000000"}))
			must(t, m.file.Save(clusterconf.Copy{Record: m.record(1)}, m.keys))

			restarts := 0
			m.On[hosttest.Restart] = func() error {
				if restarts++; restarts <= c.failures {
					return errors.New("injected")
				}
				return nil
			}

			for range 5 {
				q, isDue, err := m.DueQuotaRestart(t.Context(), m.status())
				must(t, err)
				if isDue {
					_ = q.Run(t.Context())
				}
			}

			if restarts != c.want {
				t.Errorf("%s: %d restarts, want %d", name, restarts, c.want)
			}
		})
	}
}

func TestMemberRestartsWithoutTheReplacedLine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t)
		want := clusterconf.Replaced{clusterconf.Quota: "2000000000"}
		task := raiseQuota
		task.Replaced = want.Text()
		var got clusterconf.Replaced
		m.Boot = func() {
			got = clusterconf.Replaced{}.With(m.file.Pending())
			m.Started()
		}

		must(t, m.do(task))

		if !maps.Equal(got, want) {
			t.Errorf("the start replaces %v, want %v", got, want)
		}
	})
}
