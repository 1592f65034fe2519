package sandbox

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

// TestDirectories: replacing a file needs access to its directory, and creating a missing path needs access to the
// nearest directory that exists.
func TestDirectories(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if err := os.WriteFile("file", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string]string{
		dir: dir, dir + "/file": dir, dir + "/a/b/c": dir, "a.etcd": dir, "/missing/a": Everywhere, Everywhere: Everywhere,
	} {
		if got := directories([]string{path}); len(got) != 1 || got[0] != want {
			t.Errorf("%s: %q, want %s", path, got, want)
		}
	}
}

// TestRenewalDirs: a renewal may change the file or any link that leads to it.
func TestRenewalDirs(t *testing.T) {
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}

	t.Chdir(dir)
	for _, d := range []string{"archive/x", "live/x", "secrets.d/1"} {
		if err := os.MkdirAll(d, 0o700); err != nil {
			t.Fatal(err)
		}
	}

	for link, to := range map[string]string{"live/x/cert.pem": "../../archive/x/cert1.pem", "secrets": "secrets.d/1"} {
		if err := os.Symlink(to, link); err != nil {
			t.Fatal(err)
		}
	}

	for _, file := range []string{"archive/x/cert1.pem", "secrets.d/1/cert.pem"} {
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	for file, wants := range map[string]string{"live/x/cert.pem": "archive/x", "secrets/cert.pem": "secrets.d", "archive/x/cert1.pem": "archive/x"} {
		got := RenewalDirs(file)
		if !slices.Contains(got, filepath.Join(dir, wants)) || slices.Contains(got, Everywhere) || slices.Contains(got, dir+"/") {
			t.Errorf("%s: %q, want %s", file, got, wants)
		}
	}
}
