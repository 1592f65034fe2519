package maintain

import (
	"errors"
	"testing"

	"github.com/cockroachdb/datadriven"

	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestScreens(t *testing.T) {
	run := Run{OmitsIDs: true}
	done := []Action{{Text: "defragment " + run.memberName(1, "n1")}, {Text: "evict " + run.memberName(2, "")}}

	screens := map[string]screen.Drawer{
		"idle":    Report{},
		"dry-run": Report{DryRun: true, Done: done},
		"full":    Report{Done: done, Largest: []Prefix{{Prefix: "/app/", Keys: 2, Bytes: 2e9}}},
		"freed":   Report{Done: done[:1], acceptsWritesAgain: true},
		"loss":    previewOfLoss(errors.New("the disk is full"), 7).(screen.Drawer),
	}
	datadriven.RunTest(t, "testdata/screens.txt", func(_ *testing.T, d *datadriven.TestData) string {
		return screen.Terminal{Width: 80}.Render(screens[d.Cmd])
	})
}
