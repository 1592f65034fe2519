package raftlog

import (
	"bufio"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
)

// Every segment begins with two records of about thirty bytes each: the checksum of the previous segments, and the
// metadata.
const (
	headBufferSize = 128 // one read gets both
	maxHeadRecord  = 4096
)

// ReadIDs returns the IDs of the member and its cluster from the start of a segment. Unlike Read, it reads only a few
// bytes, and works without knowing the version of etcd.
func ReadIDs(segment io.Reader) (member, cluster uint64, err error) {
	// The rules of 3.5 accept the frames of every version.
	d := decoder{version: Etcd35, r: bufio.NewReaderSize(segment, headBufferSize), size: math.MaxInt64}
	previous, err := d.headRecord(kindChecksum)
	if err != nil {
		return 0, 0, err
	}

	metadata, err := d.headRecord(kindMetadata)
	if err != nil {
		return 0, 0, err
	}
	if crc32.Update(previous.sum, castagnoli, metadata.data) != metadata.sum {
		return 0, 0, errors.New("the checksum of its metadata is wrong")
	}

	if err := parseMetadata(metadata.data, &member, &cluster); err != nil {
		return 0, 0, errors.New("metadata: invalid protobuf field")
	}
	if member == 0 || cluster == 0 {
		return 0, 0, errors.New("its metadata has no member or cluster ID")
	}
	return member, cluster, nil
}

// headRecord reads one of the first two records. Unlike next, it treats the end of the segment as damage.
func (d *decoder) headRecord(kind uint64) (record, error) {
	if _, err := d.r.Peek(1); err != nil { // frame does not distinguish the end of the file from zeros
		return record{}, endsEarly(err)
	}

	size, padding, err := d.frame()
	switch {
	case size > maxHeadRecord:
		return record{}, errors.New("found no valid record instead of the metadata")
	case errors.Is(err, errTorn):
		return record{}, endsEarly(io.ErrUnexpectedEOF)
	case err != nil && !errors.Is(err, errEnd):
		return record{}, endsEarly(err)
	case size == 0:
		return record{}, errors.New("found zeros instead of the metadata")
	}

	data := make([]byte, size+padding)
	if _, err := io.ReadFull(d.r, data); err != nil {
		return record{}, endsEarly(err)
	}

	r, err := parseRecord(data[:size])
	switch {
	case err != nil:
		return record{}, errors.New("record: invalid protobuf field")
	case r.kind != kind:
		return record{}, fmt.Errorf("found a record of another type instead of type %d", kind)
	}
	return r, nil
}

func endsEarly(cause error) error { return fmt.Errorf("it ends before its metadata: %w", cause) }

// parseMetadata sets the IDs that an etcdserverpb.Metadata contains.
func parseMetadata(b []byte, member, cluster *uint64) error {
	return fields(b, func(f field) {
		switch f.number {
		case 1:
			*member = f.value
		case 2:
			*cluster = f.value
		}
	})
}
