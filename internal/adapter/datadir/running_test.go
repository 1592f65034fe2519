package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestReadsAgain: when the data has changed, a Reader skips the old WAL segments only if their size and modification
// time are unchanged. The test damages a segment while preserving both, so that the result shows whether the segment
// was read again.
func TestReadsAgain(t *testing.T) {
	for keepsTime, want := range map[bool]joiner.DiskState{true: joiner.DiskData, false: joiner.DiskDamaged} {
		files := sound(t)
		delete(files, wal2)
		files[db] = etcdDB(t, 8, "", twoMembers)
		data := tree(t, files)
		var r Reader
		if d, err := r.Read(data, ""); err != nil || d.Last != 9 {
			t.Fatalf("got %+v, %v", d, err)
		}
		before, err := os.Stat(filepath.Join(data, wal0))
		if err != nil {
			t.Fatal(err)
		}
		plant(t, data, map[string]string{wal0: strings.Replace(files[wal0], "entry 3", "entry X", 1), wal2: sound(t)[wal2]})
		at := before.ModTime()
		if !keepsTime {
			at = at.Add(1e9)
		}
		if err := os.Chtimes(filepath.Join(data, wal0), at, at); err != nil {
			t.Fatal(err)
		}
		if d, err := r.Read(data, ""); err != nil || d.State != want || keepsTime && d.Last != 12 {
			t.Errorf("same time %v: %s up to entry %d, %v", keepsTime, d.State, d.Last, err)
		}
	}
}

func TestIncoming(t *testing.T) {
	dir := t.TempDir()
	snap := filepath.Join(dir, "member/snap")
	if err := os.MkdirAll(snap, 0o700); err != nil {
		t.Fatal(err)
	}

	for _, step := range []struct {
		file       string
		size, want int64
		age        time.Duration
	}{
		{"db", 900, 0, 0},
		{"tmp111", 30, 30, 0},
		{"tmp999", 700, 30, time.Hour}, // left over from an interrupted transfer
	} {
		path, at := filepath.Join(snap, step.file), time.Now().Add(-step.age)
		if err := os.WriteFile(path, make([]byte, step.size), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, at, at); err != nil {
			t.Fatal(err)
		}
		p, err := openMemberDirs(dir, "")
		if err != nil {
			t.Fatal(err)
		}
		if got := p.incomingSnapshotBytes(); got != step.want {
			t.Errorf("with %s: %d bytes, want %d", step.file, got, step.want)
		}
		p.close()
	}
}
