package snapshot

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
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

	if _, err := d.Prune(n, 2); err != nil {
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

// TestPrune: only the oldest snapshots of the same cluster are deleted, and never the new
// one, even if the clock was set back.
func TestPrune(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a", "new")
	day := func(n int, cluster joiner.ID, revision int64) Name {
		return Name{At: noon.AddDate(0, 0, n), Cluster: cluster, Revision: revision}
	}

	others := []string{day(1, 2, 5).String(), "etcd-old.db", ".hidden", "link.db"}
	save(t, dir, day(1, 2, 5), "of another cluster")
	for _, name := range others[1:] {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}

	link := day(0, 1, 1).String()
	if err := os.Symlink("etcd-old.db", filepath.Join(dir, link)); err != nil {
		t.Fatal(err)
	}

	for n := range 4 {
		save(t, dir, day(n+1, 1, int64(n)), "content")
	}

	back := save(t, dir, day(-100, 1, 9), "newest")
	want := append([]string{filepath.Base(back), day(4, 1, 3).String(), link}, others...)
	slices.Sort(want)
	if got := files(t, dir); !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}

	if info, err := os.Stat(back); err != nil || info.Mode() != 0o600 {
		t.Errorf("%v, %v", info.Mode(), err)
	}

	if newest, err := Newest(dir); err == nil || !strings.Contains(err.Error(), filepath.Base(back)+" has a greater revision") {
		t.Errorf("the newest is %s, %v", newest, err)
	}

	last := save(t, dir, day(5, 1, 9), "after the clock was corrected")
	if newest, err := Newest(dir); err != nil || newest != last {
		t.Errorf("the newest is %s, %v", newest, err)
	}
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
	if newest, err := Newest(dir); err == nil || !strings.Contains(err.Error(), "give the path of the snapshot file") {
		t.Errorf("the newest is %s, %v", newest, err)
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

	if deleted, err := d.Prune(Name{At: noon, Cluster: 1, Revision: 1}, 1); err == nil || deleted != nil {
		t.Errorf("without the new one: %q, %v", deleted, err)
	}
}

// TestSameSecond: of two snapshots in one second, the one with the greater revision is the
// newest.
func TestSameSecond(t *testing.T) {
	dir := t.TempDir()
	save(t, dir, Name{At: noon, Cluster: 1, Revision: 58}, "old")
	last := save(t, dir, Name{At: noon, Cluster: 1, Revision: 103}, "new")
	if newest, err := Newest(dir); err != nil || newest != last {
		t.Errorf("the newest is %s, %v", newest, err)
	}
}

// TestNewestOfFuture: a snapshot of a former cluster has a time in the future, because of a wrong clock.
// Its revision cannot be compared with those of the current cluster.
func TestNewestOfFuture(t *testing.T) {
	dir := t.TempDir()
	now := time.Now().UTC().Truncate(time.Second)
	ahead := Name{At: now.AddDate(1, 0, 0), Cluster: 1, Revision: 5}
	path := save(t, dir, ahead, "former")
	if newest, err := Newest(dir); err != nil || newest != path {
		t.Errorf("the only one: %s, %v", newest, err)
	}
	save(t, dir, Name{At: now.AddDate(0, 0, -1), Cluster: 2, Revision: 1_000_000_009}, "newer")
	if newest, err := Newest(dir); err == nil || !strings.Contains(err.Error(), ahead.String()+" is in the future") {
		t.Errorf("the newest is %s, %v", newest, err)
	}
}

// TestBothKinds: plain and encrypted snapshots are counted together.
func TestBothKinds(t *testing.T) {
	dir := t.TempDir()
	var paths []string
	for i, encrypted := range []bool{false, true, false, true} {
		paths = append(paths, save(t, dir, Name{At: noon.AddDate(0, 0, i-9), Cluster: 1, Revision: 1, Encrypted: encrypted}, "whole"))
		if newest, err := Newest(dir); err != nil || newest != paths[i] {
			t.Errorf("the newest is %s, not %s: %v", newest, paths[i], err)
		}
	}
	if left, _ := filepath.Glob(dir + "/*"); !slices.Equal(left, paths[2:]) || filepath.Ext(paths[3]) != ".age" {
		t.Errorf("%q are left of %q", left, paths)
	}
}
