package maintain

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestWhenDefragIsSynced gives the host an empty data directory, so that each attempt to sync logs a warning with its time.
func TestWhenDefragIsSynced(t *testing.T) {
	const takes, interruptedAfter = 20 * time.Second, 40 * time.Second
	for name, c := range map[string]struct {
		change func(*busyCluster)
		want   []time.Duration
	}{
		"etcd answers":           {func(*busyCluster) {}, []time.Duration{takes}},
		"the answer is lost":     {func(c *busyCluster) { c.err = errors.New("reset") }, []time.Duration{takes}},
		"the run is interrupted": {func(c *busyCluster) { c.end = c.end.Add(time.Hour) }, []time.Duration{interruptedAfter}},
		"etcd exits":             {func(c *busyCluster) { c.disk.Running = false }, []time.Duration{renewEvery}},
		"it has not begun":       {func(c *busyCluster) { c.err = etcdapi.ErrNotBegun }, nil},
		"etcd hangs":             {func(c *busyCluster) { c.Members[0].Health = joiner.Health{Stalled: joiner.Duration(joiner.LockTime)} }, nil},
		"etcd has the fix":       {func(c *busyCluster) { c.Members[0].Details.Version = "3.5.37" }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := newBusyCluster(takes)
				c.change(cluster)
				r := newRun()
				partsOf(r).Settings.Policy.DataDir = t.TempDir()
				log := logtest.NewLocal(r.Host.Log())
				ctx, cancel := context.WithTimeout(t.Context(), interruptedAfter)
				defer cancel()

				began := time.Now()
				_ = cluster.defragment(ctx, r, false) // TestDefragmentLocked checks the error

				var got []time.Duration
				for _, entry := range log.AllEntries() {
					if strings.Contains(entry.Message, r.Host.Settings().Policy.DataDir) {
						got = append(got, entry.Time.Sub(began).Truncate(time.Second))
					}
				}

				if !slices.Equal(got, c.want) {
					t.Errorf("the directory was synced after %v, want %v", got, c.want)
				}
			})
		})
	}
}
