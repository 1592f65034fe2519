package selinux

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSystemdHasALabelOnlyWhileEnforcing(t *testing.T) {
	const label = "system_u:system_r:init_t:s0"
	for enforce, want := range map[string]Label{"1": label, "0": "", "": ""} {
		root := t.TempDir()
		for path, text := range map[string]string{"sys/fs/selinux/enforce": enforce, "proc/1/attr/current": label + "\x00"} {
			path = filepath.Join(root, path)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got := (Host{Root: root}).Systemd(); got != want {
			t.Errorf("enforce is %q: got %q, want %q", enforce, got, want)
		}
	}
}

func TestDenied(t *testing.T) {
	const read, open = 0x2, 0x40000
	for answer, want := range map[string]bool{
		"40253 ffffffff 0 ffffffff 1 0": false,
		"253 ffffffff 0 ffffffff 1 0":   true, // may read, but not open
		"10 ffffffff 0 ffffffff 12 0":   true,
		"10 ffffffff 0 ffffffff 12 1":   false, // a permissive domain
		"":                              false,
	} {
		if got := isDenied(answer, read|open); got != want {
			t.Errorf("%q: got %t", answer, got)
		}
	}
}
