package keyspace

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/sttts/elastic-etcd/datadir/bolt"
)

// tombstoneSize is the size of the revision of a deletion, which has one byte more than that of a put (mvcc/revision.go).
const tombstoneSize = 8 + 1 + 8 + 1

// The fields of an mvccpb.KeyValue that are read without decoding its value.
const (
	fieldKey   = 1
	fieldLease = 6
)

// Change is a put or a deletion of one key. It is valid only during the call that receives it.
type Change struct {
	Revision int64
	Key      []byte
	Deleted  bool
	row      []byte
}

// Decode returns a copy of the key, with its value and its metadata.
func (c Change) Decode() (*mvccpb.KeyValue, error) {
	kv := &mvccpb.KeyValue{}
	if err := proto.Unmarshal(c.row, kv); err != nil {
		return nil, fmt.Errorf("key %q: %w", c.Key, err)
	}
	return kv, nil
}

var errPassed = errors.New("the scan has passed its last revision")

// EachChange calls do for the changes up to a revision, or for all if that is 0, in their order. Up to the revision Oldest,
// compaction has left only some of them. It does not read the pages of the revisions before from.
func EachChange(db io.ReaderAt, size, from, until int64, do func(Change) error) error {
	file, err := bolt.Open(db, size)
	if err != nil {
		return err
	}

	err = file.ScanFrom("key", binary.BigEndian.AppendUint64(nil, uint64(from)), func(revision, row []byte) error {
		c := Change{Revision: decodeRevision(revision), Deleted: len(revision) == tombstoneSize, row: row}
		c.Key, _ = protowire.ConsumeBytes(fromField(row, fieldKey))
		switch {
		case until != 0 && c.Revision > until:
			return errPassed
		case len(c.Key) == 0: // etcdutl raises the revision with an empty row
			return nil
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
