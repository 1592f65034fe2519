package backup

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func TestStateHasTheTimeOfTheRevision(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0).UTC() }
	m := Manifest{Revision: 30, Time: at(300), Checkpoints: snapcatalog.Checkpoints{{Time: at(100), Revision: 10}, {Time: at(200), Revision: 20}}}
	for chosen, want := range map[snapcatalog.Checkpoint]format.State{
		{}:                            {Revision: 30, Time: at(300)},
		{Revision: 10}:                {Revision: 10, Time: at(100)},
		{Revision: 10, Time: at(110)}: {Revision: 10, Time: at(110)},
		{Revision: 15}:                {Revision: 15, Time: at(200), IsEarlier: true},
		{Revision: 25}:                {Revision: 25, Time: at(300), IsEarlier: true},
	} {
		if got := (Choice{Manifest: m, At: chosen}).State(); got != want {
			t.Errorf("%v: got %v, want %v", chosen, got, want)
		}
	}
}
