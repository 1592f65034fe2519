package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/internal/util/room"
)

// smallDisk returns a new file system of that size.
func smallDisk(t *testing.T, kind, size string) string {
	t.Helper()
	dir := t.TempDir()
	if err := unix.Mount("none", dir, kind, 0, "size="+size); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(dir, 0) })
	return dir
}

func TestShortage(t *testing.T) {
	mountsApart(t)
	const unknown = 0
	large, small, tiny := smallDisk(t, "tmpfs", "150m"), smallDisk(t, "tmpfs", "130m"), smallDisk(t, "tmpfs", "20m")
	used := smallDisk(t, "tmpfs", "160m")
	plant(t, used, map[string]string{seg0: ran, "member/snap/db": strings.Repeat("x", 10<<20)})

	for name, c := range map[string]struct {
		data, wal string
		size      int64
		want      string
	}{
		"a founder":                     {large + "/none/yet", "", unknown, ""},
		"a founder with one WAL file":   {small, "", unknown, fmt.Sprintf("136.3 MB are free for %q, and a new member needs 151.0 MB", small)},
		"a large database":              {large, "", 10 << 20, "needs 161.5 MB"},
		"beside old data":               {used, "", 1 << 20, ""},
		"the old data gives the size":   {used, "", DatabaseSize(used), "needs 161.5 MB"},
		"a disk for each":               {tiny, small, 1 << 20, ""},
		"the database's disk is full":   {tiny, small, 10 << 20, tiny},
		"the WAL's disk is full":        {large, tiny, 1 << 20, tiny},
		"two directories on one disk":   {small + "/data", small + "/wal", 1 << 20, "needs 152.0 MB"},
		"a file system without a limit": {smallDisk(t, "ramfs", "1m"), "", 1 << 30, ""},
	} {
		if got := Shortage(c.data, c.wal, room.OfNewMember(c.size, 0), false); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyARunningEtcdFreesItsNextSegment(t *testing.T) {
	mountsApart(t)
	dir := smallDisk(t, "tmpfs", "160m")
	plant(t, dir, map[string]string{"member/wal/1.tmp": strings.Repeat("x", 64_000_000)})
	for _, isRunning := range []bool{true, false} {
		if got := Shortage(dir, "", room.OfNewMember(1, 0), isRunning); (got == "") != isRunning {
			t.Errorf("running %t: got %q", isRunning, got)
		}
	}
}

func TestLacksNextSegment(t *testing.T) {
	mountsApart(t)
	for name, c := range map[string]struct {
		disk  string
		sizes []int64
		age   time.Duration
		want  bool
	}{
		"failed, and there is room now": {"100m", []int64{0}, time.Hour, true},
		"failed, and still full":        {"10m", []int64{0}, time.Hour, false},
		"being allocated":               {"100m", []int64{0}, 0, false},
		"allocated after a restart":     {"100m", []int64{64_000_000, 0}, time.Hour, false},
		"failed after a crash":          {"100m", []int64{0, 64_000_000}, time.Hour, true},
		"stopped":                       {"100m", nil, 0, false},
	} {
		wal := smallDisk(t, "tmpfs", c.disk)
		for i, size := range c.sizes {
			file, then := filepath.Join(wal, fmt.Sprint(i, ".tmp")), time.Now().Add(-c.age-time.Duration(i)*time.Minute)
			if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, size), os.Chtimes(file, then, then)); err != nil {
				t.Fatal(err)
			}
		}
		if got := LacksNextSegment(t.TempDir(), wal); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

// TestArchiveOnFullDisk: a restore may need less room than the old data takes.
func TestArchiveOnFullDisk(t *testing.T) {
	mountsApart(t)
	dir := smallDisk(t, "tmpfs", "3m")

	plant(t, dir, map[string]string{seg0: ran, "member/snap/old": strings.Repeat("x", 2<<20)})
	if d := read(t, dir, ""); d.NoArchive != "" {
		t.Errorf("no archive: %q", d.NoArchive)
	}

	if _, err := Archive(dir, "", noon); err != nil {
		t.Fatal(err)
	}

	if _, err := os.Stat(filepath.Join(dir, "member"+stamp, "snap/old")); err != nil {
		t.Error(err)
	}
}

func TestReadOnly(t *testing.T) {
	mountsApart(t)
	rw, ro := t.TempDir(), t.TempDir()
	if err := unix.Mount("none", ro, "tmpfs", unix.MS_RDONLY, ""); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(ro, 0) })

	for _, c := range []struct {
		dirs []string
		want string
	}{
		{[]string{rw, filepath.Join(rw, "none", "yet")}, ""},
		{[]string{ro}, ro},
		{[]string{rw, filepath.Join(ro, "none", "yet")}, filepath.Join(ro, "none", "yet")},
	} {
		if got := readOnly(c.dirs...); got != c.want {
			t.Errorf("%q: got %q, want %q", c.dirs, got, c.want)
		}
	}
}

