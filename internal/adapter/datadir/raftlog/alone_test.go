package raftlog

import (
	"bytes"
	"slices"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
)

// written returns the file with the tail applied, as the caller of Alone would write it.
func written(file []byte, t Tail) []byte { return append(bytes.Clone(file[:t.At]), t.Bytes...) }

// TestAlone appends the result of Alone to logs that end in different ways. Afterwards all entries are committed, and
// the other members are removed. A log that ends in a partial record loses only that record.
func TestAlone(t *testing.T) {
	padded := func(w *forge.WAL) []byte { return w.Allocated().Bytes }
	for name, c := range map[string]struct {
		etcd Etcd
		file []byte
		last uint64
	}{
		"preallocated":      {Etcd35, padded(forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(4)), 9},
		"full":              {Etcd35, forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(4).Bytes, 9},
		"of 2.3":            {Etcd23, padded(forge.NewWAL23(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(4)), 9},
		"of an unknown 2.3": {Etcd35, padded(forge.NewWAL23(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(4)), 9},
		"torn":              {Etcd35, tornAfter(forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 8).Commit(4)), 8},
		"nothing unproven":  {Etcd34, padded(forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(9)), 9},
	} {
		before := readAll(t, c.etcd, segments([]uint64{0}, c.file))
		tail, err := before.Alone(c.last, nil, []uint64{7, 8})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		l := readAll(t, c.etcd, segments([]uint64{0}, written(c.file, tail)))
		last, err := l.OpenAt(Mark{})
		if err != nil || last != c.last+2 || l.Commit != last || l.stop != nil {
			t.Errorf("%s: it ends with entry %d, committed %d: %v %v", name, last, l.Commit, err, l.stop)
		}
		if l.padded != before.padded {
			t.Errorf("%s: etcd 2.3 cannot read it", name)
		}
		if l.Term != before.Term || l.vote != before.vote || l.vote != 7 {
			t.Errorf("%s: term %d, vote %d, before %d and %d", name, l.Term, l.vote, before.Term, before.vote)
		}
		committed, pending, _ := l.Changes(c.last)
		if len(committed) != 2 || len(pending) != 0 || committed[0].Kind != RemoveMember || committed[0].Member != 7 || committed[1].Member != 8 {
			t.Errorf("%s: changes %+v, pending %+v", name, committed, pending)
		}
	}
}

// tornAfter adds an entry that a power failure has truncated.
func tornAfter(w *forge.WAL) []byte {
	good := len(w.Bytes)
	w.Entry(0, 99, bytes.Repeat([]byte("x"), 4000))
	return append(w.Bytes[:good+100], make([]byte, 5000)...)
}

// TestAloneNewTerm uses a log that contains an entry of a new term, but has lost the hard state of that term.
func TestAloneNewTerm(t *testing.T) {
	entry := slices.Concat(forge.Number(1, 0), forge.Number(2, 5), forge.Number(3, 3))
	file := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 2).Commit(2).Record(forge.Entry, entry).Bytes
	tail, err := readAll(t, Etcd35, segments([]uint64{0}, file)).Alone(3, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if l := readAll(t, Etcd35, segments([]uint64{0}, written(file, tail))); l.Term != 5 || l.vote != 0 || l.Commit != 3 {
		t.Errorf("term %d, vote %d, committed %d, want 5, 0, 3", l.Term, l.vote, l.Commit)
	}
}

// TestAlonePromotes makes a learner a voter before the others are removed.
func TestAlonePromotes(t *testing.T) {
	file := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(9).Bytes
	tail, err := readAll(t, Etcd35, segments([]uint64{0}, file)).Alone(9, []byte(`{"id":1,"isPromote":true}`), []uint64{7})
	if err != nil {
		t.Fatal(err)
	}
	committed, _, _ := readAll(t, Etcd35, segments([]uint64{0}, written(file, tail))).Changes(9)
	if len(committed) != 2 || committed[0].Kind != AddMember || committed[0].Member != 1 || string(committed[0].JSON) != `{"id":1,"isPromote":true}` || committed[1].Member != 7 {
		t.Errorf("changes %+v", committed)
	}
}

// TestAloneNoEnd: a log whose last segment has no metadata is refused, because etcd could not tell which
// member it belongs to.
func TestAloneNoEnd(t *testing.T) {
	first := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(9).Bytes
	if tail, err := readAll(t, Etcd35, segments([]uint64{0, 10}, first, nil)).Alone(9, nil, nil); err == nil {
		t.Errorf("got %+v", tail)
	}
}
