package restorekeys

import (
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func TestScreens(t *testing.T) {
	state := format.State{Revision: 7}
	changes := []*Change{
		{key: []byte("/a\x1b[2J"), Action: create},
		{key: []byte("/b"), Action: skip, Reason: newer},
		{key: []byte("/c"), Action: update, Note: "a note", Current: valueIf(true, []byte("x  y")), Restored: valueIf(true, nil)},
	}

	screens := map[string]screen.Drawer{
		"plan": Report{Cluster: 1, State: state, Changes: changes, Transactions: 2},
		"same": Report{Cluster: 1, State: state},
		"done": Report{State: state, Written: 2, Undo: "--undo=9"},
	}
	datadriven.RunTest(t, "testdata/screens.txt", func(_ *testing.T, d *datadriven.TestData) string {
		return screen.Terminal{Width: 80}.Render(screens[d.Cmd])
	})
}
