package datadir

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"

	"github.com/sttts/elastic-etcd/joiner"
)

// Every WAL segment of etcd 2.3 to 3.7 begins with two records: the checksum of the
// previous segments, and the metadata.
//
// A record is a protobuf message (walpb.Record) after an 8 byte length field, little
// endian. The low 56 bits are the length. If the field is negative, bits 56 to 58 are
// the number of padding bytes after the record.
const (
	typeMetadata = 1
	typeCRC      = 4
	maxRecord    = 4096 // each of these two records has about thirty bytes
)

// segment is the content of the first records of a WAL file.
type segment struct {
	member, cluster joiner.ID
	damage          string // why the IDs cannot be read
	locked          bool   // an etcd has it open
}

// readSegment reads the first records. It returns an error if the file cannot be read.
// Invalid content is returned as damage.
func readSegment(dir *os.Root, name string) (segment, error) {
	f, info, err := openLinked(dir, name)
	if errors.Is(err, errNotRegular) || errors.Is(err, ErrLink) || errors.Is(err, fs.ErrNotExist) { // or etcd has just purged it
		return segment{damage: err.Error()}, nil
	}

	if err != nil {
		return segment{}, err
	}
	defer f.Close()

	s := segment{locked: locked(f, info)}
	if s.member, s.cluster, err = decode(f); err != nil {
		s.damage = err.Error()
	}

	return s, nil
}

// decode reads the IDs from the start of a WAL segment.
func decode(r io.Reader) (member, cluster joiner.ID, err error) {
	first, err := readRecordOf(r, typeCRC)
	if err != nil {
		return 0, 0, err
	}

	second, err := readRecordOf(r, typeMetadata)
	if err != nil {
		return 0, 0, err
	}

	// Checksums are chained from record to record.
	if sum := crc32.Update(first.crc, crc32.MakeTable(crc32.Castagnoli), second.data); sum != second.crc {
		return 0, 0, errors.New("the checksum of its metadata is wrong")
	}

	m, err := parseMessage(second.data)
	if err != nil {
		return 0, 0, fmt.Errorf("metadata: %w", err)
	}

	if member, cluster = joiner.ID(m.numbers[1]), joiner.ID(m.numbers[2]); member == 0 || cluster == 0 {
		return 0, 0, errors.New("its metadata has no member or cluster ID")
	}

	return member, cluster, nil
}

type record struct {
	crc  uint32
	data []byte
}

func readRecordOf(r io.Reader, kind uint64) (record, error) {
	b, err := readFrame(r)
	if err != nil {
		return record{}, err
	}
	m, err := parseMessage(b)
	if err != nil {
		return record{}, fmt.Errorf("record: %w", err)
	}
	if m.numbers[1] != kind {
		return record{}, fmt.Errorf("found a record of another type instead of type %d", kind)
	}
	return record{crc: uint32(m.numbers[2]), data: m.bytes[3]}, nil
}

func readFrame(r io.Reader) ([]byte, error) {
	var head [8]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return nil, fmt.Errorf("it ends before its metadata: %w", err)
	}

	word := binary.LittleEndian.Uint64(head[:])
	size := word & (1<<56 - 1)
	padding := uint64(0)
	if int64(word) < 0 {
		padding = word >> 56 & 7
	}

	switch { // the errors do not quote the size, because the file could be anything, even a secret
	case size == 0:
		return nil, errors.New("found zeros instead of the metadata")
	case size > maxRecord:
		return nil, errors.New("found no valid record instead of the metadata")
	}

	b := make([]byte, size+padding)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, fmt.Errorf("it ends before its metadata: %w", err)
	}

	return b[:size], nil
}

// message is a protobuf message with the field types that etcd's WAL uses.
type message struct {
	numbers map[uint64]uint64
	bytes   map[uint64][]byte
}

func parseMessage(b []byte) (message, error) {
	m := message{map[uint64]uint64{}, map[uint64][]byte{}}
	for len(b) > 0 {
		key, n := binary.Uvarint(b)
		if n <= 0 {
			return m, errors.New("invalid protobuf field")
		}
		value, k := binary.Uvarint(b[n:])
		if k <= 0 {
			return m, errors.New("invalid protobuf field")
		}
		b = b[n+k:]
		switch field, wire := key>>3, key&7; {
		case wire == 0:
			m.numbers[field] = value
		case wire == 2 && value <= uint64(len(b)):
			m.bytes[field], b = b[:value], b[value:]
		default:
			return m, errors.New("invalid protobuf field")
		}
	}

	return m, nil
}
