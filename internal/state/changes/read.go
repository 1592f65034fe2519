package changes

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/state/keyspace"
)

const (
	// usualPieceSize limits the memory of the writer. A piece ends with the revision that reaches it.
	usualPieceSize = 1 << 20
	// maxRowsSize leaves room for the encoding of a piece, and for its leases.
	maxRowsSize = MaxPieceSize / 2
)

// Reading is what a database has after a revision.
type Reading struct {
	Piece
	// IsBehind means that etcd has not written the wanted revisions to the file yet. The other fields are then zero.
	IsBehind bool
	// Compacted is the revision of the last compaction. If it is After or higher, the compaction may have removed rows
	// of the revision After, so the Anchor may differ from the one that was computed before.
	Compacted int64
	// IsWhole is false if the next revision is compacted, missing, or too large.
	IsWhole bool
}

// Read returns the next piece of the revisions after one, up to another. It may end earlier, to limit its size. If the
// two are equal, it has only the Anchor.
//
// The rows of a revision never change, so they can be read across commits. Only a compaction removes them, which is
// therefore read after them.
func (v View) Read(after, until int64) (_ Reading, err error) {
	var last int64
	err = v(func(db *io.SectionReader) (err error) {
		last, err = keyspace.Last(db, db.Size())
		return err
	})
	if err != nil || last < until {
		return Reading{IsBehind: true}, err
	}

	r := Reading{After: after, Revision: until}
	if r.Anchor, err = v.readAnchor(after); err != nil {
		return Reading{}, err
	}

	size, err := v.readRows(&r.Piece)
	if err != nil {
		return Reading{}, err
	}
	if err := v.readOtherBuckets(&r.Piece); err != nil {
		return Reading{}, err
	}

	err = v(func(db *io.SectionReader) error {
		if r.Compacted = keyspace.Oldest(db, db.Size()); r.Compacted == 0 {
			return errors.New("its last compaction cannot be read")
		}
		return nil
	})
	r.IsWhole = r.Compacted <= after && size <= maxRowsSize && r.check() == nil
	return r, err
}

// EachChange calls do for the changes of some revisions, until that returns false. It skips the row with which etcdutl
// raises the revision.
func (v View) EachChange(from, until int64, do func(keyspace.Change) bool) error {
	return v.scan(keyBucket, binary.BigEndian.AppendUint64(nil, uint64(from)), func(row Row) bool {
		c := keyspace.ChangeOf(row.Key, row.Value)
		if c.Revision > until || len(c.Key) == 0 {
			return c.Revision <= until
		}
		return do(c)
	})
}

// readAnchor covers only the start of a revision that is too large for a piece.
func (v View) readAnchor(revision int64) (Hash, error) {
	hash := sha256.New()
	var size int
	var pair []byte
	err := v.EachChange(revision, revision, func(c keyspace.Change) bool {
		pair = appendPair(pair[:0], fieldRow, c.Position, c.Row)
		hash.Write(pair)
		size += len(c.Position) + len(c.Row)
		return size <= maxRowsSize
	})
	return Hash(hash.Sum(nil)), err
}

// readRows fills a piece, and lowers its Revision if it is full before.
func (v View) readRows(p *Piece) (size int, err error) {
	reached := p.After
	err = v.EachChange(p.After+1, p.Revision, func(c keyspace.Change) bool {
		endsHere := c.Revision > reached && size >= usualPieceSize
		if endsHere || size > maxRowsSize {
			p.Revision = reached
			return false
		}

		p.Rows, reached = append(p.Rows, c), c.Revision
		size += len(c.Position) + len(c.Row)
		return true
	})
	return size, err
}

// readOtherBuckets adds what raises no revision to a piece that has rows.
func (v View) readOtherBuckets(p *Piece) (err error) {
	if len(p.Rows) == 0 {
		return nil
	}

	p.Buckets = map[string][]Row{}
	for _, name := range listedBuckets {
		var rows []Row
		err := v.scan(name, nil, func(row Row) bool {
			rows = append(rows, row)
			return len(rows) <= maxListedRows
		})
		if err != nil {
			return err
		}
		if len(rows) <= maxListedRows {
			p.Buckets[name] = rows
		}
	}

	p.Leases, err = v.readLeases(p.Rows)
	return err
}

// readLeases returns the leases of some rows, with the TTL that etcd has granted.
func (v View) readLeases(rows []keyspace.Change) (map[uint64][]byte, error) {
	isUsed := map[uint64]bool{}
	for _, c := range rows {
		isUsed[c.Lease()] = true
	}
	delete(isUsed, 0)
	if len(isUsed) == 0 {
		return nil, nil
	}

	ids := slices.Sorted(maps.Keys(isUsed))
	leases := map[uint64][]byte{}
	err := v.scan(leaseBucket, binary.BigEndian.AppendUint64(nil, ids[0]), func(row Row) bool {
		if len(row.Key) != leaseIDSize {
			return false
		}

		id := binary.BigEndian.Uint64(row.Key)
		if isUsed[id] {
			leases[id] = row.Value
		}
		return id < ids[len(ids)-1]
	})
	return leases, err
}