// TestArchiveMountPoint: a WAL directory that is a mount point is not moved, and neither is member/.
func TestArchiveMountPoint(t *testing.T) {
	for name, mount := range map[string]func(dir string) error{
		"a disk of its own": func(dir string) error { return unix.Mount("none", dir, "tmpfs", 0, "") },
		"of the same disk":  func(dir string) error { return unix.Mount(dir, dir, "", unix.MS_BIND, "") },
	} {
		t.Run(name, func(t *testing.T) {
			mountsApart(t)
			dir, walDir := withWALDir(t)
			if err := mount(walDir); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = unix.Unmount(walDir, 0) })
			plant(t, walDir, map[string]string{filepath.Base(seg0): wal(1, 2, 0)})
			wantUnmoved(t, dir, walDir, errMountPoint.Error())
			wantUndone(t, filepath.Join(dir, "member"), walDir)
		})
	}
}

// wantUnmoved checks that neither directory was moved, and that Read reported the reason in advance.
func wantUnmoved(t *testing.T, dir, walDir, says string) {
	t.Helper()
	before := list(t, dir) + list(t, filepath.Dir(walDir))
	d := read(t, dir, walDir)
	made, err := Archive(dir, walDir, noon)
	if err == nil || made != nil || !strings.Contains(err.Error(), says) || d.NoArchive != err.Error() {
		t.Errorf("got %q, %v, before %q; want %s", made, err, d.NoArchive, says)
	}
	if after := list(t, dir) + list(t, filepath.Dir(walDir)); after != before {
		t.Errorf("changed:\n%s", after)
	}
}

func TestArchiveParentReadOnly(t *testing.T) {
	dir, walDir := withWALDir(t)
	parent := filepath.Dir(walDir)
	err := errors.Join(os.Chmod(parent, 0o555), os.Chmod(filepath.Dir(parent), 0o755), os.Chmod(filepath.Dir(filepath.Dir(dir)), 0o755))
	if os.Getuid() == 0 {
		err = errors.Join(err, ownedByNobody(filepath.Dir(dir)), ownedByNobody(walDir))
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.Chmod(parent, 0o755) }) // so that the directory can be deleted
	unprivileged(t)
	wantUnmoved(t, dir, walDir, fmt.Sprintf("write %q: permission denied", parent))
}

func ownedByNobody(dir string) error {
	return filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Chown(path, 65534, 65534))
	})
}

// wantUndone covers kernels that do not report the mount point attribute. The move of the WAL directory then fails,
// and that of the member directory must be reverted.
func wantUndone(t *testing.T, member, walDir string) {
	t.Helper()
	made, err := moveAll([]move{{member, member + stamp}, {walDir, walDir + stamp}})
	if !errors.Is(err, errMountPoint) || made != nil {
		t.Errorf("got %q, %v", made, err)
	}
	if _, err := os.Stat(filepath.Join(member, "snap", "db")); err != nil {
		t.Error(err)
	}
}
