package changes

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"

	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func sectionOf(b []byte) *io.SectionReader {
	return io.NewSectionReader(bytes.NewReader(b), 0, int64(len(b)))
}

func readAfter(db *mvccdb.DB, after int64) Reading {
	return must(ViewOf(sectionOf(db.Snapshot())).Read(after, db.Revision()))
}

func only(segment []byte) Segments {
	return Segments{Count: 1, Load: func(int) ([]byte, error) { return segment, nil }}
}

// rebuilt opens the result with etcd's own storage.
func rebuilt(t *testing.T, r Rebuild, segment []byte) (*mvccdb.DB, error) {
	f := must(os.Create(filepath.Join(t.TempDir(), "db")))
	defer f.Close()
	r.Segments = only(segment)
	if _, err := r.Write(f); err != nil {
		return nil, err
	}
	return mvccdb.FromSnapshot(t, must(os.ReadFile(f.Name()))), nil
}

func TestRebuildHasEtcdsHash(t *testing.T) {
	for seed := range uint64(5) {
		random, db := rand.New(rand.NewPCG(seed, 0)), mvccdb.New(t)
		for range 20 {
			db.WriteAtRandom(random)
		}
		db.Compact(5 + int64(seed))

		saved := db.Revision()
		r := Rebuild{After: saved}
		db.WriteAtRandom(random) // a snapshot may have more than its manifest says
		r.Snapshot = sectionOf(db.Snapshot())

		var segment []byte
		hashes, keys, compactions := map[int64]mvcc.KeyValueHash{}, map[int64]string{}, map[int64]int64{}
		for range 8 {
			for range 1 + random.IntN(4) {
				db.WriteAtRandom(random)
				hash := db.Hash()
				hashes[hash.Revision], keys[hash.Revision], compactions[hash.Revision] = hash, db.Keys(), hash.CompactRevision
			}

			found := readAfter(db, saved)
			segment, saved = must(Append(segment, found.Piece, nil)), found.Revision
			if compacted := saved - 1 - int64(random.IntN(3)); compacted > db.Hash().CompactRevision {
				db.Compact(compacted)
			}
		}

		for _, r.Revision = range slices.Sorted(maps.Keys(hashes)) {
			r.Compacted = compactions[r.Revision]
			got := must(rebuilt(t, r, segment))
			if got.Hash() != hashes[r.Revision] {
				t.Errorf("seed %d: got the hash %+v, want %+v", seed, got.Hash(), hashes[r.Revision])
			}
			for revision, want := range keys {
				if isKept := revision >= r.Compacted && revision <= r.Revision; isKept && got.KeysAt(revision) != want {
					t.Errorf("seed %d, revision %d of %d: got the keys %s, want %s", seed, revision, r.Revision, got.KeysAt(revision), want)
				}
			}
		}
	}
}

func TestExcerptHasTheKeysOfTheWhole(t *testing.T) {
	random, db := rand.New(rand.NewPCG(1, 0)), mvccdb.New(t)
	for range 20 {
		db.WriteAtRandom(random)
	}
	r := Rebuild{After: db.Revision(), Snapshot: sectionOf(db.Snapshot())}
	for range 30 {
		db.WriteAtRandom(random)
	}
	r.Segments, r.Revision = only(must(Append(nil, readAfter(db, r.After).Piece, nil))), db.Revision()
	isWanted := func(key []byte) bool { return key[len(key)-1]%2 == 0 }

	type content struct {
		Revision int64
		Values   map[string]string
		Existed  map[string]bool
	}
	read := func(r Rebuild, match func([]byte) bool) content {
		f := must(os.Create(filepath.Join(t.TempDir(), "db")))
		defer f.Close()
		size := must(r.Write(f))
		c := content{must(keyspace.Last(f, size)), map[string]string{}, map[string]bool{}}
		current := must(keyspace.Read(f, size, func(key []byte) bool {
			if match(key) {
				c.Existed[string(key)] = true
			}
			return match(key)
		}))
		for key, kv := range current {
			c.Values[key] = kv.String()
		}
		return c
	}

	for r.Compacted = 1; r.Compacted <= r.Revision; r.Compacted++ {
		excerpt := r
		excerpt.Only = isWanted
		want, got := read(r, isWanted), read(excerpt, func([]byte) bool { return true })
		if diff := cmp.Diff(want, got); diff != "" || len(want.Values) == 0 {
			t.Errorf("compacted at %d, with %d keys (-want +got):\n%s", r.Compacted, len(want.Values), diff)
		}
	}
}

