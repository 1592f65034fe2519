package host

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestHasJustRepairedItself(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		archived joiner.ID
		repair   joiner.RepairRecord
		want     bool
	}{
		"an hour ago":                  {1, joiner.RepairRecord{Time: now.Add(-time.Hour), IsUnasked: true}, true},
		"two days ago":                 {1, joiner.RepairRecord{Time: now.Add(-48 * time.Hour), IsUnasked: true}, false},
		"the clock was set back a bit": {1, joiner.RepairRecord{Time: now.Add(time.Hour), IsUnasked: true}, true},
		"an operator has asked for it": {1, joiner.RepairRecord{Time: now}, false},
		"this repair was interrupted":  {2, joiner.RepairRecord{Time: now, IsUnasked: true}, false},
	} {
		d := joiner.Disk{MemberID: 2, Record: &joiner.BootstrapRecord{MemberID: c.archived, Repair: &c.repair}}
		if got := hasJustRepairedItself(d, now); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
