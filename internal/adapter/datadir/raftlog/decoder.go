package raftlog

import (
	"bufio"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// These are the types of WAL records. A record is a protobuf message (walpb.Record)
// after an 8 byte length field, little endian. The low 56 bits are the length. If the
// field is negative, bits 56 to 58 are the number of padding bytes after the record.
const (
	kindMetadata = 1
	kindEntry    = 2
	kindState    = 3
	kindChecksum = 4
	kindSnapshot = 5
)

const (
	frameSize  = 8
	sectorSize = 512

	// maxRecord limits the memory for a record. Longer records may be intact. etcd warns about requests
	// above 10 MB.
	maxRecord = 64 << 20
	// etcd 3.4 does not repair a truncated record of maxRecord34 bytes or more. An intact record of that
	// length is not reported as damage, whatever the version, because etcd 3.5 can read it.
	maxRecord34 = 10 << 20
	// maxAlloc is roughly the record length at which etcd 2.3 panics, because Go cannot allocate the buffer.
	maxAlloc = 1 << 46
)

var (
	errEnd     = errors.New("the segment ends")
	errTorn    = errors.New("it is truncated")
	errLength  = errors.New("its length is invalid")
	errMessage = errors.New("it is not a valid protobuf message")

	// ErrTooMuch is the error for a log that is too large to read completely. It may be
	// intact.
	ErrTooMuch = errors.New("too large to read: this is a limit of elastic-etcd, not damage")
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

type record struct {
	kind uint64
	sum  uint32
	data []byte // valid until the next record
}

// decoder reads the records of consecutive segments.
type decoder struct {
	version Etcd
	sum     uint32 // checksum of the data of all records so far
	r       *bufio.Reader
	size    int64 // of the segment
	at      int64 // offset of the next record
	last    bool  // no segment follows
	buf     []byte
	// padded is true once a record with padding has been read. With etcd 3, the first record of each segment
	// always has padding. etcd 2.3 never pads.
	padded bool
}

func (d *decoder) open(r io.Reader, size int64, last bool) {
	if d.r == nil {
		d.r = bufio.NewReaderSize(nil, 1<<18)
	}
	d.r.Reset(r)
	d.size = size
	d.at = 0
	d.last = last
}

// next reads and checks a record. Its errors are:
//
//   - errEnd at the end of the segment
//   - errTorn for a partial write, which etcd repairs at the end of the log
//   - ErrTooMuch
//   - errors of the reader
//   - damage that would crash etcd
func (d *decoder) next() (record, error) {
	var r record
	size, padding, err := d.frame()
	if err == nil {
		r, err = d.record(size, padding)
	}
	if errors.Is(err, errTorn) && d.version == Etcd34 && size+padding >= maxRecord34 {
		err = errLength
	}
	return r, err
}

// record reads and checks what follows a length.
func (d *decoder) record(size, padding int64) (record, error) {
	data, err := d.read(size + padding)
	if err != nil {
		return record{}, err
	}

	r, err := parseRecord(data[:size])
	if err == nil && r.kind != kindChecksum {
		d.sum = crc32.Update(d.sum, castagnoli, r.data)
		if d.sum != r.sum {
			err = errors.New("its checksum is wrong")
		}
	}

	if err != nil {
		if d.isTorn(data) {
			err = errTorn
		}
		return record{}, err
	}

	d.at += frameSize + size + padding
	return r, nil
}

// frame reads the length of a record and of its padding.
func (d *decoder) frame() (size, padding int64, err error) {
	var head [frameSize]byte
	switch _, err := io.ReadFull(d.r, head[:]); {
	case errors.Is(err, io.EOF):
		return 0, 0, errEnd
	case errors.Is(err, io.ErrUnexpectedEOF):
		return 0, 0, errTorn
	case err != nil:
		return 0, 0, err
	}

	word := binary.LittleEndian.Uint64(head[:])
	size = int64(word & (1<<56 - 1))
	if int64(word) < 0 {
		d.padded = true
		padding = int64(word >> 56 & 7)
	}

	return size, padding, d.checkLength(word, size, padding)
}

// checkLength checks a length by the rules of the etcd version. Zero marks the end of the
// written part, because segments are preallocated.
func (d *decoder) checkLength(word uint64, size, padding int64) error {
	invalidFor23 := int64(word) < 0 || size > maxAlloc
	switch {
	case word == 0:
		return errEnd
	case d.version == Etcd23 && invalidFor23:
		return errLength
	case size > d.size-d.at-padding:
		return errTorn
	case size > maxRecord:
		return ErrTooMuch
	}
	return nil
}

func (d *decoder) read(n int64) ([]byte, error) {
	if int64(cap(d.buf)) < n {
		d.buf = make([]byte, n+n/8) // leave room for the next records, which often differ by a few bytes
	}
	b := d.buf[:n]
	_, err := io.ReadFull(d.r, b)
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errTorn
	}
	return b, err
}

// isTorn reports whether a record was written only partly, which leaves a sector of
// zeros. etcd 3 checks that in the last segment, etcd 2.3 never.
func (d *decoder) isTorn(data []byte) bool {
	if !d.last || d.version == Etcd23 {
		return false
	}
	for at := d.at + frameSize; len(data) > 0; {
		n := min(sectorSize-at%sectorSize, int64(len(data)))
		if isAllZeros(data[:n]) {
			return true
		}
		at += n
		data = data[n:]
	}
	return false
}

func isAllZeros(b []byte) bool {
	return !slices.ContainsFunc(b, func(c byte) bool { return c != 0 })
}

func parseRecord(b []byte) (r record, err error) {
	err = fields(b, func(f field) {
		switch f.number {
		case 1:
			r.kind = f.value
		case 2:
			r.sum = uint32(f.value)
		case 3:
			r.data = f.bytes
		}
	})
	return r, err
}

// field is one field of a protobuf message. A fixed-size field has neither value nor bytes: etcd's log has none.
type field struct {
	number uint64
	value  uint64
	bytes  []byte
}

// fields calls do for each field of a message. A group counts as damage, because etcd writes none.
// It does not use protofield.Cut, which accepts groups, and would parse each field of the log twice.
func fields(b []byte, do func(field)) error {
	for len(b) > 0 {
		tag, size := protowire.ConsumeVarint(b)
		f := field{number: tag >> 3}
		if size < 0 || f.number == 0 {
			return errMessage
		}
		b = b[size:]

		switch kind := protowire.Type(tag & 7); kind {
		case protowire.VarintType:
			f.value, size = protowire.ConsumeVarint(b)
		case protowire.BytesType:
			f.bytes, size = protowire.ConsumeBytes(b)
		case protowire.Fixed32Type, protowire.Fixed64Type:
			size = protowire.ConsumeFieldValue(0, kind, b)
		default:
			return errMessage
		}
		if size < 0 {
			return errMessage
		}

		do(f)
		b = b[size:]
	}
	return nil
}
