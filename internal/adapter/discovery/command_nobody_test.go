//go:build unix

package discovery

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestReplaceableCommandIsNotRoot: a command that another user can replace does not run
// as root.
func TestReplaceableCommandIsNotRoot(t *testing.T) {
	if os.Getuid() != 0 {
		t.Skip("NOT TESTED: this needs root")
	}

	dir, err := os.MkdirTemp("", "command") // not t.TempDir, which other users cannot enter
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })

	file := filepath.Join(dir, "peers")
	if err := os.WriteFile(file, []byte("#!/bin/sh\n[ $(id -u) = 0 ] && echo 10.0.0.1 || echo 10.0.0.2\n"), 0o755); err != nil {
		t.Fatal(err)
	}

	for mode, want := range map[os.FileMode]string{0o755: "http://10.0.0.1:2380", 0o777: "http://10.0.0.2:2380"} {
		if err := os.Chmod(dir, mode); err != nil {
			t.Fatal(err)
		}
		c, err := NewCommand(file, "http")
		if err != nil {
			t.Fatal(err)
		}
		if h := c.Hint(t.Context()); !slices.Equal(h.PeerURLs, []string{want}) {
			t.Errorf("in a directory of mode %o: %+v, want %s", mode, h, want)
		}
	}
}
