package healthlog

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

func TestBaselineIsNoEvidence(t *testing.T) {
	minute := func(stolen, ioWait float64) incident.Span {
		counts := incident.Counts{IOWait: seconds(ioWait), Starved: incident.Starvation{Stolen: seconds(stolen)}}
		return incident.Span{From: noon, To: noon.Add(time.Minute), Counts: counts}
	}
	rates := baselineSinceBoot(kernel{Uptime: 100 * time.Minute, Stolen: 120 * time.Second})
	first := minute(1.2, 6)
	rates = rates.subtract(&first)
	second := minute(14.4, 7)
	rates.subtract(&second)
	if first.Starved.Stolen != 0 || second.IOWait != 0 || time.Duration(second.Starved.Stolen).Round(time.Second) != 12*time.Second {
		t.Errorf("left are %+v, and then %+v", first.Counts, second.Counts)
	}
}
