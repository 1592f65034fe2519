// Package changes is the format of the changes that are saved between two snapshots. It reads them from etcd's
// database, and rebuilds a database from a snapshot and its changes. It does not know where they are kept.
//
// A change is a row of etcd's bucket "key", exactly as etcd has written it, so a rebuilt database has the same
// revisions and the same hash as the original. docs/internals/trust.md specifies the format.
//
// A piece has the changes of a range of revisions, and a segment is a file with successive pieces. Each piece carries
// an anchor, the hash of the changes of the revision before its first. If etcd's data was set back and has reached the
// same revision numbers again, the anchors differ, so that changes are never added to data that they do not continue.
package changes

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/util/protofield"
)

// MaxPieceSize limits a piece before compression. A revision above maxRowsSize needs a snapshot.
const MaxPieceSize = 64 << 20

// Piece has all changes of the revisions after After, up to Revision.
type Piece struct {
	After, Revision int64
	// Anchor is the Hash of the revision After. It ties the piece to the history that it continues.
	Anchor Hash
	Rows   []keyspace.Change
	// Leases has the rows of etcd's bucket "lease" by ID, for those leases of Rows that still existed when it was read.
	Leases map[uint64][]byte
	// Buckets has all rows that the listedBuckets had at that time. It lacks a bucket that had too many, and a stored
	// piece may have none.
	Buckets map[string][]Row
}

// listedBuckets are small, and change without a new revision. A restore needs the members to find a cluster that still runs.
var listedBuckets = []string{leaseBucket, "members", "alarm"}

const maxListedRows = 1000

// Hash identifies the changes of one revision.
type Hash [sha256.Size]byte

// HashAt returns the Hash of a revision from After to Revision.
func (p Piece) HashAt(revision int64) Hash {
	if revision == p.After {
		return p.Anchor
	}
	return hashOf(p.Rows, revision)
}

func hashOf(rows []keyspace.Change, revision int64) Hash {
	hash := sha256.New()
	var pair []byte
	for _, c := range rows {
		if c.Revision == revision {
			pair = appendPair(pair[:0], fieldRow, c.Position, c.Row)
			hash.Write(pair)
		}
	}
	return Hash(hash.Sum(nil))
}

// check returns an error unless the piece has each of its revisions, in order.
func (p Piece) check() error {
	reached := p.After
	var previous []byte
	for _, c := range p.Rows {
		isNext := c.Revision == reached+1 || (c.Revision == reached && previous != nil)
		switch {
		case !c.IsWellFormed():
			return fmt.Errorf("a change after revision %d is malformed", reached)
		case !isNext || bytes.Compare(c.Position, previous) <= 0:
			return fmt.Errorf("revision %d is missing or out of order", reached+1)
		}
		reached, previous = c.Revision, c.Position
	}

	if reached != p.Revision || p.After < 1 {
		return fmt.Errorf("it ends at revision %d instead of %d", reached, p.Revision)
	}
	return nil
}

// The fields of an encoded piece, which is a protobuf message. A row and a lease are pairs of a key and a value. A
// bucket is a pair of its name and its rows.
const (
	fieldAfter protowire.Number = 1 + iota
	fieldRevision
	fieldAnchor
	fieldRow
	fieldLease
	fieldBucket
)

func (p Piece) encode() (b []byte) {
	b = protowire.AppendVarint(protowire.AppendTag(b, fieldAfter, protowire.VarintType), uint64(p.After))
	b = protowire.AppendVarint(protowire.AppendTag(b, fieldRevision, protowire.VarintType), uint64(p.Revision))
	b = protowire.AppendBytes(protowire.AppendTag(b, fieldAnchor, protowire.BytesType), p.Anchor[:])
	for _, c := range p.Rows {
		b = appendPair(b, fieldRow, c.Position, c.Row)
	}
	for id, row := range p.Leases {
		b = appendPair(b, fieldLease, binary.BigEndian.AppendUint64(nil, id), row)
	}

	for name, rows := range p.Buckets {
		var listed []byte
		for _, row := range rows {
			listed = appendPair(listed, fieldRow, row.Key, row.Value)
		}
		b = appendPair(b, fieldBucket, []byte(name), listed)
	}
	return b
}

// appendPair appends a field that has the length of the key as one byte, the key, and the value.
func appendPair(b []byte, field protowire.Number, key, value []byte) []byte {
	b = protowire.AppendVarint(protowire.AppendTag(b, field, protowire.BytesType), uint64(1+len(key)+len(value)))
	return append(append(append(b, byte(len(key))), key...), value...)
}

var errMalformed = errors.New("a piece of it is malformed")

// maxOtherFields is how many fields a piece may have besides its rows, and one lease for each of them.
const maxOtherFields = 100

// decode returns a piece that refers to b. It skips the fields that a later release may add.
func decode(b []byte) (Piece, error) {
	p := Piece{Leases: map[uint64][]byte{}, Buckets: map[string][]Row{}}
	var fields int
	err := eachField(b, func(field protowire.Number, encoded []byte) error {
		fields++
		if fields > 2*len(p.Rows)+maxOtherFields {
			return errMalformed
		}
		return p.set(field, encoded)
	})
	if err != nil {
		return Piece{}, err
	}

	return p, p.check()
}

func eachField(message []byte, do func(field protowire.Number, encoded []byte) error) error {
	for len(message) > 0 {
		f, rest, ok := protofield.Cut(message)
		if !ok {
			return errMalformed
		}

		if err := do(f.Number, f.Value); err != nil {
			return err
		}
		message = rest
	}
	return nil
}

// decodePair returns nothing if the field is no pair.
func decodePair(encoded []byte) (key, value []byte) {
	content, _ := protowire.ConsumeBytes(encoded)
	if len(content) == 0 || len(content) <= int(content[0]) {
		return nil, nil
	}
	return content[1:][:content[0]], content[1:][content[0]:]
}

// decodeRows returns copies, because a rebuild needs them after it has read further pieces.
func decodeRows(listed []byte) (rows []Row, err error) {
	var previous []byte
	err = eachField(bytes.Clone(listed), func(_ protowire.Number, encoded []byte) error {
		key, value := decodePair(encoded)
		if bytes.Compare(key, previous) <= 0 || len(rows) == maxListedRows {
			return errMalformed
		}

		rows, previous = append(rows, Row{key, value}), key
		return nil
	})
	return rows, err
}

func (p *Piece) set(field protowire.Number, encoded []byte) (err error) {
	number, _ := protowire.ConsumeVarint(encoded)
	content, _ := protowire.ConsumeBytes(encoded)
	key, value := decodePair(encoded)

	switch field {
	case fieldAfter:
		p.After = int64(number)
	case fieldRevision:
		p.Revision = int64(number)
	case fieldAnchor:
		copy(p.Anchor[:], content)
	case fieldRow:
		c := keyspace.ChangeOf(key, value)
		if !c.IsWellFormed() { // at once, because a short row would take many times its size in memory
			return errMalformed
		}
		p.Rows = append(p.Rows, c)
	case fieldLease:
		if len(key) != leaseIDSize {
			return errMalformed
		}
		p.Leases[binary.BigEndian.Uint64(key)] = value
	case fieldBucket:
		if slices.Contains(listedBuckets, string(key)) {
			p.Buckets[string(key)], err = decodeRows(value)
		}
	}

	return err
}

const leaseIDSize = 8
