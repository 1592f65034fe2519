package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestLeftToEtcd: in some cases, etcd itself is left to decide whether it can start on damaged data. The damage is
// then still described, and the members are still listed, because the checks that prevent a second cluster need them.
// Without a WAL that identifies the member, the data is always reported as damaged.
func TestLeftToEtcd(t *testing.T) {
	of := func(minor int64) joiner.Version { return joiner.Version{Major: 3, Minor: minor} }
	broken, purged := flipIn(wal1, "entry 7"), without(snap, old, wal0)
	for name, c := range map[string]struct {
		reader  Reader
		files   map[string]string
		state   joiner.DiskState
		detail  string
		members int
	}{
		"a broken WAL":           {Reader{Lenient: true}, sound(t, broken), joiner.DiskData, "checksum", 2},
		"a broken database":      {Reader{Lenient: true}, sound(t, with(db, "garbage")), joiner.DiskData, "meta pages", 2},
		"no WAL":                 {Reader{Lenient: true}, sound(t, without(wal0, wal1, wal2)), joiner.DiskDamaged, "missing", 0},
		"a WAL without a member": {Reader{Lenient: true}, sound(t, without(wal1, wal2), with(wal0, "")), joiner.DiskDamaged, "metadata", 0},
		"a later etcd":           {Reader{Etcd: of(8)}, sound(t, broken), joiner.DiskData, "checksum", 2},
		"data of a later etcd":   {Reader{}, sound(t, broken, with(db, etcdDB(t, 9, "3.8.0", twoMembers))), joiner.DiskData, "checksum", 2},
		"3.6 needs a snapshot":   {Reader{Etcd: of(6)}, sound(t, purged), joiner.DiskDamaged, "begins with", 0},
		"an upgrade to 3.7":      {Reader{Etcd: of(7)}, sound(t, purged), joiner.DiskData, "", 2},
		"another member's *.wal": {Reader{}, sound(t, with("member/wal/0-old.wal", wal(7, 8, 0))), joiner.DiskData, "", 2},
	} {
		d, err := c.reader.Read(tree(t, c.files), "")
		if err != nil || d.State != c.state || !strings.Contains(d.Detail, c.detail) || (d.Detail == "") != (c.detail == "") || len(d.Members) != c.members || d.MemberID > 1 {
			t.Errorf("%s: %+v, %v", name, d, err)
		}
	}
}

// TestLinkedParts moves each part of a restored data directory in turn to another disk, and leaves a symlink in its
// place. The data can still be read, copied and archived.
func TestLinkedParts(t *testing.T) {
	files := sound(t, with("member/"+restoredFile, "{}"))
	for _, name := range []string{".", "member", "member/wal", "member/snap", db, wal2} {
		for _, explicit := range []bool{false, true} {
			dir, disk := tree(t, files), filepath.Join(t.TempDir(), "disk")
			if err := errors.Join(os.Rename(filepath.Join(dir, name), disk), os.Symlink(disk, filepath.Join(dir, name))); err != nil {
				t.Fatal(err)
			}
			walDir := ""
			if explicit {
				walDir = filepath.Join(dir, defaultWAL)
			}
			if d := read(t, dir, walDir); !d.Restored || d.Last != 12 {
				t.Errorf("%s: %+v", name, d)
			}
			wantCopyAndArchive(t, dir, walDir, files)
		}
	}
}

func wantCopyAndArchive(t *testing.T, dir, walDir string, files map[string]string) {
	t.Helper()
	copies, err := Copy(dir, walDir, noon)
	if err != nil || len(copies) != 1 {
		t.Fatalf("copies %q: %v", copies, err)
	}

	archives, err := Archive(dir, walDir, noon)
	if err != nil || len(archives) != 1 || read(t, dir, walDir).State != joiner.DiskFresh {
		t.Fatalf("archives %q: %v", archives, err)
	}

	for file, want := range files {
		path := strings.TrimPrefix(file, "member")
		copied, _ := os.Lstat(copies[0] + path)
		if got, err := os.ReadFile(archives[0] + path); string(got) != want || copied == nil || copied.Size() != int64(len(want)) {
			t.Errorf("%s is not whole in the archive and the copy: %v", file, err)
		}
	}
}
