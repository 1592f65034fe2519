package apply

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/statedir"
)

func TestChoosePlace(t *testing.T) {
	const own, hosts = statedir.InOwnDir, statedir.InHostDir
	for name, c := range map[string]struct {
		facts placeFacts
		want  statedir.SnapshotPlace
	}{
		"the only unit":               {placeFacts{}, ""},
		"a new second unit":           {placeFacts{otherHasStarted: true, hostDirHasSnapshots: true}, own},
		"the first beside the second": {placeFacts{hasStarted: true, otherHasStarted: true}, ""},
		"the second after an upgrade": {placeFacts{hasStarted: true, otherHasStarted: true, otherHasTimers: true}, own},

		"the first, reinstalled":        {placeFacts{hostDirHasSnapshots: true}, hosts},
		"the same once another runs":    {placeFacts{recorded: hosts, otherHasStarted: true, otherHasTimers: true}, hosts},
		"the second, reinstalled":       {placeFacts{hasOwnDir: true, hostDirHasSnapshots: true}, own},
		"the disk of backups is absent": {placeFacts{isUnreadable: true, otherHasStarted: true}, ""},
	} {
		if got := choosePlace(c.facts); got != c.want {
			t.Errorf("%s: choosePlace(%+v) = %q, want %q", name, c.facts, got, c.want)
		}
	}
}
