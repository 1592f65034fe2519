package datadir

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/datadir/internal/forge"
)

// TestSurvivorAhead: if a survivor's database is ahead of its WAL, the database takes precedence. The conflicting
// entries in the WAL, including their membership changes, come from a former leader.
func TestSurvivorAhead(t *testing.T) {
	wal := string(forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(9).Change(10, 1, 10, "").Entries(11, 12).Bytes)
	for name, c := range map[string]struct {
		db          string
		term, index uint64
		next        int // length of Next, the list after the uncommitted changes
	}{
		"not ahead":              {etcdDB(t, 9, "3.6.0", twoMembers), 1, 12, 1},
		"more entries":           {etcdDB(t, 20, "3.6.0", twoMembers), 1, 20, 0},
		"more, of a later term":  {inTerm(t, 3, etcdDB(t, 20, "3.6.0", twoMembers)), 3, 20, 0},
		"fewer, of a later term": {inTerm(t, 3, etcdDB(t, 11, "3.6.0", twoMembers)), 3, 11, 0},
		"a stale term of 3.4":    {inTerm(t, 3, etcdDB(t, 9, "", twoMembers)), 1, 12, 1},
	} {
		s, err := ReadSurvivor(tree(t, map[string]string{wal0: wal, db: c.db}), "")
		if err != nil || s.LastTerm != c.term || s.LastIndex != c.index || s.Commit > s.LastIndex || len(s.Members) != 2 || len(s.Next) != c.next {
			t.Errorf("%s: %+v, %v", name, s, err)
		}
	}
}

// inTerm returns a copy of a database in which the term of the last entry is set to term.
func inTerm(t *testing.T, term uint64, content string) string {
	t.Helper()
	path := filepath.Join(tree(t, map[string]string{"db": content}), "db")
	file, err := bolt.Open(path, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	err = file.Update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("meta")).Put([]byte("term"), binary.BigEndian.AppendUint64(nil, term))
	})
	closed := file.Close()
	b, failed := os.ReadFile(path)
	if err := errors.Join(err, closed, failed); err != nil {
		t.Fatal(err)
	}
	return string(b)
}
