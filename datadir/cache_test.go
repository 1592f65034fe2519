package datadir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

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
