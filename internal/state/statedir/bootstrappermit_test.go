package statedir

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestBootstrapPermit(t *testing.T) {
	const founders = "10.0.0.1,10.0.0.2,10.0.0.3"
	root := t.TempDir()
	mark := BootstrapPermitOf(root, "etcd.service")
	if mark.Exists() || mark.Allows(founders) {
		t.Error("a fresh host may bootstrap")
	}

	must(t, mark.Set(founders))
	if text, err := os.ReadFile(filepath.Join(root, "var/lib/elastic-etcd/etcd.service.new")); string(text) != founders+"\n" {
		t.Errorf("the stored permit is %q, %v", text, err)
	}

	if !mark.Exists() || !mark.Allows(founders) {
		t.Error("the permit is not valid for its initial members")
	}

	if mark.Allows("10.0.0.1") || BootstrapPermitOf(root, "etcd@b.service").Allows(founders) {
		t.Error("the permit is valid for another list or unit")
	}

	must(t, mark.Remove())
	must(t, mark.Remove())
	if mark.Exists() || mark.Allows(founders) {
		t.Error("a removed permit is still valid")
	}
}

// If the permit outlived the bootstrap, a host that loses its disk could bootstrap a second cluster.
func TestSpendsBootstrapPermit(t *testing.T) {
	for name, c := range map[string]struct {
		disk  joiner.Disk
		spent bool
	}{
		"no data":                       {joiner.Disk{State: joiner.DiskFresh}, false},
		"a member that never took part": {joiner.Disk{State: joiner.DiskData, Unused: true}, false},
		"a member":                      {joiner.Disk{State: joiner.DiskData}, true},
	} {
		if got := SpendsBootstrapPermit(c.disk); got != c.spent {
			t.Errorf("%s: spent is %t", name, got)
		}
	}
}
