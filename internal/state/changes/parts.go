package changes

import (
	"bytes"
	"errors"
	"io"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
)

// View calls read with a consistent state of a database. If etcd commits meanwhile, it calls read again.
type View func(read func(db *io.SectionReader) error) error

// ViewOf returns the View of a database that does not change.
func ViewOf(db *io.SectionReader) View {
	return func(read func(*io.SectionReader) error) error { return read(db) }
}

// Row is a key of one of etcd's buckets, with its value.
type Row struct{ Key, Value []byte }

// The first part is small, because most scans need only a few rows.
const firstPartSize, maxPartSize = 16 << 10, 256 << 10

var errEnough = errors.New("the scan has what it needs")

// scan calls do for the rows of a bucket from a key on, until that returns false. do may keep the rows.
//
// It reads as many rows at once as fit between two commits. etcd commits at once whenever it deletes a key or revokes a
// lease, so that can be far less time than its usual 100 ms. The parts may thus be from different states.
func (v View) scan(bucket string, from []byte, do func(Row) bool) error {
	for size := firstPartSize; ; size = min(2*size+1, maxPartSize) {
		var part []Row
		var isLast, isRetry bool
		err := v(func(db *io.SectionReader) (err error) {
			if isRetry {
				// etcd has committed during the read, and a smaller part is more likely to fit before its next commit.
				size /= 2
			}
			isRetry = true
			part, isLast, err = readPart(db, bucket, from, size)
			return err
		})
		if err != nil {
			return err
		}

		for _, row := range part {
			if wantsMore := do(row); !wantsMore {
				return nil
			}
		}
		if isLast {
			return nil
		}
		from = append(bytes.Clone(part[len(part)-1].Key), 0)
	}
}

// readPart returns rows until they exceed a size, or the bucket ends.
func readPart(db *io.SectionReader, bucket string, from []byte, size int) (part []Row, isLast bool, err error) {
	file, err := bolt.Open(db, db.Size())
	if err != nil {
		return nil, false, err
	}

	err = file.ScanFrom(bucket, from, func(key, value []byte) error {
		if bytes.Compare(key, from) < 0 { // a forged file must not make the scan go in circles
			return errors.New("its keys are out of order")
		}

		part = append(part, Row{bytes.Clone(key), bytes.Clone(value)})
		size -= len(key) + len(value)
		if size < 0 {
			return errEnough
		}
		return nil
	})
	if errors.Is(err, errEnough) {
		return part, false, nil
	}
	return part, true, err
}
