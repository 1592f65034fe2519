package maintain

import (
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestScreens(t *testing.T) {
	var run Run
	named, unnamed := joiner.Member{ID: 1, Name: "n1"}, joiner.Member{ID: 2}
	run.recordAbout(named, "defragment %s", nameOf(named))
	run.recordAbout(unnamed, "evict %s", nameOf(unnamed))
	done := run.report.Done

	screens := map[string]screen.Drawer{
		"idle":    Report{},
		"dry-run": Report{DryRun: true, Done: done},
		"full":    Report{Done: done, Largest: []Prefix{{Prefix: "/app/", Keys: 2, Bytes: 2e9}}},
		"freed":   Report{Done: done[:1], acceptsWritesAgain: true},
		"loss":    previewOfLoss(errors.New("the disk is full"), 7),
	}
	screentest.Run(t, "testdata/screens.txt", screens)
}
