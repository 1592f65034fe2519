package host

import (
	"os"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestStoredEvictions reads a sample of the stored format, which must never be rewritten.
func TestStoredEvictions(t *testing.T) {
	sample, err := os.ReadFile("testdata/evicted")
	if err != nil {
		t.Fatal(err)
	}

	h, _, _ := actor(t)
	h.Store, h.Settings.Policy.Unit = fixedKeys{evictedKey: string(sample)}.of, "etcd.service"
	for member, want := range map[joiner.ID]bool{0x38d5da3448dc6ba4: true, 0x27d8e1e742aa4522: true, 0x27d8: false} {
		o := joiner.Observation{Disk: joiner.Disk{ClusterID: 1, MemberID: member, Removed: true}, Clusters: []joiner.Cluster{{ID: 1}}}
		h.host.scanner.addEviction(t.Context(), &o)
		if o.Evicted != want {
			t.Errorf("member %s counts as evicted: %t", member, o.Evicted)
		}
	}
}
