package etcdbin

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestOwnEtcdChanges checks that the binary is run again only if the file has changed.
func TestOwnEtcdChanges(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "etcd"), filepath.Join(dir, "link")
	fakeEtcd(t, file, "3.5.35")
	if err := os.Symlink(file, link); err != nil {
		t.Fatal(err)
	}

	e := &Program{Binary: link}
	for range 3 {
		wantVersion(t, e, 5)
	}

	if n := timesAsked(t, file); n != 1 {
		t.Errorf("asked %d times", n)
	}

	fakeEtcd(t, file, "3.6.16")
	wantVersion(t, e, 6)
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}

	wantVersion(t, e, 0)
	wantMissing(t, e, true) // until the package is installed
	fakeEtcd(t, file, "3.7.3")
	wantVersion(t, e, 7)
	wantMissing(t, e, false)
}

func wantMissing(t *testing.T, e *Program, want bool) {
	t.Helper()
	now, _ := e.Release(t.Context())
	if got := e.HasDisappeared(now); got != want {
		t.Errorf("missing: %v", got)
	}
}

// TestOwnEtcdInstalledLater checks that an etcd that is installed while the host waits is found.
func TestOwnEtcdInstalledLater(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	e := &Program{}
	if v, err := e.Release(t.Context()); v.Known() || err != nil {
		t.Errorf("without an etcd: %s, %v", v, err)
	}
	wantMissing(t, e, false) // it was never installed
	fakeEtcd(t, filepath.Join(dir, "etcd"), "3.6.16")
	t.Setenv("PATH", dir+":/bin")
	wantVersion(t, e, 6)
}

// TestGivenVersion: with a given version, no binary is run.
func TestGivenVersion(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etcd")
	fakeEtcd(t, file, "3.5.35")
	e := &Program{Given: true, Version: joiner.Release{Version: joiner.Version{Major: 3, Minor: 6}}, Binary: file}
	wantVersion(t, e, 6)
}

// TestOwnEtcdIsSlow checks that an etcd that was killed is a temporary error, and an etcd that failed is not.
func TestOwnEtcdIsSlow(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etcd")
	for script, late := range map[string]bool{"kill -9 $$": true, "exit 3": false, "echo etcd Version: 3.6.16": false} {
		if err := os.WriteFile(file, []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			t.Fatal(err)
		}
		e := &Program{Binary: file}
		_, _ = e.Release(t.Context())
		if why := e.TemporaryError(); (why != "") != late || late && !strings.Contains(why, file) {
			t.Errorf("%s: late because of %q", script, why)
		}
	}
}

func timesAsked(t *testing.T, path string) int {
	t.Helper()
	b, err := os.ReadFile(path + ".asked")
	if err != nil {
		t.Fatal(err)
	}
	return len(b)
}

// TestIsEtcd checks that a sandboxed process asks only a real etcd binary for its version.
func TestIsEtcd(t *testing.T) {
	dir := t.TempDir()
	real, snap, script := filepath.Join(dir, "etcd-3.6"), filepath.Join(dir, "snap"), filepath.Join(dir, "etcd.sh")
	for file, text := range map[string]string{real: "\x7fELF", snap: "\x7fELF", script: "#!/bin/sh"} {
		if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	for link, to := range map[string]string{"a/etcd": real, "b/etcd": snap, "c/etcd": script} {
		link = filepath.Join(dir, link)
		if err := os.Mkdir(filepath.Dir(link), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.Symlink(to, link); err != nil {
			t.Fatal(err)
		}
		if isEtcd(link) != (to == real) {
			t.Errorf("a link to %s", to)
		}
	}

	if isEtcd("") {
		t.Error("no etcd")
	}
}

// fakeEtcd replaces a program, as a package manager does. The new program counts its runs.
func fakeEtcd(t *testing.T, path, version string) {
	t.Helper()
	script := "#!/bin/sh\necho >>" + path + ".asked\necho etcd Version: " + version + "\n"
	if err := os.WriteFile(path+".new", []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

func wantVersion(t *testing.T, e *Program, minor int64) {
	t.Helper()
	want := joiner.Version{}
	if minor > 0 {
		want = joiner.Version{Major: 3, Minor: minor}
	}
	if got, err := e.Release(t.Context()); got.Version != want || (err != nil) != (minor == 0) {
		t.Errorf("etcd is %s (%v), want %s", got, err, want)
	}
}
