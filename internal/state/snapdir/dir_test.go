package snapdir

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"
)

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

func TestName(t *testing.T) {
	n := Name{At: noon, Cluster: 0xc1, Revision: 4711}
	const want = "etcd-20260102T120000Z-c1-r4711.db"
	if n.String() != want {
		t.Errorf("got %s", n)
	}

	if back, ok := Parse(want); !ok || back != n {
		t.Errorf("read back: %+v, %v", back, ok)
	}

	for _, name := range []string{
		"", "etcd", want + ".tmp", "x" + want, "etcd-20260102T120000Z-c1-r04711.db", "etcd-20260102T120000Z-0c1-r4711.db",
		"etcd-20261302T120000Z-c1-r4711.db", "etcd-20260102T120000Z-c1-r-1.db", "etcd-20260102T120000Z-c1-r9999999999999999999.db",
		"etcd-20260102T120000Z-C1-r4711.db", want + "\n",
	} {
		if n, ok := Parse(name); ok {
			t.Errorf("%q is read as %+v", name, n)
		}
	}
}

// save writes a snapshot with this content.
func save(t *testing.T, path string, n Name, content string) string {
	t.Helper()
	d, err := Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	f, err := d.Create(int64(len(content)), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Drop()

	if _, err := f.WriteString(content); err != nil {
		t.Fatal(err)
	}

	saved, err := f.Keep(n)
	if err != nil {
		t.Fatal(err)
	}

	return saved
}

func files(t *testing.T, dir string) (names []string) {
	t.Helper()
	list, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range list {
		names = append(names, f.Name())
	}
	return names
}

// TestKilled: the file that a killed run leaves behind is not treated as a snapshot, and the next run
// deletes it.
func TestKilled(t *testing.T) {
	dir := t.TempDir()
	d, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}

	f, err := d.Create(10, 0)
	if err != nil {
		t.Fatal(err)
	}

	if _, err := f.WriteString("half"); err != nil {
		t.Fatal(err)
	}

	if _, err := Open(dir); !errors.Is(err, ErrBusy) {
		t.Errorf("beside another run: %v", err)
	}

	d.Close() // as the kernel does when the process is killed
	if latest, found := Latest(dir, 1); found {
		t.Errorf("the unfinished file counts as %s", latest)
	}

	saved := save(t, dir, Name{At: noon, Cluster: 1, Revision: 1}, "whole")
	if got := files(t, dir); !slices.Equal(got, []string{filepath.Base(saved)}) {
		t.Errorf("left: %q", got)
	}

	if b, err := os.ReadFile(saved); err != nil || string(b) != "whole" {
		t.Errorf("%q, %v", b, err)
	}
}

func TestNoRoom(t *testing.T) {
	dir := t.TempDir()
	d, err := Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()

	for _, c := range [][2]int64{{1 << 60, 0}, {10, 1 << 60}} {
		if _, err := d.Create(c[0], c[1]); !errors.Is(err, syscall.ENOSPC) {
			t.Errorf("%d: %v", c, err)
		}
	}

	if got := files(t, dir); got != nil {
		t.Errorf("left: %q", got)
	}
}

func TestLatest(t *testing.T) {
	dir := t.TempDir()
	want := Name{At: noon, Cluster: 1, Revision: 103, Encrypted: true}
	saved := save(t, dir, want, "new")
	save(t, dir, Name{At: noon, Cluster: 1, Revision: 58}, "of the same second")
	save(t, dir, Name{At: noon.Add(time.Hour), Cluster: 2, Revision: 500}, "of another cluster")
	if err := os.Symlink(saved, filepath.Join(dir, Name{At: noon.Add(time.Hour), Cluster: 1, Revision: 200}.String())); err != nil {
		t.Fatal(err)
	}

	if got, _ := Latest(dir, 1); got.String() != want.String() {
		t.Errorf("the latest is %s, want %s", got, want)
	}
	if info, err := os.Stat(saved); err != nil || info.Mode() != 0o600 {
		t.Errorf("got %v, %v, want the mode 0600", info, err)
	}
}
