package keyspace

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"os"
	"runtime/debug"
	"slices"

	"go.etcd.io/bbolt"
	"google.golang.org/protobuf/encoding/protowire"
)

// RevivedLeaseTTL is the TTL, in seconds, of a lease that has ended, and is created again for keys that are restored.
// The database no longer has the real TTL.
const RevivedLeaseTTL = 60

// rowsPerTransaction bounds the memory of Rewind.
const rowsPerTransaction = 10_000

// Rewind removes all changes after a revision from a temporary copy of a snapshot, and returns its new size. The copy then
// has no hash at its end. bbolt trusts the pages that it reads, so the caller must verify them first.
func Rewind(f *os.File, revision int64) (size int64, err error) {
	// On a damaged page, bbolt panics or reads outside of its memory map.
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if cause := recover(); cause != nil {
			err = fmt.Errorf("the database is damaged: %v", cause)
		}
	}()

	options := &bbolt.Options{NoSync: true, NoGrowSync: true, NoFreelistSync: true, FreelistType: bbolt.FreelistMapType}
	db, err := bbolt.Open(fmt.Sprintf("/proc/self/fd/%d", f.Fd()), 0, options) // the file has no name, and must stay open
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, db.Close()) }()

	for deleted := rowsPerTransaction; deleted == rowsPerTransaction; {
		if deleted, err = deleteRowsAfter(db, revision); err != nil {
			return 0, err
		}
	}

	if err := db.Update(reviveLeases); err != nil {
		return 0, err
	}

	err = db.View(func(tx *bbolt.Tx) error {
		size = tx.Size()
		return f.Truncate(size)
	})

	return size, err
}

func deleteRowsAfter(db *bbolt.DB, revision int64) (deleted int, err error) {
	var rows [][]byte // a cursor skips rows if they are deleted under it
	err = db.Update(func(tx *bbolt.Tx) error {
		keys := tx.Bucket([]byte("key"))
		cursor := keys.Cursor()
		for row, _ := cursor.Last(); decodeRevision(row) > revision && len(rows) < rowsPerTransaction; row, _ = cursor.Prev() {
			rows = append(rows, bytes.Clone(row))
		}
		for _, row := range rows {
			if err := keys.Delete(row); err != nil {
				return err
			}
		}
		return nil
	})

	return len(rows), err
}

// reviveLeases creates the leases that have ended since the last remaining revision. Their keys would never expire otherwise.
func reviveLeases(tx *bbolt.Tx) error {
	leases, err := tx.CreateBucketIfNotExists([]byte("lease"))
	if err != nil {
		return err
	}

	missing := map[string]uint64{} // by key
	cursor := tx.Bucket([]byte("key")).Cursor()
	for revision, row := cursor.First(); revision != nil; revision, row = cursor.Next() {
		c := ChangeOf(revision, row)
		delete(missing, string(c.Key))
		if id := c.Lease(); id != 0 && leases.Get(binary.BigEndian.AppendUint64(nil, id)) == nil {
			missing[string(c.Key)] = id
		}
	}

	for _, id := range slices.Sorted(maps.Values(missing)) { // bbolt is slow at many insertions in random order
		if err := leases.Put(binary.BigEndian.AppendUint64(nil, id), RevivedLease(id)); err != nil {
			return err
		}
	}

	return nil
}

// The fields of a leasepb.Lease, whose package is part of etcd's server.
const fieldLeaseID, fieldLeaseTTL = 1, 2

// RevivedLease returns the row of a lease whose TTL is unknown.
func RevivedLease(id uint64) []byte { return leaseRow(id, RevivedLeaseTTL) }

// RenewedLease returns the row of a lease without the remaining TTL of etcd's last lease checkpoint. Its client may have
// renewed it since, and an old value would let it expire early.
func RenewedLease(row []byte) []byte {
	id, _ := protowire.ConsumeVarint(fromField(row, fieldLeaseID))
	ttl, _ := protowire.ConsumeVarint(fromField(row, fieldLeaseTTL))
	return leaseRow(id, ttl)
}

func leaseRow(id, ttl uint64) []byte {
	row := protowire.AppendVarint(protowire.AppendTag(nil, fieldLeaseID, protowire.VarintType), id)
	return protowire.AppendVarint(protowire.AppendTag(row, fieldLeaseTTL, protowire.VarintType), ttl)
}
