package statedir

import (
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestAuthDue: the ID is the one that etcd gives to a cluster with its default settings.
func TestAuthDue(t *testing.T) {
	f := AuthDueIn(t.TempDir())
	c := joiner.EtcdConfig{
		InitialCluster:      []joiner.Peer{{Name: "default", URLs: []string{"http://localhost:2380"}}},
		InitialClusterState: joiner.StateExisting, InitialClusterToken: "etcd-cluster",
	}
	if err := f.Record(c); err != nil || f.Pending() {
		t.Fatalf("a host that joins is not an initial member: %v", err)
	}

	c.InitialClusterState = joiner.StateNew
	if err := f.Record(c); err != nil || f.Cluster() != "cdf818194e3a8c32" {
		t.Fatalf("got %q, %v", f.Cluster(), err)
	}

	if err := f.Remove(); err != nil || f.Pending() || f.Remove() != nil {
		t.Errorf("after Forget: %v", err)
	}

	if stored := AuthDueIn(filepath.Join("testdata", "founder")).Cluster(); stored != "cdf818194e3a8c32" {
		t.Errorf("the stored sample names %q", stored)
	}
}
