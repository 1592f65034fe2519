package host

import (
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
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

func TestOperatorsRepairKeepsThePause(t *testing.T) {
	dir, _ := damagedDir(t)
	h := newRig(t, settings.Settings{Policy: joiner.Policy{DataDir: dir}}, logrus.New())
	unasked := &joiner.RepairRecord{Time: time.Now().Add(-time.Hour), IsUnasked: true}
	h.seen.Disk = joiner.Disk{MemberID: 2, Record: &joiner.BootstrapRecord{MemberID: 1, Repair: unasked}}
	repair := joiner.Plan{Step: joiner.StepArchive, Reason: joiner.Repair, RecordRun: true}
	if err := h.host.Archive(t.Context(), repair, h.seen); err != nil {
		t.Fatal(err)
	}

	d, err := datadir.Read(dir, "")
	if d.MemberID = 3; err != nil || !hasJustRepairedItself(d, time.Now()) {
		t.Errorf("the next member may repair itself at once: %+v, %v", d.Record, err)
	}
}
