package render

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/screentest"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRemovalScreens(t *testing.T) {
	lock := joiner.Plan{Step: joiner.StepClaim, Text: "taking the lock"}
	remove := joiner.Plan{Step: joiner.StepRemove, Text: "removing n3"}
	done := joiner.Plan{Step: joiner.StepDone, Text: "The cluster has no dead member."}
	wait := joiner.Plan{Step: joiner.StepWait, Exit: joiner.ExitNotNow}

	screentest.Run(t, "testdata/removal.txt", map[string]screen.Drawer{
		"patroni":       RemovalDryRun{Plans: []joiner.Plan{lock, remove, done}, PatroniWait: 330},
		"nothing-to-do": RemovalDryRun{Plans: []joiner.Plan{done}},
		"impossible":    RemovalDryRun{Plans: []joiner.Plan{wait}},
		"partly":        RemovalDryRun{Plans: []joiner.Plan{lock, remove, wait}},
	})
}
