package datadir

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/datadir/internal/forge"
)

// TestLongWAL reads more than 2 GB of WAL. The values are zeros, so the file takes no room.
func TestLongWAL(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes some seconds")
	}
	const entries = 210
	data := tree(t, map[string]string{wal0: "", db: etcdDB(t, 0, "3.6.0", twoMembers)})
	f, err := os.OpenFile(filepath.Join(data, wal0), os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	w, at := forge.NewWAL(1, 2).Snapshot(0, 0), int64(0)
	for i, value := uint64(1), make([]byte, 10<<20); i <= entries; i++ {
		b := w.Entry(0, i, value).Commit(i).Bytes
		end := max(bytes.LastIndex(b, value[:512]), 0)
		_, err1 := f.WriteAt(b[:512], at)
		_, err2 := f.WriteAt(b[end:], at+int64(end))
		if err1 != nil || err2 != nil {
			t.Fatal(err1, err2)
		}
		at, w.Bytes = at+int64(len(b)), b[:0]
	}
	if s, err := ReadSurvivor(data, ""); err != nil || s.LastIndex != entries {
		t.Errorf("the last entry is %d, %v", s.LastIndex, err)
	}
}

// TestLeftovers: in a crash loop, etcd leaves a file at each start, and snapshots that its WAL
// does not record.
func TestLeftovers(t *testing.T) {
	data := tree(t, sound(t, func(f map[string]string) {
		delete(f, wal0)
		f["member/snap/db.tmp.0"] = ""
		for i := range uint64(100) {
			f[fmt.Sprintf("member/snap/%016x-%016x.snap", 2, 100+i)] = forge.SnapFile(100+i, 2, "{}")
		}
	}))
	if _, err := Copy(data, "", time.Now()); err != nil {
		t.Error(err)
	}
	for i := 1; i < 70_000 && !testing.Short(); i++ {
		name := func(i int) string { return filepath.Join(data, "member/snap", fmt.Sprint("db.tmp.", i)) }
		if os.Link(name(i-1), name(i)) != nil && os.WriteFile(name(i), nil, 0o600) != nil { // a file has a limited number of links
			t.Fatalf("cannot create %s", name(i))
		}
	}
	if s, err := ReadSurvivor(data, ""); err != nil || s.LastIndex != 12 {
		t.Errorf("the last entry is %d, %v", s.LastIndex, err)
	}
}

// TestOwnBound: what is too large for the reader is no damage, and the text says so.
func TestOwnBound(t *testing.T) {
	w := forge.NewWAL(1, 2).Snapshot(0, 0).Change(1, 0, 3, strings.Repeat(" ", 1<<20)).Commit(1)
	data := tree(t, map[string]string{wal0: string(w.Bytes), db: etcdDB(t, 0, "", twoMembers)})
	if d := read(t, data, ""); d.State != "data" || len(d.Members) != 2 {
		t.Errorf("the start finds %s, and %d members: %s", d.State, len(d.Members), d.Detail)
	}
	if _, err := ReadSurvivor(data, ""); !isUnchecked(err) || !strings.Contains(err.Error(), "elastic-etcd") {
		t.Errorf("a recovery finds %v", err)
	}
}
