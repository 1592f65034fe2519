package raftlog

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"hash/crc32"
	"io"
	"slices"
)

// Snapshot is a snapshot file: the v2 store at one position of the log. In etcd 2.3 it contains all keys
// and the last thousand changes. etcd 3 keeps its keys in the database, and only the members here.
type Snapshot struct {
	Mark
	Store Store // the part that could be read
}

var errEmpty = errors.New("it is empty")

// ReadSnapshot reads a snapshot file of size bytes, with the checks of etcd. It returns
// ErrTooMuch if the fields are not in etcd's order. If the checksum is wrong, it still
// returns the cluster version, which selects the rules for reading the WAL.
func ReadSnapshot(file io.Reader, size int64) (Snapshot, error) {
	r := &fieldReader{bufio.NewReader(file), size}
	sum, err := r.number(1)
	if err != nil {
		return Snapshot{}, orEmpty(err, size)
	}

	n, err := r.length(2)
	switch {
	case err != nil:
		return Snapshot{}, orEmpty(err, size)
	case n == 0 || uint32(sum) == 0:
		return Snapshot{}, errEmpty
	case n < r.left:
		return Snapshot{}, r.trailing(n)
	}

	crc := crc32.New(castagnoli)
	body := &fieldReader{bufio.NewReader(io.TeeReader(io.LimitReader(r, n), crc)), n}
	s, err := raftSnapshot(body)
	if _, e := io.Copy(io.Discard, body); e != nil {
		return Snapshot{}, e
	}

	if crc.Sum32() != uint32(sum) {
		return Snapshot{Store: Store{Version: s.Store.Version}}, errors.New("its checksum is wrong")
	}

	return s, err
}

// trailing returns the error for a file that continues after n bytes. The rest may be
// fields of a later etcd. Otherwise the file is broken.
func (r *fieldReader) trailing(n int64) error {
	if _, err := io.CopyN(io.Discard, r, n); err != nil {
		return err
	}
	b, err := io.ReadAll(io.LimitReader(r, maxSnapshotMetadata))
	if err != nil {
		return err
	}
	return cmp.Or(fields(b, func(field) {}), ErrTooMuch)
}

func orEmpty(err error, size int64) error {
	if size == 0 {
		return errEmpty
	}
	return err
}

// maxSnapshotMetadata limits the size of a snapshot's metadata, in bytes.
const maxSnapshotMetadata = 1 << 20

// raftSnapshot parses a raftpb.Snapshot.
func raftSnapshot(r *fieldReader) (Snapshot, error) {
	var s Snapshot
	n, err := r.length(1)
	if err != nil {
		return s, err
	}

	data := io.LimitReader(r, n)
	s.Store, _ = readStore(data)
	if _, err := io.Copy(io.Discard, data); err != nil {
		return s, err
	}

	n, err = r.length(2)
	if err != nil || n > maxSnapshotMetadata {
		return s, errors.Join(err, ErrTooMuch)
	}

	b, err := io.ReadAll(io.LimitReader(r, n))
	if err != nil {
		return s, err
	}

	return s, fields(b, func(f field) {
		switch f.number {
		case 2:
			s.Index = f.value
		case 3:
			s.Term = f.value
		}
	})
}

// fieldReader reads the fields of a large protobuf message in order, and counts the bytes that are left.
type fieldReader struct {
	*bufio.Reader
	left int64
}

func (r *fieldReader) Read(b []byte) (int, error) {
	n, err := r.Reader.Read(b)
	r.left -= int64(n)
	return n, err
}

// ReadByte reads the next byte of a varint.
func (r *fieldReader) ReadByte() (byte, error) {
	b, err := r.Reader.ReadByte()
	if err == nil {
		r.left--
	}
	return b, err
}

func (r *fieldReader) number(field uint64) (uint64, error) { return r.field(field << 3) }

// length reads the length of a bytes field.
func (r *fieldReader) length(field uint64) (int64, error) {
	n, err := r.field(field<<3 | 2)
	if err == nil && n > uint64(r.left) {
		err = errMessage
	}
	return int64(n), err
}

func (r *fieldReader) field(key uint64) (uint64, error) {
	got, err := r.uvarint()
	if err == nil && got != key {
		err = errMessage
	}
	if err != nil {
		return 0, err
	}
	return r.uvarint()
}

func (r *fieldReader) uvarint() (n uint64, err error) {
	for shift := uint(0); shift < 64; shift += 7 {
		b, err := r.ReadByte()
		if errors.Is(err, io.EOF) {
			return 0, errMessage
		}
		if err != nil {
			return 0, err
		}
		n |= uint64(b&0x7f) << shift
		if b < 0x80 {
			return n, nil
		}
	}

	return 0, errMessage
}

// emptyStore is the v2 store of an etcd that has applied nothing.
const emptyStore = `{"Root":{"Path":"/","Children":{"0":{"Path":"/0","Children":{}},"1":{"Path":"/1","Children":{}}}},"CurrentVersion":2}`

// NoSnapshot returns an empty snapshot file. It is the input of MoveSnapshot for a member that has no
// snapshot yet.
func NoSnapshot() *io.SectionReader {
	file := slices.Concat(varintField(1, 0), bytesField(2, bytesField(1, []byte(emptyStore))))
	return io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file)))
}

// MoveSnapshot copies a snapshot file to w with a different index and term, and returns its
// raftpb.ConfState. The checksum precedes the store, which may be large, so the store is read twice rather
// than held in memory.
func MoveSnapshot(w io.Writer, file *io.SectionReader, to Mark) (members []byte, err error) {
	at, size, err := findStore(file)
	if err != nil {
		return nil, err
	}

	rest, err := io.ReadAll(io.NewSectionReader(file, at+size, 2*maxSnapshotMetadata))
	if err != nil {
		return nil, err
	}

	members = nestedMessage(nestedMessage(rest, 2), 1)
	before := lengthOf(1, size)
	after := bytesField(2, slices.Concat(bytesField(1, members), varintField(2, to.Index), varintField(3, to.Term)))
	snapshot := func() io.Reader {
		return io.MultiReader(bytes.NewReader(before), io.NewSectionReader(file, at, size), bytes.NewReader(after))
	}

	crc := crc32.New(castagnoli)
	n, err := io.Copy(crc, snapshot())
	if err != nil {
		return nil, err
	}

	head := slices.Concat(varintField(1, uint64(crc.Sum32())), lengthOf(2, n))
	_, err = io.Copy(w, io.MultiReader(bytes.NewReader(head), snapshot()))
	return members, err
}

// findStore returns where the store is in a snapshot file.
func findStore(file *io.SectionReader) (at, size int64, err error) {
	r := &fieldReader{bufio.NewReader(io.NewSectionReader(file, 0, file.Size())), file.Size()}
	if _, err := r.number(1); err != nil {
		return 0, 0, err
	}
	if _, err := r.length(2); err != nil {
		return 0, 0, err
	}
	size, err = r.length(1)
	return file.Size() - r.left, size, err
}
