package generator

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestRemovedPackage checks that removing the package deletes the drop-in that KeepDown wrote, and nothing else. Once
// the package is gone, no later start would delete it.
func TestRemovedPackage(t *testing.T) {
	script, err := os.ReadFile("../packaging/scripts/postremove.sh")
	if err != nil {
		t.Fatal(err)
	}

	dir := t.TempDir()
	refused, others := DropInPath(dir, "etcd.service", RefusedName), DropInPath(dir, "etcd.service", DropInName)
	put(t, dir, "systemctl", "#!/bin/sh\necho $@ >>"+dir+"/calls\n[ ! -e "+refused+" ]\n")
	if err := os.Chmod(filepath.Join(dir, "systemctl"), 0o755); err != nil {
		t.Fatal(err)
	}

	for _, path := range []string{refused, others} {
		put(t, "", path, noRestart)
	}

	for _, when := range []string{"upgrade", "remove"} {
		cmd := exec.Command("/bin/sh", "-c", strings.ReplaceAll(string(script), RuntimeDir, dir), "postremove", when)
		cmd.Env = append(os.Environ(), "PATH="+dir+":"+os.Getenv("PATH"))
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", when, err, out)
		}
		if _, err := os.Stat(refused); errors.Is(err, fs.ErrNotExist) != (when == "remove") {
			t.Errorf("after %s: %v", when, err)
		}
	}

	if _, err := os.Stat(others); err != nil {
		t.Error(err)
	}

	if calls, err := os.ReadFile(filepath.Join(dir, "calls")); string(calls) != "daemon-reload\n" {
		t.Errorf("called systemctl %q, %v", calls, err)
	}
}
