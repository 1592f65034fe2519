package generator

import (
	"os"
	"path/filepath"
	"testing"
)

// writableBy creates a file with these modes for itself and its directory.
func writableBy(t *testing.T, content string, dirMode, fileMode os.FileMode) (file string) {
	t.Helper()
	file = envFile(t, content)
	for path, mode := range map[string]os.FileMode{filepath.Dir(file): dirMode, file: fileMode} {
		if err := os.Chmod(path, mode); err != nil {
			t.Fatal(err)
		}
	}
	return file
}

// TestUntrustedValuesAreIgnored checks that values which another user can write are ignored and reported.
func TestUntrustedValuesAreIgnored(t *testing.T) {
	const content = "ETCD_DATA_DIR=/etc\nETCD_NAME=n1\nARGS=--wal-dir=/root\n"
	for _, c := range []struct {
		name      string
		dir, file os.FileMode
		strange   bool
	}{
		{"root's", 0o755, 0o644, false},
		{"a group's file", 0o755, 0o664, true},
		{"a world-writable file", 0o755, 0o646, true},
		{"a group's directory", 0o775, 0o644, true},
	} {
		file := writableBy(t, content, c.dir, c.file)
		for _, pattern := range []string{file, filepath.Dir(file) + "/e*", filepath.Dir(filepath.Dir(file)) + "/*/etcd"} {
			u := unitWith("/usr/bin/etcd $ARGS", map[string]string{"ETCD_NAME": "n1", "ETCD_DATA_DIR": "/var/lib/etcd"}, pattern)
			dir := "/etc"
			if c.strange {
				dir = "/var/lib/etcd"
			}
			if got := u.OnlyRoots().setting("data-dir", ""); got != dir {
				t.Errorf("%s, %s: the data dir is %s", c.name, pattern, got)
			}
			if got := u.Trusted()["ETCD_DATA_DIR"]; got != dir {
				t.Errorf("%s, %s: ETCD_DATA_DIR=%s is trusted", c.name, pattern, got)
			}
			if got := u.Strangers(); (len(got) > 0) != c.strange {
				t.Errorf("%s, %s: strangers %v", c.name, pattern, got)
			}
		}
	}
}

// TestMissingUntrustedFile checks that a file in a directory that other users can write is reported even if it is
// missing, because it may have existed when systemd read it.
func TestMissingUntrustedFile(t *testing.T) {
	file := writableBy(t, "", 0o775, 0o644)
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	for _, pattern := range []string{file, filepath.Dir(file) + "/*", filepath.Dir(filepath.Dir(file)) + "/*/etcd"} {
		if got := unitWith("", nil, pattern).Strangers(); len(got) != 1 {
			t.Errorf("%s: %v", pattern, got)
		}
	}
}
