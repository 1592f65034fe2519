package isolated

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestIsolate(t *testing.T) {
	bin := t.TempDir()
	programs := map[string]bool{"tar": true, "etcd": false, "etcdutl": false, "patronictl": false, "firewall-cmd": false}
	for name := range programs {
		if err := os.WriteFile(filepath.Join(bin, name), nil, 0o755); err != nil {
			t.Fatal(err)
		}
	}

	t.Setenv("PATH", "/nonexistent:"+bin)
	variables := map[string]bool{"TERM": true, "https_proxy": false, "NO_PROXY": false, "ETCD_NAME": false, "ELASTIC_ETCD_NAME": false, "NOTIFY_SOCKET": false}
	for name := range variables {
		t.Setenv(name, "x")
	}

	if err := isolate(t.TempDir()); err != nil {
		t.Fatal(err)
	}

	for name, visible := range programs {
		if _, err := exec.LookPath(name); (err == nil) != visible {
			t.Errorf("the search for %s: %v", name, err)
		}
	}

	for name, visible := range variables {
		if _, set := os.LookupEnv(name); set != visible {
			t.Errorf("%s is set: %t", name, set)
		}
	}
}
