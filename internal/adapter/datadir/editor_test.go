package datadir

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/internal/adapter/revbump"
)

// listingEditor writes one key that lists the keys which it has seen.
type listingEditor struct{ seen []string }

func (e *listingEditor) Observe(key, _ []byte, _ bool) {
	if strings.HasPrefix(string(key), "/") {
		e.seen = append(e.seen, string(key))
	}
}

func (e *listingEditor) Edits() []revbump.Edit {
	return []revbump.Edit{{Key: "seen", Value: strings.Join(e.seen, "+")}}
}

// TestEditorSeesTheWAL: the edits of a recovery cover the keys that only the WAL has, in either branch of a transaction.
func TestEditorSeesTheWAL(t *testing.T) {
	put := func(key string) []byte { return forge.Bytes(1, []byte(key)) }
	nested := forge.Bytes(2, forge.Bytes(2, put("/else")))
	txn := slices.Concat(forge.Bytes(2, forge.Bytes(2, put("/then"))), forge.Bytes(3, forge.Bytes(4, nested)))
	log := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 2).Entry(0, 3, forge.Bytes(4, put("/put"))).Commit(3).Entry(0, 4, forge.Bytes(6, txn))
	dir := tree(t, map[string]string{wal0: string(log.Bytes), db: etcdDB(t, 2, "", twoMembers)})
	editor := &listingEditor{}
	r := Reader{Editor: editor}
	if err := errors.Join(BeginRecovery(dir, "", planned), r.MakeAlone(dir, "", planned.Mark(time.Time{}))); err != nil {
		t.Fatal(err)
	}

	if _, segment := only(t, dir, "member/wal/*.wal"); !strings.Contains(segment, "/put+/then+/else") {
		t.Errorf("the segment lacks the edit, and the editor has seen %q", editor.seen)
	}
}
