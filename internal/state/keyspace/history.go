package keyspace

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
)

// The key of a row is its revision, an underscore, and its number within that revision. That of a deletion ends in a t
// (mvcc/revision.go).
const (
	positionSize  = 8 + 1 + 8
	tombstoneSize = positionSize + 1
)

// The fields of an mvccpb.KeyValue that are read without decoding its value.
const (
	fieldKey         = 1
	fieldModRevision = 3
	fieldVersion     = 4
	fieldLease       = 6
)

// Change is a put or a deletion of one key. It is valid only during the call that receives it.
type Change struct {
	Revision int64
	Key      []byte
	Deleted  bool
	// Position and Row are the key and the value in etcd's bucket "key".
	Position, Row []byte
}

// ChangeOf returns the change in a row of etcd's bucket "key".
func ChangeOf(position, row []byte) Change {
	c := Change{Revision: decodeRevision(position), Deleted: len(position) == tombstoneSize, Position: position, Row: row}
	c.Key, _ = protowire.ConsumeBytes(fromField(row, fieldKey))
	return c
}

// IsWellFormed reports whether etcd can have written the change for a client.
func (c Change) IsWellFormed() bool {
	if len(c.Key) == 0 || len(c.Position) < positionSize || c.Position[8] != '_' {
		return false
	}
	if c.Deleted {
		return c.Position[positionSize] == 't'
	}
	return len(c.Position) == positionSize && int64(c.number(fieldModRevision)) == c.Revision
}

// Version counts the puts of the key since its creation.
func (c Change) Version() uint64 { return c.number(fieldVersion) }

// Lease returns the ID of the key's lease, or 0.
func (c Change) Lease() uint64 { return c.number(fieldLease) }

func (c Change) number(field protowire.Number) uint64 {
	n, _ := protowire.ConsumeVarint(fromField(c.Row, field))
	return n
}

// Decode returns a copy of the key, with its value and its metadata.
func (c Change) Decode() (*mvccpb.KeyValue, error) {
	kv := &mvccpb.KeyValue{}
	if err := proto.Unmarshal(c.Row, kv); err != nil {
		return nil, fmt.Errorf("key %q: %w", c.Key, err)
	}
	return kv, nil
}

var errPassed = errors.New("the scan has passed its last revision")

// EachChange calls do for the changes up to a revision, or for all if that is 0, in their order. Up to the revision Oldest,
// compaction has left only some of them. It does not read the pages of the revisions before from.
func EachChange(db io.ReaderAt, size, from, until int64, do func(Change) error) error {
	return EachRow(db, size, from, until, func(c Change) error {
		if len(c.Key) == 0 {
			return nil
		}
		return do(c)
	})
}

// EachRow is like EachChange, but includes the empty row with which etcdutl raises the revision.
func EachRow(db io.ReaderAt, size, from, until int64, do func(Change) error) error {
	file, err := bolt.Open(db, size)
	if err != nil {
		return err
	}

	err = file.ScanFrom("key", binary.BigEndian.AppendUint64(nil, uint64(from)), func(position, row []byte) error {
		c := ChangeOf(position, row)
		if until != 0 && c.Revision > until {
			return errPassed
		}
		return do(c)
	})
	if errors.Is(err, errPassed) {
		return nil
	}

	return err
}

func decodeRevision(b []byte) int64 {
	if len(b) < 8 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(b))
}

// fromField returns a protobuf message from the value of a field onwards, or nil if it has no such field.
// Unlike protofield.Cut, it assumes the shortest encoding of the tag, which is what etcd writes.
func fromField(message []byte, field protowire.Number) []byte {
	for {
		number, _, size := protowire.ConsumeField(message)
		switch {
		case size < 0:
			return nil
		case number == field:
			return message[protowire.SizeTag(field):]
		}
		message = message[size:]
	}
}

// CheckRevision returns an error unless the database has the state at a revision. Its text continues a sentence that begins
// with the name of the snapshot.
func CheckRevision(db io.ReaderAt, size, revision int64) error {
	last, err := Last(db, size)
	if err != nil {
		return fmt.Errorf("cannot be read: %w", err)
	}

	oldest := Oldest(db, size)
	switch {
	case revision < oldest:
		return fmt.Errorf("has the revisions %d to %d, because etcd had compacted revision %d; the nearest later moment is --at=%[1]d", oldest, last, revision)
	case revision > last:
		return fmt.Errorf("has the revisions %d to %d, and was saved before revision %d; the nearest earlier moment is --at=%[2]d", oldest, last, revision)
	}

	return nil
}

// Last returns the highest revision of a database.
func Last(db io.ReaderAt, size int64) (int64, error) {
	file, err := bolt.Open(db, size)
	if err != nil {
		return 0, err
	}

	lastRow, err := file.LastKey("key")
	return max(Oldest(db, size), decodeRevision(lastRow)), err
}
