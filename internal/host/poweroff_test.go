package host

import (
	"errors"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestDepartureIsRecordedOnlyAfterTheOwnRemoval(t *testing.T) {
	for name, c := range map[string]struct {
		reason   joiner.Reason
		answer   error
		recorded bool
	}{
		"confirmed":      {joiner.LeaveMember, nil, true},
		"refused":        {joiner.LeaveMember, errors.New("unhealthy cluster"), false},
		"another member": {joiner.EvictDead, nil, false},
	} {
		h, api, _ := actor(t)
		h.Settings.Policy.DataDir, api.err = realData(t), c.answer
		disk, err := h.ReadDisk()
		if err != nil {
			t.Fatal(err)
		}
		plan := joiner.Plan{Step: joiner.StepRemove, Reason: c.reason, Cluster: disk.ClusterID, Member: &joiner.Member{ID: disk.MemberID}}
		d := &departing{Host: h}
		d.Decided(joiner.Decision{Plan: plan, Observation: joiner.Observation{Clusters: []joiner.Cluster{{ID: disk.ClusterID, Members: disk.Members}}}})
		if err := d.Do(t.Context(), plan); !errors.Is(err, c.answer) {
			t.Errorf("%s: %v", name, err)
		}
		if disk, err = h.ReadDisk(); err != nil || (disk.Departure != nil) != c.recorded {
			t.Errorf("%s: the record is %+v (%v)", name, disk.Departure, err)
		}
	}
}
