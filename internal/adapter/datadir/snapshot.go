package datadir

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"io"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/bolt"
	"github.com/sttts/elastic-etcd/joiner"
)

// Snapshot describes a file that etcd's snapshot API made: a database, followed by its
// SHA-256.
type Snapshot struct {
	Size     int64 // of the file
	Revision int64
	Members  []joiner.Member
	Version  joiner.Version // of the data. An older etcd cannot use it
}

// ErrNoHash is the error for a file without a hash at its end.
var ErrNoHash = errors.New("it does not end with a hash: it is cut off, or a copy of member/snap/db (docs/disaster.md says how to use one)")

// sector is the unit of a database's size. So a file ends with a hash if its size modulo sector is the size
// of a hash. etcdutl uses the same test (snapshot/v3_snapshot.go, hasChecksum).
const sector = 512

// ReadSnapshotAt reads and checks a whole snapshot of total bytes. It may be forged.
func ReadSnapshotAt(f io.ReaderAt, total int64) (Snapshot, error) {
	if total%sector != sha256.Size {
		return Snapshot{}, ErrNoHash
	}
	size := total - sha256.Size
	if err := checkHash(f, size); err != nil {
		return Snapshot{}, err
	}
	s, err := readDatabase(f, size)
	s.Size = total
	return s, err
}

// DescribeDatabase is like ReadSnapshotAt, for a database that the caller has just written. It needs no hash, and does
// not check the pages.
func DescribeDatabase(f io.ReaderAt, size int64) (Snapshot, error) {
	file, err := bolt.Open(f, size)
	if err != nil {
		return Snapshot{}, err
	}
	return describeDatabase(file)
}

// checkHash compares the SHA-256 of the first size bytes of a file with the hash that follows them.
func checkHash(f io.ReaderAt, size int64) error {
	h := sha256.New()
	want := make([]byte, sha256.Size)
	if _, err := io.Copy(h, io.NewSectionReader(f, 0, size)); err != nil {
		return err
	}
	if _, err := f.ReadAt(want, size); err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if !bytes.Equal(h.Sum(nil), want) {
		return errors.New("its content does not match its hash")
	}
	return nil
}

func readDatabase(f io.ReaderAt, size int64) (s Snapshot, err error) {
	file, err := bolt.Open(f, size)
	if err != nil {
		return s, err
	}

	if err := file.CheckAll(size + 1); err != nil { // each page is read once
		return s, err
	}

	return describeDatabase(file)
}

func describeDatabase(file *bolt.File) (s Snapshot, err error) {
	var d backend
	if err := errors.Join(d.readMeta(file), d.readMembers(file)); err != nil {
		return s, err
	}

	if len(d.members) == 0 {
		return s, errors.New("it is not the database of an etcd 3: it lists no member")
	}

	s.Members, s.Version = d.members, d.version
	s.Revision, err = revisionOf(file)
	return s, err
}

// revisionOf returns the revision at which etcd starts with this database: the last revision in it, or
// that of the last compaction if it is higher (mvcc/kvstore.go, restore).
func revisionOf(file *bolt.File) (revision int64, err error) {
	revision = 1 // without any key
	last, err1 := file.LastKey("key")
	compacted, err2 := file.Get("meta", "finishedCompactRev")
	scheduled, err3 := file.Get("meta", "scheduledCompactRev")
	if err := errors.Join(err1, err2, err3); err != nil {
		return 0, err
	}

	for _, b := range [][]byte{last, compacted, scheduled} {
		if b == nil {
			continue
		}
		if len(b) < 8 || int64(binary.BigEndian.Uint64(b)) < 0 {
			return 0, errors.New("its revision is not a number")
		}
		revision = max(revision, int64(binary.BigEndian.Uint64(b)))
	}

	return revision, nil
}
