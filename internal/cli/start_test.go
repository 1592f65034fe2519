package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/command/apply"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// alreadyOpen returns the openHost of runStart for a host whose settings have been read.
func alreadyOpen(h *host.Host) func() (*host.Host, error) {
	return func() (*host.Host, error) { return h, nil }
}

// stoppedMember returns a host whose unit is about to start, with values that config set has left for this start.
func stoppedMember(t *testing.T) *hosttest.World {
	w := hosttest.New(t, 3)
	w.Stopped()
	w.Parts.Starts = true
	w.Unit.DropIn = filepath.Join(t.TempDir(), generator.DropInName)
	w.Unit.Files = etcdconf.FilesOf(w.Unit.HostRoot, w.Unit.Name)
	w.Parts.Settings.Cluster.File = statedir.ClusterSettingsOf(w.Unit.HostRoot, w.Unit.Name)

	if err := w.Host.Settings().Cluster.File.SetPending(clusterconf.Values{clusterconf.Quota: "8000000"}); err != nil {
		t.Fatal(err)
	}
	return w
}

func TestOnlyAStartChangesTheUnit(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*joiner.Disk)
		code   int
	}{
		"member":  {func(*joiner.Disk) {}, joiner.ExitDone},
		"clone":   {func(d *joiner.Disk) { d.OriginalAt = "http://192.0.2.1:2380" }, joiner.ExitNotNow},
		"damaged": {func(d *joiner.Disk) { d.State = joiner.DiskDamaged }, joiner.ExitNeedsHuman},
	} {
		t.Run(name, func(t *testing.T) {
			w := stoppedMember(t)
			c.change(&w.Disk)
			starts := c.code == joiner.ExitDone

			if _, err := runStart(t.Context(), alreadyOpen(w.Host), apply.Unit{Next: w.Unit.Next()}); exit.Code(err) != c.code {
				t.Errorf("exit status %d (%v), want %d", exit.Code(err), err, c.code)
			}
			if dropIn, _ := os.ReadFile(w.Unit.DropIn); strings.Contains(string(dropIn), "CLUSTER_STATE=existing") != starts {
				t.Errorf("the drop-in is %q", dropIn)
			}
			if pending := w.Host.Settings().Cluster.File.Pending(); (pending == nil) != starts {
				t.Errorf("the values for one start are %v", pending)
			}
		})
	}
}
