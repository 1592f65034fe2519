package statedir

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/sys/mounts"
)

// disksAt returns the table of a host that has a root disk, and another at each of the points.
func disksAt(points ...string) mounts.Table {
	text := "1 0 8:1 / / rw - ext4 /dev/sda1 rw\n"
	for i, point := range points {
		n := string(rune('2' + i))
		text += n + " 1 9:" + n + " / " + point + " rw - xfs /dev/md rw\n"
	}
	return mounts.Parse(text)
}

func rootDiskOnly() mounts.Table { return disksAt() }

// The sample is never rewritten.
func TestMountRecordSample(t *testing.T) {
	r := MountRecordOf("testdata", "/sample/disk/etcd", "/sample/ssd/wal")
	if u := r.Missing(rootDiskOnly); u == nil || u.Point != "/sample/disk" || u.Dir != "/sample/disk/etcd" || !filepath.IsAbs(u.File) {
		t.Errorf("without both disks: %+v", u)
	}
	if u := r.Missing(func() mounts.Table { return disksAt("/sample/disk") }); u == nil || u.Point != "/sample/ssd" || u.Dir != "/sample/ssd/wal" {
		t.Errorf("without the disk of the WAL: %+v", u)
	}
	if u := r.Missing(func() mounts.Table { return disksAt("/sample/disk", "/sample/ssd") }); u != nil {
		t.Errorf("with both disks: %+v", u)
	}
}

func TestMountRecord(t *testing.T) {
	disk, err := filepath.EvalSymlinks(t.TempDir())
	must(t, err)
	started := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	writeAt := func(at time.Time) {
		db := filepath.Join(disk, "member/snap/db")
		must(t, os.MkdirAll(filepath.Dir(db), 0o700))
		must(t, os.WriteFile(db, nil, 0o600))
		must(t, os.Chtimes(db, at, at))
	}

	r := MountRecordOf(t.TempDir(), disk, "")
	want := func(when string, missing, outdated bool) {
		t.Helper()
		if u := r.Missing(rootDiskOnly); (u != nil) != missing || (u != nil && u.Outdated != outdated) {
			t.Errorf("%s: %+v", when, u)
		}
	}

	want("without a record", false, false)
	must(t, r.SaveStart(disksAt(disk), started))
	want("an empty mount point", true, false)
	writeAt(started.Add(-time.Minute))
	want("a copy from before the first start on the disk", true, true)
	writeAt(started.Add(time.Hour))
	must(t, r.SaveStart(disksAt(disk), started.Add(2*time.Hour)))
	want("data that was moved after a start that failed", false, false)
	writeAt(started.Add(time.Minute))
	want("a copy from before the last start", true, true)
	must(t, r.SaveStart(rootDiskOnly(), started))
	must(t, os.RemoveAll(filepath.Join(disk, "member")))
	want("after a start on the root disk", false, false)
	must(t, r.SaveRunning(disksAt(disk)))
	want("recorded while etcd ran", true, false)
}
