package statedir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
)

func TestRestartedSample(t *testing.T) {
	sample, err := os.ReadFile("testdata/restarted-1.json")
	if err != nil {
		t.Fatal(err)
	}

	file := ClusterSettings(filepath.Join(t.TempDir(), "etcd.service.settings"))
	if err := os.WriteFile(file.restartedFile(), sample, 0o600); err != nil {
		t.Fatal(err)
	}

	for generation, want := range map[uint64]bool{2: true, 3: false} {
		if got := file.HasRestarted(clusterconf.Record{Cluster: 0xc1, Generation: generation}); got != want {
			t.Errorf("has restarted for generation %d = %t, want %t", generation, got, want)
		}
	}
}
