package changes

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/datadir/bolt"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

// usualPieceSize keeps a read short, because it must fit between two commits of a running etcd.
const usualPieceSize = 1 << 20

// Reading is what a database has after a revision.
type Reading struct {
	Piece
	// IsBehind means that etcd has not written the wanted revisions to the file yet. The other fields are then zero.
	IsBehind bool
	// Compacted is the revision of the last compaction. From After on, the Anchor may lack rows.
	Compacted int64
	// IsWhole is false if the next revision is compacted, missing, or too large.
	IsWhole bool

	size int // of the rows
}

// HasRoom reports whether the piece is whole, and smaller than usual.
func (r Reading) HasRoom() bool { return r.IsWhole && r.size < usualPieceSize }

// IsContinuedBy reports whether another reading is whole, and begins with the revision at which this one ends.
func (r Reading) IsContinuedBy(next Reading) bool {
	return next.IsWhole && next.After == r.Revision && next.Anchor == r.HashAt(r.Revision)
}

// Add appends a reading that continues this one.
func (r *Reading) Add(next Reading) {
	r.Revision, r.Rows, r.size = next.Revision, append(r.Rows, next.Rows...), r.size+next.size
	if r.Leases == nil {
		r.Leases = map[uint64][]byte{}
	}
	maps.Copy(r.Leases, next.Leases)
}

var errEnough = errors.New("the scan has what it needs")

// Read returns the next piece of the revisions after one, up to another. It may end earlier, to limit its size. If the
// two are equal, it has only the Anchor.
func Read(db io.ReaderAt, size, after, until int64) (Reading, error) {
	last, err := keyspace.Last(db, size)
	if err != nil || last < until {
		return Reading{IsBehind: true}, err
	}

	var rows []keyspace.Change
	var total int
	err = keyspace.EachChange(db, size, after, until, func(c keyspace.Change) error {
		beginsRevision := len(rows) > 0 && rows[len(rows)-1].Revision < c.Revision
		if beginsRevision && rows[len(rows)-1].Revision == after {
			total = 0 // the rows of the anchor are not stored
		}
		if (beginsRevision && total >= usualPieceSize) || total > MaxPieceSize/2 {
			return errEnough
		}

		rows = append(rows, keyspace.ChangeOf(bytes.Clone(c.Position), bytes.Clone(c.Row)))
		total += len(c.Position) + len(c.Row)
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) {
		return Reading{}, err
	}

	r := Reading{Piece: Piece{After: after, Revision: until, Anchor: hashOf(rows, after)}, Compacted: keyspace.Oldest(db, size)}
	if errors.Is(err, errEnough) {
		r.Revision = rows[len(rows)-1].Revision
	}

	r.size = total
	r.Rows = slices.DeleteFunc(rows, func(c keyspace.Change) bool { return c.Revision == after })
	r.IsWhole = r.Compacted <= after && total <= MaxPieceSize/2 && r.check() == nil
	r.Leases, err = readLeases(db, size, r.Rows)
	return r, err
}

// readLeases returns the leases of some rows, with the TTL that etcd has granted.
func readLeases(db io.ReaderAt, size int64, rows []keyspace.Change) (map[uint64][]byte, error) {
	isUsed := map[uint64]bool{}
	for _, c := range rows {
		isUsed[c.Lease()] = true
	}
	delete(isUsed, 0)

	file, err := bolt.Open(db, size)
	if err != nil || len(isUsed) == 0 {
		return nil, err
	}

	ids := slices.Sorted(maps.Keys(isUsed))
	leases := map[uint64][]byte{}
	err = file.ScanFrom(leaseBucket, binary.BigEndian.AppendUint64(nil, ids[0]), func(key, row []byte) error {
		if len(key) != leaseIDSize || binary.BigEndian.Uint64(key) > ids[len(ids)-1] {
			return errEnough
		}
		if id := binary.BigEndian.Uint64(key); isUsed[id] {
			leases[id] = bytes.Clone(row)
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return leases, nil
	}

	return leases, err
}
