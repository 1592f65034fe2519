package diagnosis

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestSlowHostOfAHealthyClusterGetsTimeToRead(t *testing.T) {
	b := Budget{Total: 4 * time.Second, Reads: time.Second}
	for healthy, want := range map[int]time.Duration{3: patientReads, 2: b.Reads} {
		s := joiner.Status{Quorum: true, Healthy: healthy, Cluster: joiner.Cluster{Members: make([]joiner.Member, 3)}}
		if got := b.ofReads(b.Total, s); got != want {
			t.Errorf("with %d healthy members: got %s, want %s", healthy, got, want)
		}
	}
}
