package datadir

import (
	"bytes"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/joiner"
)

var planned = joiner.RecoveryRecord{Plan: "1234abcd", Cluster: 2, Member: 1, Barred: []joiner.ID{10}}

func carryOut(t *testing.T, dir string) {
	t.Helper()
	if err := errors.Join(BeginRecovery(dir, "", planned), new(Reader).MakeAlone(dir, "", planned.Mark(time.Time{}))); err != nil {
		t.Fatal(err)
	}
	if d := read(t, dir, ""); d.State != joiner.DiskData || len(d.Members) != 1 || d.Recovery.Open() || d.Last < 1e14 {
		t.Fatalf("got %+v, recovery %+v", d, d.Recovery)
	}
}

// only returns the name and the content of the newest file that matches.
func only(t *testing.T, dir, pattern string) (name, content string) {
	t.Helper()
	files, _ := fs.Glob(os.DirFS(dir), pattern)
	if len(files) == 0 {
		t.Fatalf("no %s", pattern)
	}
	name = slices.Max(files)
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return name, string(b)
}

// TestContinuationAfterCrash recreates the files that a crash leaves after each step of a recovery. The old data
// remains valid until the new WAL segment is renamed into place, and another call of MakeAlone completes the
// recovery.
func TestContinuationAfterCrash(t *testing.T) {
	done := tree(t, sound(t))
	carryOut(t, done)
	segment, log := only(t, done, "member/wal/*.wal")
	file, snapshot := only(t, done, "member/snap/*.snap")
	_, database := only(t, done, db)
	sent := "member/snap/" + strings.TrimSuffix(segment[strings.LastIndex(segment, "-")+1:], ".wal") + ".snap.db"
	unnamed := "member/wal/" + nextSegment
	for name, c := range map[string]struct {
		left    map[string]string
		members int
	}{
		"half of the copy":  {map[string]string{"member/snap/" + nextDatabase: database[:5000]}, 2},
		"the snapshot file": {map[string]string{"member/snap/" + nextDatabase: database, unnamed: log, file: snapshot}, 2},
		"the database":      {map[string]string{sent: database, unnamed: log, file: snapshot}, 2},
		"the segment":       {map[string]string{sent: database, segment: log, file: snapshot}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			dir := tree(t, sound(t, func(files map[string]string) { maps.Copy(files, c.left) }))
			if d := read(t, dir, ""); d.State != joiner.DiskData || len(d.Members) != c.members {
				t.Fatalf("got %+v", d)
			}
			carryOut(t, dir)
			if again, _ := only(t, dir, "member/wal/*.wal"); (again == segment) != (c.members == 1) {
				t.Errorf("the last segment is %s, that of the first call %s", again, segment)
			}
		})
	}
}

// TestContinuationKeepsNeededEntries: the new WAL segment contains the entries that etcd still needs, and no others.
func TestContinuationKeepsNeededEntries(t *testing.T) {
	put := func(key string) []byte { return forge.Bytes(4, forge.Bytes(1, []byte(key))) }
	v2 := slices.Concat(forge.Bytes(2, []byte("PUT")), forge.Bytes(3, []byte("/1/key of v2")))
	first := forge.NewWAL(1, 2).Snapshot(0, 0).Entry(0, 1, put("applied")).Entry(0, 2, v2).Commit(2).
		Entry(0, 3, put("committed")).Commit(3).Entry(0, 4, put("replaced")).Entry(0, 5, put("dropped"))
	second := first.Next().Entry(0, 4, put("acknowledged"))
	for applied, want := range map[uint64][]string{
		2: {"key of v2", "committed", "acknowledged"},
		3: {"key of v2", "acknowledged"},
		7: {"key of v2"}, // the database is ahead
	} {
		dir := tree(t, map[string]string{wal0: string(first.Bytes), "member/wal/" + forge.Name(1, 6): string(second.Bytes), db: etcdDB(t, applied, "", twoMembers)})
		carryOut(t, dir)
		_, log := only(t, dir, "member/wal/*.wal")
		got := slices.DeleteFunc([]string{"applied", "key of v2", "committed", "replaced", "dropped", "acknowledged"},
			func(key string) bool { return !bytes.Contains([]byte(log), []byte(key)) })
		if !slices.Equal(got, want) {
			t.Errorf("with the entries up to %d in the database, the segment has %q", applied, got)
		}
	}
}

// TestContinuationOwner: root writes the new files, but they must belong to the user that etcd runs as.
func TestContinuationOwner(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("NOT TESTED: only root can give files away")
	}

	const etcd = 4711
	dir := tree(t, sound(t))
	each := func(do func(path string) error) {
		if err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error { return errors.Join(err, do(path)) }); err != nil {
			t.Fatal(err)
		}
	}

	each(func(path string) error { return os.Chown(path, etcd, etcd) })
	carryOut(t, dir)
	each(func(path string) error {
		info, err := os.Stat(path)
		if err == nil && info.Sys().(*syscall.Stat_t).Uid != etcd {
			t.Errorf("%s is not etcd's", path)
		}
		return err
	})
}

// TestReinstate recovers from the data of a member whose own removal is entry 6 of its log. That is allowed only if
// there is a departure record.
func TestReinstate(t *testing.T) {
	other := map[string]string{"a": twoMembers["a"]}
	for name, c := range map[string]struct {
		commit uint64
		db     string
	}{
		"in the log":              {5, etcdDB(t, 5, "", twoMembers)},
		"committed":               {6, etcdDB(t, 5, "", twoMembers)},
		"applied by the database": {6, etcdDB(t, 6, "", other, "1")},
	} {
		t.Run(name, func(t *testing.T) {
			log := forge.NewWAL(1, 2).Snapshot(0, 0).Change(1, 0, 1, twoMembers["1"]).Change(2, 0, 10, twoMembers["a"]).Entries(3, 5).Change(6, 1, 1, "").Commit(c.commit)
			dir := tree(t, map[string]string{wal0: string(log.Bytes), db: c.db})
			r := Reader{PeerURLs: []string{"http://n1:2380"}}
			makeAlone := func() error {
				return errors.Join(BeginRecovery(dir, "", planned), r.MakeAlone(dir, "", planned.Mark(time.Time{})))
			}

			if err := makeAlone(); !errors.Is(err, errOwnRemoval) {
				t.Fatalf("without the record: %v", err)
			}

			if err := RecordDeparture(dir, joiner.Cluster{ID: 2, Members: []joiner.Member{{ID: 10}}}, 1, noon); err != nil {
				t.Fatal(err)
			}

			if s, err := ReadSurvivor(dir, ""); err != nil || s.Left == nil || !s.Left.Time.Equal(noon) {
				t.Fatalf("the survivor: %+v, %v", s, err)
			}

			if err := makeAlone(); err != nil {
				t.Fatal(err)
			}

			d := read(t, dir, "")
			isAlone := len(d.Members) == 1 && d.Members[0].ID == 1 && !d.Members[0].Learner
			if !isAlone || d.Removed || d.Departure != nil || d.Recovery.Open() {
				t.Errorf("got %+v", d)
			}
		})
	}
}