func TestRebuildLeavesOutWhatWasCompacted(t *testing.T) {
	db := mvccdb.New(t)
	r := Rebuild{After: db.Put("/a", "first"), Snapshot: sectionOf(db.Snapshot())}
	for range 8 {
		r.Revision = db.Put("/a", strings.Repeat("x", 100_000))
	}

	r.Compacted = r.Revision
	if size := len(must(rebuilt(t, r, must(Append(nil, readAfter(db, r.After).Piece, nil)))).Snapshot()); size > 200_000 {
		t.Errorf("one value of 100 kB takes %d bytes", size)
	}
}

func TestRebuildHasTheLatestLeases(t *testing.T) {
	db := mvccdb.New(t)
	db.PutWithLease("/in-the-snapshot", 1, 100)
	db.Grant(1, 100, 5)
	db.Grant(5, 500, 0)
	r := Rebuild{After: db.Revision(), Snapshot: sectionOf(db.Snapshot())}
	db.PutWithLease("/in-the-changes", 2, 200)
	db.PutWithLease("/ended-before-the-tick", 3, 300)
	db.PutWithLease("/no-longer-used", 4, 400)
	r.Revision = db.Put("/no-longer-used", "")
	db.ForgetLease(3)
	db.ForgetLease(5)

	wantTTLs := func(want map[int64]int64) {
		t.Helper()
		if got := must(rebuilt(t, r, must(Append(nil, readAfter(db, r.After).Piece, nil)))).TTLs(); !maps.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	wantTTLs(map[int64]int64{1: 100, 2: 200, 3: keyspace.RevivedLeaseTTL, 4: 400})

	for id := range int64(maxListedRows) {
		db.Grant(10+id, 10, 0)
	}
	wantTTLs(map[int64]int64{1: 100, 2: 200, 3: keyspace.RevivedLeaseTTL, 5: 500})
}

func TestRebuildKeepsThePageSize(t *testing.T) {
	const pageSize = 64 << 10
	path := filepath.Join(t.TempDir(), "db")
	must(0, must(bbolt.Open(path, 0o600, &bbolt.Options{PageSize: pageSize})).Close())
	db := mvccdb.FromSnapshot(t, must(os.ReadFile(path)))
	r := Rebuild{After: db.Put("/a", ""), Snapshot: sectionOf(db.Snapshot())}
	db.PutMany("/b/", 5000)
	r.Revision = db.Revision()

	got := must(rebuilt(t, r, must(Append(nil, readAfter(db, r.After).Piece, nil))))
	file := sectionOf(got.Snapshot())
	if size := must(bolt.Open(file, file.Size())).PageSize(); size != pageSize {
		t.Errorf("the pages have %d bytes", size)
	}
	if got.Hash().Hash != db.Hash().Hash {
		t.Error("the hash differs")
	}
}

// busyFile counts the bytes that are read from it.
type busyFile struct {
	io.ReaderAt
	read int
}

func (f *busyFile) ReadAt(b []byte, offset int64) (int, error) {
	f.read += len(b)
	return f.ReaderAt.ReadAt(b, offset)
}

// TestReadSpansCommits lets etcd commit whenever 100 kB have been read, which is far less than one revision has.
func TestReadSpansCommits(t *testing.T) {
	db := mvccdb.New(t)
	db.PutMany("/jobs/", 20_000)
	db.DeletePrefix("/jobs/")
	file := sectionOf(db.Snapshot())
	busy := View(func(read func(*io.SectionReader) error) error {
		for range 10 {
			counted := &busyFile{ReaderAt: file}
			if err := read(io.NewSectionReader(counted, 0, file.Size())); counted.read < 100_000 {
				return err
			}
		}
		return errors.New("no read fits between two commits")
	})

	found := must(busy.Read(2, 3))
	if len(found.Rows) != 20_000 {
		t.Errorf("got %d deletions", len(found.Rows))
	}
	if found.Anchor != readAfter(db, 1).HashAt(2) {
		t.Error("the anchor is not that of the puts")
	}
}

func TestSegmentHasLimits(t *testing.T) {
	db := mvccdb.New(t)
	db.Put("/a", "")
	valid := readAfter(db, 1).Piece
	stored := func(piece []byte) []byte {
		return append(binary.BigEndian.AppendUint32(nil, uint32(len(piece))), piece...)
	}
	packed := func(plain []byte) []byte { return compressor().EncodeAll(plain, nil) }

	for fault, segment := range map[string][]byte{
		"more than 8 GiB":        bytes.Repeat(stored(packed(make([]byte, 1<<20))), 9000),
		"more than 20000 pieces": make([]byte, 1<<20),
		"or recipients":          stored([]byte("age-encryption.org/v1" + strings.Repeat("\n-> X25519", 30_000))),
		"repeated":               bytes.Repeat(stored(packed(valid.encode())), 2),
		"larger than its header": stored(append(packed(valid.encode()), packed(make([]byte, 1<<20))...)),
		"malformed":              stored(packed(append(valid.encode(), bytes.Repeat([]byte{15 << 3, 0}, 1000)...))),
	} {
		reader := Reader{At: valid.After, Until: math.MaxInt64}
		if err := reader.Read(only(segment), func(Piece) error { return nil }); err == nil || !strings.Contains(err.Error(), fault) {
			t.Errorf("got %v, want %q", err, fault)
		}
	}
}

func TestRebuildRefusesWhatDoesNotContinue(t *testing.T) {
	history := func(keys ...string) *mvccdb.DB {
		db := mvccdb.New(t)
		for _, key := range keys {
			db.Put(key, "")
		}
		return db
	}

	r := Rebuild{After: 3, Revision: 5, Snapshot: sectionOf(history("a", "b").Snapshot())}
	for fault, piece := range map[string]Piece{
		"continues another history of revision 3":  readAfter(history("a", "other", "c", "d"), 3).Piece,
		"does not continue the history of its key": readAfter(history("c", "b", "c", "d"), 3).Piece,
		"lacks the revisions 4 to 4":               readAfter(history("a", "b", "c", "d"), 4).Piece,
		"ends at revision 4 instead of 5":          readAfter(history("a", "b", "c"), 3).Piece,
		"revision 4 is missing or out of order":    {After: 3, Revision: 5, Rows: readAfter(history("a", "b", "c", "d"), 4).Rows},
		"it ends at revision 3 instead of 5":       {After: 3, Revision: 5},
	} {
		_, err := rebuilt(t, r, must(Append(nil, piece, nil)))
		if _, isFault := errors.AsType[Fault](err); !isFault || !strings.Contains(err.Error(), fault) {
			t.Errorf("got %v, want %q", err, fault)
		}
	}
}

func TestReadEndsAPieceAtARevision(t *testing.T) {
	db := mvccdb.New(t)
	for range 4 {
		db.Put("/large", strings.Repeat("x", usualPieceSize*2/3))
	}
	if found := readAfter(db, 2); found.Revision != 4 || !found.IsWhole {
		t.Errorf("the piece ends at revision %d, and is whole: %t", found.Revision, found.IsWhole)
	}
}

func TestReadNoticesACompaction(t *testing.T) {
	db := mvccdb.New(t)
	db.Put("/a", "")
	db.Put("/b", "")
	db.Compact(db.Put("/c", ""))
	if readAfter(db, 2).IsWhole {
		t.Error("the changes before a compaction are taken for complete")
	}
}

func TestPieceHasALimit(t *testing.T) {
	row := keyspace.Change{Row: make([]byte, MaxPieceSize)}
	bomb := must(Append(nil, Piece{Rows: []keyspace.Change{row}}, nil))
	if err := new(Reader).Read(only(bomb), nil); err == nil || !strings.Contains(err.Error(), "cannot be decompressed") {
		t.Errorf("got %v", err)
	}
}

// FuzzSegment gives the reader arbitrary bytes, both as a segment and as the content of a piece. What it accepts must
// have each revision once.
func FuzzSegment(f *testing.F) {
	random, db := rand.New(rand.NewPCG(0, 0)), mvccdb.New(f)
	db.PutWithLease("/leased", 1, 10)
	for range 5 {
		db.WriteAtRandom(random)
	}
	piece := readAfter(db, 1).Piece
	f.Add(piece.encode())
	f.Add(must(Append(nil, piece, nil)))

	f.Fuzz(func(t *testing.T, input []byte) {
		compressed := compressor().EncodeAll(input, nil)
		for _, segment := range [][]byte{input, append(binary.BigEndian.AppendUint32(nil, uint32(len(compressed))), compressed...)} {
			reader := Reader{At: 2, Until: 5}
			reached := reader.At
			_ = reader.Read(only(segment), func(p Piece) error { // most inputs are refused
				for _, c := range p.Rows {
					if c.Revision < reached || c.Revision > min(reached+1, reader.Until) {
						t.Fatalf("revision %d follows %d", c.Revision, reached)
					}
					reached = c.Revision
				}
				return nil
			})
		}
	})
}
