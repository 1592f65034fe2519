package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
)

// segments returns the files as WAL segments. firsts holds the index of the first entry of each.
func segments(firsts []uint64, files ...[]byte) []Segment {
	var list []Segment
	for i, b := range files {
		list = append(list, Segment{Name: forge.Name(uint64(i), firsts[i]), Number: uint64(i), First: firsts[i], Open: func() (io.ReadCloser, int64, error) {
			return io.NopCloser(bytes.NewReader(b)), int64(len(b)), nil
		}})
	}
	return list
}

func readAll(t *testing.T, etcd Etcd, list []Segment) *Log {
	t.Helper()
	l, err := Read(list, etcd, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// three returns a log of three segments, with snapshots of entries 4 and 8.
func three() [][]byte {
	a := forge.NewWAL(1, 2).Snapshot(0, 0).Entries(1, 5).Commit(5).Snapshot(4, 1)
	b := a.Next().Commit(5).Entries(6, 9).Commit(9).Snapshot(8, 1)
	c := b.Next().Commit(9).Entries(10, 12).Commit(11).Allocated()
	return [][]byte{a.Bytes, b.Bytes, c.Bytes}
}

var firsts = []uint64{0, 6, 10}

func TestRead(t *testing.T) {
	l := readAll(t, Etcd35, segments(firsts, three()...))
	if l.Node != 1 || l.Cluster != 2 || l.Commit != 11 || !l.Whole() || l.First() != 0 {
		t.Errorf("got %+v", l)
	}
	if want := []Mark{{0, 0}, {4, 1}, {8, 1}}; !slices.Equal(l.Valid(), want) {
		t.Errorf("valid snapshots %v, want %v", l.Valid(), want)
	}
	for _, m := range []Mark{{}, {4, 1}, {8, 1}} {
		if last, err := l.OpenAt(m); err != nil || last != 12 {
			t.Errorf("open at %v: %d, %v", m, last, err)
		}
	}
}

// TestOpenAt damages the log in ways that crash etcd and in ways that do not.
func TestOpenAt(t *testing.T) {
	for name, c := range map[string]struct {
		change func(f [][]byte) [][]byte
		at     Mark
		want   string // "" if etcd starts
	}{
		"a record in the middle":     {func(f [][]byte) [][]byte { flip(f[1], "entry 7"); return f }, Mark{8, 1}, "its checksum is wrong"},
		"a record that is passed":    {func(f [][]byte) [][]byte { flip(f[0], "entry 3"); return f }, Mark{8, 1}, "its checksum is wrong"},
		"a segment in the middle":    {func(f [][]byte) [][]byte { f[1] = f[1][:200]; return f }, Mark{4, 1}, "it is truncated"},
		"the last segment":           {func(f [][]byte) [][]byte { f[2] = f[2][:150]; return f }, Mark{8, 1}, ""},
		"the last segment, a length": {func(f [][]byte) [][]byte { f[2] = f[2][:101]; return f }, Mark{8, 1}, ""},
		"an empty last segment":      {func(f [][]byte) [][]byte { f[2] = nil; return f }, Mark{8, 1}, ""},
		"the head of a segment":      {func(f [][]byte) [][]byte { f[1][12] ^= 1; return f }, Mark{8, 1}, "it does not continue the record before it"},
		"garbage as a length":        {func(f [][]byte) [][]byte { copy(f[1][8*20:], "\xff\xff\xff\xff\xff\xff\xff"); return f }, Mark{8, 1}, "it is"},
		"zeros in the middle":        {func(f [][]byte) [][]byte { clear(f[1][len(f[1])-64:]); return f }, Mark{8, 1}, "it"},
	} {
		l := readAll(t, Etcd35, segments(firsts, c.change(three())...))
		_, err := l.OpenAt(c.at)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func flip(b []byte, where string) { b[bytes.Index(b, []byte(where))] ^= 0x10 }

func TestOpenAtErrors(t *testing.T) {
	f := three()
	old := forge.NewWAL23(1, 2).Snapshot(0, 0).Entries(1, 9).Commit(9)
	first := forge.NewWAL(1, 2)
	hole := segments(firsts, f...)
	hole[0].Number, hole[2].Number = 1, 3
	for name, c := range map[string]struct {
		etcd Etcd
		list []Segment
		at   Mark
		want string
	}{
		"no first segment":      {Etcd35, segments([]uint64{6, 10}, f[1], f[2]), Mark{4, 1}, "the WAL begins with entry 6"},
		"a hole":                {Etcd35, []Segment{hole[0], hole[2]}, Mark{4, 1}, "a segment is missing before"},
		"entries that skip":     {Etcd35, segments(firsts, forge.NewWAL(1, 2).Entries(1, 3).Entries(5, 6).Commit(6).Bytes), Mark{}, "entry 5 follows entry 3"},
		"less than committed":   {Etcd35, segments(firsts, forge.NewWAL(1, 2).Entries(1, 3).Commit(4).Bytes), Mark{}, "entry 4 is committed, but the WAL ends with entry 3"},
		"more than committed":   {Etcd35, segments(firsts, forge.NewWAL(1, 2).Entries(1, 9).Commit(4).Bytes), Mark{5, 1}, "entry 4 is committed"},
		"another member":        {Etcd35, segments([]uint64{0, 1}, first.Bytes, first.NextOf(7, 2).Bytes), Mark{}, "belongs to another member"},
		"no IDs":                {Etcd35, segments(firsts, forge.NewWAL(0, 0).Bytes), Mark{}, "has no member or cluster ID"},
		"an unknown record":     {Etcd35, segments(firsts, forge.NewWAL(1, 2).Record(9, nil).Bytes), Mark{}, "its type is unknown"},
		"2.3, no such snapshot": {Etcd23, segments(firsts, old.Bytes), Mark{6, 1}, "the WAL has no record of the snapshot of entry 6"},
		"3.4, a huge record":    {Etcd34, segments(firsts, append(forge.NewWAL(1, 2).Bytes, "\x00\x00\xa0\x00\x00\x00\x00\x00"...)), Mark{}, "its length is invalid"},
		"2.3, negative length":  {Etcd23, segments(firsts, append(forge.NewWAL23(1, 2).Bytes, "\x01\x00\x00\x00\x00\x00\x00\x80"...)), Mark{}, "its length is invalid"},
	} {
		if _, err := readAll(t, c.etcd, c.list).OpenAt(c.at); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// TestTorn: a sector of zeros in the last record is a write that a power failure
// interrupted. Anywhere else, and in etcd 2.3, it is damage.
func TestTorn(t *testing.T) {
	big := bytes.Repeat([]byte("x"), 4000)
	for name, c := range map[string]struct {
		etcd  Etcd
		clear int // from this byte of the record
		n     int
		more  bool // a segment follows
		want  string
	}{
		"a sector":             {Etcd35, 1024, 512, false, ""},
		"less than a sector":   {Etcd35, 1024, 500, false, "its checksum is wrong"},
		"across two sectors":   {Etcd35, 1000, 512, false, "its checksum is wrong"},
		"in a segment between": {Etcd35, 1024, 512, true, "its checksum is wrong"},
		"etcd 2.3":             {Etcd23, 1024, 512, false, "its checksum is wrong"},
	} {
		w := forge.NewWAL(1, 2)
		if c.etcd == Etcd23 {
			w = forge.NewWAL23(1, 2)
		}
		w.Snapshot(0, 0).Entry(0, 1, big)
		list := [][]byte{w.Bytes}
		if c.more {
			list = append(list, w.Next().Bytes)
		}
		clear(w.Bytes[c.clear:][:c.n])
		_, err := readAll(t, c.etcd, segments([]uint64{0, 2}, list...)).OpenAt(Mark{})
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// TestUnread: a log that is too large to read is assumed to be intact.
func TestUnread(t *testing.T) {
	f := three()
	l, err := Read(segments(firsts, f...), Etcd35, int64(len(f[0])))
	if err != nil || !l.Unread() || l.Whole() {
		t.Errorf("got %+v, %v", l, err)
	}

	if _, err := l.OpenAt(Mark{4, 1}); err != nil {
		t.Errorf("open: %v", err)
	}

	if _, _, ok := l.Changes(0); ok {
		t.Error("its changes are not all known")
	}

	huge := make([]byte, maxRecord+1<<20)
	copy(huge, binary.LittleEndian.AppendUint64(forge.NewWAL(1, 2).Bytes, maxRecord+8))
	if l := readAll(t, Etcd35, segments(firsts, huge)); !l.Unread() {
		t.Error("a record above the bound was read")
	}
}

// TestLargestRequest: etcd 3.4 accepts a request that is too large for it to read back from its WAL. That is not
// damage, because etcd 3.5 starts on that data.
func TestLargestRequest(t *testing.T) {
	w := forge.NewWAL(1, 2).Snapshot(0, 0).Entry(0, 1, bytes.Repeat([]byte("x"), 10<<20)).Commit(1)
	if last, err := readAll(t, Etcd34, segments(firsts, w.Bytes)).OpenAt(Mark{}); err != nil || last != 1 {
		t.Errorf("got %d, %v", last, err)
	}
}

// TestManySnapshots: with a small --snapshot-count, a log records any number of snapshots.
func TestManySnapshots(t *testing.T) {
	const n = maxSnapshotRecords + 10
	w := forge.NewWAL(1, 2)
	for i := uint64(1); i <= n; i++ {
		w.Entry(0, i, nil).Snapshot(i, 1)
	}
	l := readAll(t, Etcd35, segments(firsts, w.Commit(n).Bytes))
	if valid := l.Valid(); !l.Whole() || valid[len(valid)-1] != (Mark{n, 1}) {
		t.Errorf("whole: %v, the last snapshot is %v", l.Whole(), valid[len(valid)-1])
	}
}

func TestReadErrors(t *testing.T) {
	broken := errors.New("broken")
	_, err := Read([]Segment{{Open: func() (io.ReadCloser, int64, error) { return nil, 0, broken }}}, Etcd35, 1<<20)
	if !errors.Is(err, broken) {
		t.Errorf("got %v", err)
	}
}

func TestChanges(t *testing.T) {
	w := forge.NewWAL(1, 2).
		Change(1, 0, 11, `{"id":11}`).Change(2, 0, 12, `{"id":12}`).Change(3, 1, 12, "").Entries(4, 5).
		Change(4, 3, 13, "lost").
		Entry(0, 5, slices.Concat(forge.Number(1, 5), forge.Bytes(2, []byte("PUT")), forge.Bytes(3, []byte("/0/members/b/attributes")), forge.Bytes(4, []byte(`{"name":"n"}`)))).
		Entry(0, 6, slices.Concat(forge.Number(1, 5), forge.Bytes(1301, slices.Concat(forge.Number(1, 11), forge.Bytes(2, slices.Concat(forge.Bytes(1, []byte("m")), forge.Bytes(2, []byte("u1")), forge.Bytes(2, []byte("u2"))))))))
	w.Entries(4, 4) // a new leader replaces uncommitted entries
	w.Entry(0, 5, forge.Bytes(2, slices.Concat(forge.Number(1, 5), forge.Bytes(2, []byte("PUT")), forge.Bytes(3, []byte("/0/members/b/attributes")), forge.Bytes(4, []byte("{}")))))
	w.Entry(0, 6, slices.Concat(forge.Number(1, 5), forge.Bytes(1301, slices.Concat(forge.Number(1, 11), forge.Bytes(2, slices.Concat(forge.Bytes(1, []byte("m")), forge.Bytes(2, []byte("u1")), forge.Bytes(2, []byte("u2"))))))))
	w.Entry(0, 7, slices.Concat(forge.Bytes(2, []byte("PUT")), forge.Bytes(3, []byte("/1/members/b/attributes"))))
	w.Change(8, 2, 11, "u").Change(9, 7, 11, "").Commit(6)
	committed, pending, ok := readAll(t, Etcd35, segments(firsts, w.Bytes)).Changes(1)
	want := []Change{{2, AddMember, 12, []byte(`{"id":12}`), "", nil}, {3, RemoveMember, 12, nil, "", nil},
		{5, SetAttributes, 11, []byte("{}"), "", nil}, {6, SetAttributes, 11, nil, "m", []string{"u1", "u2"}}}
	if !ok || !slices.EqualFunc(committed, want, same) {
		t.Errorf("committed: %+v, want %+v", committed, want)
	}

	if want := []Change{{8, UpdateMember, 11, []byte("u"), "", nil}}; !slices.EqualFunc(pending, want, same) {
		t.Errorf("pending: %+v, want %+v", pending, want)
	}
}

func same(a, b Change) bool {
	return a.Index == b.Index && a.Kind == b.Kind && a.Member == b.Member && bytes.Equal(a.JSON, b.JSON) && a.Name == b.Name && slices.Equal(a.ClientURLs, b.ClientURLs)
}

// TestTooManyChanges: if a log has more than maxChanges membership changes, only the oldest are dropped.
func TestTooManyChanges(t *testing.T) {
	const n = maxChanges + 1
	w := forge.NewWAL(1, 2)
	for i := uint64(1); i <= n; i++ {
		w.Change(i, 0, i, "{}")
	}
	l := readAll(t, Etcd35, segments(firsts, w.Commit(n).Bytes))
	if _, _, ok := l.Changes(0); ok {
		t.Error("all kept")
	}
	if committed, _, ok := l.Changes(n - 50_000); !ok || len(committed) != 50_000 {
		t.Errorf("the last ones: %d, %v", len(committed), ok)
	}
}

// TestCrashLoop: a member publishes its attributes at each start. However often that happens, those entries must not
// displace other membership changes.
func TestCrashLoop(t *testing.T) {
	const n = 2 * maxChanges
	w := forge.NewWAL(1, 2).Change(1, 0, 11, "{}")
	for i := uint64(2); i <= n; i++ {
		w.Entry(0, i, slices.Concat(forge.Bytes(2, []byte("PUT")), forge.Bytes(3, []byte("/0/members/b/attributes")), forge.Bytes(4, []byte("{}")))).Commit(i)
	}
	committed, _, ok := readAll(t, Etcd35, segments(firsts, w.Bytes)).Changes(0)
	if !ok || len(committed) > maxChanges || committed[0].Kind != AddMember || committed[len(committed)-1].Index != n {
		t.Errorf("%d changes, %v", len(committed), ok)
	}
}

func TestParseName(t *testing.T) {
	for name, want := range map[string][2]uint64{forge.Name(1, 0x2711): {1, 0x2711}, "x": {}, ".wal": {}, "0.tmp": {}, "0-0.wal": {}} {
		number, first, ok := ParseName(name)
		if ok != strings.Contains(name, "-") || number != want[0] || first != want[1] {
			t.Errorf("%s: %d %d %v", name, number, first, ok)
		}
	}
}

func readSnapshot(file string) (Snapshot, error) {
	return ReadSnapshot(strings.NewReader(file), int64(len(file)))
}

func TestSnapshot(t *testing.T) {
	store := forge.Store("3.6.0", map[string][2]string{"b": {`{"peerURLs":["http://x"]}`, `{"name":"n"}`}}, "c")
	whole := forge.SnapFile(168, 3, store)
	s, err := readSnapshot(whole)
	if err != nil || s.Mark != (Mark{168, 3}) || s.Store.Version != "3.6.0" || !slices.Equal(s.Store.Removed, []uint64{0xc}) ||
		!slices.Equal(s.Store.Members, []StoredMember{{0xb, `{"peerURLs":["http://x"]}`, `{"name":"n"}`}}) {
		t.Errorf("got %+v, %v", s, err)
	}

	for name, c := range map[string][2]string{
		"empty":          {"", "it is empty"},
		"text":           {"garbage", "it is not a valid protobuf message"},
		"cut off":        {whole[:len(whole)-1], "it is not a valid protobuf message"},
		"flipped bit":    {whole[:50] + "~" + whole[51:], "its checksum is wrong"},
		"no data":        {"\x08\x01\x12\x00", "it is empty"},
		"more behind":    {whole + "\x18\x01", ErrTooMuch.Error()},
		"garbage behind": {whole + "\x00\x00", errMessage.Error()},
	} {
		if _, err := readSnapshot(c[0]); err == nil || err.Error() != c[1] {
			t.Errorf("%s: %v, want %s", name, err, c[1])
		}
	}
}

// TestStore: only the cluster information of a store is read, however large the rest
// is. An invalid store does not invalidate the snapshot, whose checksum is correct.
func TestStore(t *testing.T) {
	store, most := forge.Store("2.3.0", nil), maxStore
	if testing.Short() {
		most = 1 << 20 // less than the bound
	}

	large := strings.Replace(store, `"1":{`, `"1":{"Value":"`+strings.Repeat("x", most+4<<20)+`",`, 1)
	if s, err := readSnapshot(forge.SnapFile(1, 1, large)); err != nil || s.Store.Version != "2.3.0" {
		t.Errorf("a large one: %+v, %v", s, err)
	}

	for _, text := range []string{"", "null x", "[]", `{"Root":{"Children":{"0":{"Children":{"members":[]}}}}}`, `{"Root":{"Children":{"0":`, strings.Repeat(`{"Root":`, 20000),
		`{"Root":{"Children":{"0":{"Value":"` + strings.Repeat("x", most) + `"}}}}`} {
		if s, err := readSnapshot(forge.SnapFile(7, 3, text)); err != nil || s.Mark != (Mark{7, 3}) || s.Store.Version != "" || s.Store.Members != nil {
			t.Errorf("a store of %.20q: %+v, %v", text, s, err)
		}
	}
}

// TestManyRemoved: a store lists each member that was ever removed.
func TestManyRemoved(t *testing.T) {
	removed := make([]string, 20_000)
	for i := range removed {
		removed[i] = strconv.Itoa(i + 1)
	}
	s, err := readSnapshot(forge.SnapFile(1, 1, forge.Store("3.5.0", map[string][2]string{"b": {"{}", "{}"}}, removed...)))
	if err != nil || len(s.Store.Members) != 1 || len(s.Store.Removed) != len(removed) {
		t.Errorf("%d members, %d removed, %v", len(s.Store.Members), len(s.Store.Removed), err)
	}
}

func FuzzLog(f *testing.F) {
	for i, b := range three() {
		f.Add(b, three()[2], byte(i))
		f.Add(b[:len(b)-9], []byte{}, byte(i))
	}

	for _, files := range forge.Real(f, "../testdata") {
		f.Add([]byte(files["member/wal/"+forge.Name(0, 0)]), []byte{}, byte(0))
	}

	f.Fuzz(func(t *testing.T, a, b []byte, etcd byte) {
		l, err := Read(segments([]uint64{0, 1}, a, b), Etcd(etcd%3), 1<<20)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range append(l.Valid(), Mark{}, Mark{^uint64(0), 1}) {
			_, _ = l.OpenAt(m)
		}
		if committed, pending, _ := l.Changes(0); len(committed)+len(pending) > len(a)+len(b) {
			t.Errorf("%d changes", len(committed))
		}
	})
}

// FuzzRecord wraps arbitrary data in records with valid checksums, which random input hardly ever has.
func FuzzRecord(f *testing.F) {
	f.Add(byte(2), []byte("\x08\x01\x10\x01\x18\x01\x22\x00"), byte(3), []byte{})
	f.Fuzz(func(t *testing.T, kind1 byte, data1 []byte, kind2 byte, data2 []byte) {
		w := forge.NewWAL(1, 2).Record(uint64(kind1), data1).Record(uint64(kind2), data2)
		l := readAll(t, Etcd35, segments(firsts, w.Bytes))
		for _, m := range append(l.Valid(), Mark{}) {
			_, _ = l.OpenAt(m)
		}
		l.Changes(0)
	})
}

func FuzzSnapshot(f *testing.F) {
	store := forge.Store("3.6.0", map[string][2]string{"b": {`{"peerURLs":["http://x"]}`, `{"name":"n"}`}}, "c")
	f.Add(forge.SnapFile(1, 1, store), store)
	for _, files := range forge.Real(f, "../testdata") {
		f.Add(files["member/snap/0000000000000002-000000000000002a.snap"], "{}")
	}
	f.Fuzz(func(t *testing.T, file, store string) {
		_, _ = readSnapshot(file)
		if s, err := readSnapshot(forge.SnapFile(7, 3, store)); err != nil || s.Mark != (Mark{7, 3}) {
			t.Fatalf("%+v, %v", s, err)
		}
	})
}

// BenchmarkRead reads a segment of small entries.
func BenchmarkRead(b *testing.B) {
	w := forge.NewWAL(1, 2).Snapshot(0, 0)
	data := bytes.Repeat([]byte("x"), 200)
	for i := uint64(1); len(w.Bytes) < 32<<20; i++ {
		w.Entry(0, i, data)
	}
	list := segments(firsts, w.Commit(1).Bytes)
	b.SetBytes(int64(len(w.Bytes)))
	for b.Loop() {
		if l, err := Read(list, Etcd35, 1<<30); err != nil || !l.Whole() {
			b.Fatal(err)
		}
	}
}
