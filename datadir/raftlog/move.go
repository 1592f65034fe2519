package raftlog

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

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
	before, after := lengthOf(1, size), bytesField(2, slices.Concat(bytesField(1, members), varintField(2, to.Index), varintField(3, to.Term)))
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

// lengthOf returns the beginning of a bytes field of a protobuf message.
func lengthOf(field uint64, size int64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(nil, field<<3|2), uint64(size))
}
