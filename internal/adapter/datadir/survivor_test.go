package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/internal/rules/recovery"
)

func survivor(t *testing.T, files map[string]string) recovery.Survivor {
	t.Helper()
	s, err := ReadSurvivor(tree(t, files), "")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestSurvivor(t *testing.T) {
	s := survivor(t, sound(t))
	if s.Format != recovery.Format || s.Member != 1 || s.Cluster != 2 || s.Name != "n1" || s.Written.IsZero() {
		t.Errorf("got %+v", s)
	}
	if s.LastTerm != 1 || s.LastIndex != 12 || s.Commit != 11 {
		t.Errorf("it ends with term %d, entry %d, committed %d, want 1, 12, 11", s.LastTerm, s.LastIndex, s.Commit)
	}
	if len(s.Members) != 2 || s.Members[0].Learner || !s.Members[1].Learner || s.Next != nil {
		t.Errorf("members %+v, next %+v", s.Members, s.Next)
	}
}

// TestSurvivorOfRealData: ReadSurvivor reads the data of every etcd version, including the last term.
func TestSurvivorOfRealData(t *testing.T) {
	for version, files := range forge.Real(t, "testdata") {
		s := survivor(t, files)
		if s.Name != "n3" || len(s.Members) != 3 || s.Next != nil || s.LastTerm < 2 || s.LastIndex < 45 || s.Commit > s.LastIndex || s.Commit < 40 {
			t.Errorf("%s: %+v", version, s)
		}
	}
}

// TestSurvivorChanges: every new WAL record changes the survivor's checksum. A membership change that is not known to
// be committed appears only in Next, not in Members.
func TestSurvivorChanges(t *testing.T) {
	log := func(more func(*forge.WAL)) map[string]string {
		w := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(9)
		more(w)
		return map[string]string{wal0: string(w.Bytes), db: etcdDB(t, 9, "", twoMembers)}
	}

	before := survivor(t, log(func(*forge.WAL) {}))
	if again := survivor(t, log(func(w *forge.WAL) { w.Allocated() })); !again.SameData(before) {
		t.Errorf("the data differs without a new record: %+v, was %+v", again, before)
	}

	if state := survivor(t, log(func(w *forge.WAL) { w.Commit(9) })); state.SameData(before) || state.LastIndex != 9 {
		t.Errorf("the data is the same after another hard state: %+v, was %+v", state, before)
	}

	removed := survivor(t, log(func(w *forge.WAL) { w.Change(10, 1, 10, "") }))
	if len(removed.Members) != 2 || len(removed.Next) != 1 || removed.LastIndex != 10 || removed.Commit != 9 {
		t.Errorf("a removal that is not committed: %+v", removed)
	}

	if done := survivor(t, log(func(w *forge.WAL) { w.Change(10, 1, 10, "").Commit(10) })); len(done.Members) != 1 || done.Next != nil {
		t.Errorf("a removal that is committed: %+v", done)
	}
}

func TestNoSurvivor(t *testing.T) {
	running := tree(t, sound(t))
	f, err := os.Open(filepath.Join(running, db))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		t.Fatal(err)
	}

	if _, err := ReadSurvivor(running, ""); !errors.Is(err, ErrRunning) {
		t.Errorf("beside a running etcd: %v", err)
	}

	if _, err := ReadSurvivor(filepath.Join(t.TempDir(), "none"), ""); !errors.Is(err, ErrNoData) {
		t.Errorf("without a data directory: %v", err)
	}

	archived := tree(t, sound(t))
	if err := os.Rename(filepath.Join(archived, "member"), filepath.Join(archived, "member.removed-20260101T000000Z")); err != nil {
		t.Fatal(err)
	}

	if _, err := ReadSurvivor(archived, ""); !errors.Is(err, ErrNoData) || !strings.Contains(err.Error(), "archived as "+archived+"/member.removed-20260101T000000Z") {
		t.Errorf("after an archive: %v", err)
	}

	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"a flipped bit":  {sound(t, flipIn(wal2, "entry 11")), "its checksum is wrong"},
		"no database":    {sound(t, without(db)), "is missing"},
		"no WAL":         {sound(t, without(wal0, wal1, wal2)), "the WAL is missing"},
		"not a database": {sound(t, with(db, "text")), db},
	} {
		if _, err := ReadSurvivor(tree(t, c.files), ""); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
}
