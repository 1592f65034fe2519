package adopt

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestScreens(t *testing.T) {
	written := Report{
		State: Written, Unit: "etcd.service", Cluster: new(joiner.ID(7)), Member: new("n1"), Size: new(3), Undo: undoCommand,
		File: "/etc/elastic-etcd/elastic-etcd.conf", Text: "ELASTIC_ETCD_CLUSTER_SIZE=3\n", Secret: new("5e1c07aa"), Timers: []string{maintainTimer},
	}
	proposed := written
	proposed.State = Proposed

	screentest.Run(t, "testdata/screen.txt", map[string]screen.Drawer{
		"written":     written,
		"proposed":    proposed,
		"without-all": Report{State: Unchanged, Unit: "etcd.service", Undo: undoCommand, Warnings: advice.Texts("a member is down"), lacksMaintenance: true},
	})
}
