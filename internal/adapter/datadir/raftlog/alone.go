package raftlog

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// end is the position after the last valid record.
type end struct {
	segment int
	at      int64
}

// Tail holds the bytes to write at the end of a log, and their offset. At that offset, the file contains
// zeros or a partial record.
type Tail struct {
	Segment string // name
	At      int64
	Bytes   []byte
}

// errIncompleteSegment is the error for a log to which nothing can be added.
var errIncompleteSegment = errors.New("the last segment of the WAL is incomplete")

// Alone encodes the WAL records that turn the cluster into a single-member cluster of this member, and commit
// the whole log. The caller appends them to the WAL. The parameter last is the index of the last entry, as
// returned by OpenAt, and others are the IDs of the other members.
//
// Like etcd's --force-new-cluster, Alone writes one removal entry for each of the other members. A hard state
// follows that commits these entries, and with them all earlier ones. etcd itself would drop the entries that
// it does not know to be committed, and so could lose acknowledged writes on a former follower. With these
// records, etcd starts without that flag.
//
// A learner is promoted first: promotion is the JSON of that change, or nil for a voter. The parameter
// requests holds encoded client requests, such as those of CreateKey, which are appended after the membership
// changes. They are omitted from a log of etcd 2.3, which has a different request format.
func (l *Log) Alone(last uint64, promotion []byte, others []uint64, requests ...[]byte) (Tail, error) {
	if l.end.segment != len(l.segments)-1 || l.segments[l.end.segment].metadata == nil {
		return Tail{}, errIncompleteSegment
	}

	e := encoder{sum: l.Sum, unpadded: !l.padded}
	term, vote := l.Term, l.vote
	if l.lastEntry.Term > term { // the hard state of a new term was lost with the end of the log
		term = l.lastEntry.Term
		vote = 0
	}

	if promotion != nil {
		last++
		e.change(term, last, AddMember, l.Node, promotion)
	}

	for _, id := range others {
		last++
		e.change(term, last, RemoveMember, id, nil)
	}

	if !l.padded {
		requests = nil
	}

	for _, r := range requests {
		last++
		e.entry(entryNormal, term, last, r)
	}

	e.record(kindState, slices.Concat(varintField(1, term), varintField(2, vote), varintField(3, last)))
	return Tail{Segment: l.segments[l.end.segment].Name, At: l.end.at, Bytes: e.out}, nil
}

// encoder writes records as etcd does (wal/encoder.go).
type encoder struct {
	sum uint32
	out []byte

	// unpadded omits the padding of records, as etcd 2.3 does. If the data has no snapshot, the missing padding
	// is the only sign that etcd 2.3 wrote it, so new records must not be padded either.
	unpadded bool
}

func (e *encoder) change(term, index uint64, kind ChangeKind, member uint64, context []byte) {
	e.entry(entryConfChange, term, index, confChangeOf(kind, member, context))
}

func confChangeOf(kind ChangeKind, member uint64, context []byte) []byte {
	c := slices.Concat(varintField(1, 0), varintField(2, uint64(kind)), varintField(3, member))
	if context != nil {
		c = append(c, bytesField(4, context)...)
	}
	return c
}

func (e *encoder) entry(kind, term, index uint64, data []byte) {
	e.record(kindEntry, slices.Concat(varintField(1, kind), varintField(2, term), varintField(3, index), bytesField(4, data)))
}

func (e *encoder) record(kind uint64, data []byte) {
	e.sum = crc32.Update(e.sum, castagnoli, data)
	r := slices.Concat(varintField(1, kind), varintField(2, uint64(e.sum)))
	if data != nil {
		r = append(r, bytesField(3, data)...)
	}
	word := uint64(len(r))
	padding := (frameSize - len(r)%frameSize) % frameSize
	if padding > 0 && !e.unpadded {
		word |= uint64(0x80|padding) << 56
		r = append(r, make([]byte, padding)...)
	}
	e.out = append(binary.LittleEndian.AppendUint64(e.out, word), r...)
}

// varintField returns a numeric field of a protobuf message.
func varintField(field protowire.Number, value uint64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), value)
}

// bytesField returns a bytes field of a protobuf message.
func bytesField(field protowire.Number, b []byte) []byte {
	return append(lengthOf(field, int64(len(b))), b...)
}

// lengthOf returns the beginning of a bytes field of a protobuf message.
func lengthOf(field protowire.Number, size int64) []byte {
	return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.BytesType), uint64(size))
}
