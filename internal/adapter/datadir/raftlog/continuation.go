package raftlog

import (
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"
)

// Sequel is the writer of a continuation segment, which a recovery or a restore adds to the WAL. In that
// segment, the log continues at a higher index and term. The segment begins with a record of the snapshot
// that etcd currently loads, under a new index and term. etcd therefore reads no entry from the earlier
// segments, so the entries that etcd still needs must be copied into the new segment with Carry.
type Sequel struct {
	// Name is the file name of the new segment. Previous names the segment before it, and the offset at which
	// the caller must truncate that segment.
	Name     string
	Previous Tail
	// Last is the index of the last entry so far.
	Last uint64
	// Keep is the ID of a member that must stay in the cluster: Carry does not copy the entry that removes
	// this member. Zero means no such member.
	Keep uint64

	log      *Log
	from, to Mark
	w        io.Writer
	e        encoder
	err      error // the first error from w
}

// Padded reports whether etcd 3 has written to the log, which shows in the padding of its records. A
// continuation segment can be added only to such a log.
func (l *Log) Padded() bool { return l.padded }

// Sequel returns a writer that writes a continuation segment to w. The parameter from is the snapshot that
// etcd currently loads, or zero for none. The parameter to is the new index and term of that snapshot, and
// members is the encoded raftpb.ConfState in it.
func (l *Log) Sequel(w io.Writer, from, to Mark, members []byte) (*Sequel, error) {
	if l.end.segment != len(l.segments)-1 || l.segments[l.end.segment].metadata == nil {
		return nil, errIncompleteSegment
	}

	previous := l.segments[l.end.segment]
	s := &Sequel{
		Name:     fmt.Sprintf("%016x-%016x.wal", previous.Number+1, to.Index),
		Previous: Tail{Segment: previous.Name, At: l.end.at},
		Last:     to.Index,
		log:      l,
		from:     from,
		to:       to,
		w:        w,
		e:        encoder{sum: l.Sum},
	}
	s.e.record(kindChecksum, nil)
	s.e.record(kindMetadata, previous.metadata)
	s.e.record(kindSnapshot, slices.Concat(varintField(1, to.Index), varintField(2, to.Term), bytesField(3, members)))
	return s, nil
}

// Carry copies entries from the old log into the new segment, where they get new indexes. It copies those
// after the old snapshot and up to the index last, whether or not they are committed. For each request it
// calls revise, which returns the request to write instead, or nil to omit the entry. The parameter applied
// is the old index of the last entry that the database contains, and Carry returns the corresponding new
// index.
func (s *Sequel) Carry(applied, last uint64, revise func(index uint64, request []byte) []byte) (uint64, error) {
	now := s.Last
	err := s.log.each(s.from, func(e entry) error {
		switch {
		case e.index > last, s.removesKept(e):
		case e.kind != entryNormal:
			s.add(e.kind, e.data)
		default:
			if request := revise(e.index, e.data); len(request) > 0 {
				s.Request(request)
			}
		}

		if e.index <= applied {
			now = s.Last
		}

		return s.err
	})

	return now, err
}

func (s *Sequel) removesKept(e entry) bool {
	if s.Keep == 0 || e.kind != entryConfChange {
		return false
	}
	c, is := confChange(e.data)
	return is && c.Kind == RemoveMember && c.Member == s.Keep
}

// Request adds an entry with an encoded client request.
func (s *Sequel) Request(request []byte) { s.add(entryNormal, request) }

// Change adds a membership change.
func (s *Sequel) Change(c Change) { s.add(entryConfChange, confChangeOf(c.Kind, c.Member, c.JSON)) }

func (s *Sequel) add(kind uint64, data []byte) {
	s.Last++
	s.e.entry(kind, s.to.Term, s.Last, data)
	if len(s.e.out) >= 1<<20 {
		s.flush()
	}
}

// Commit ends the segment with a hard state that commits all its entries.
func (s *Sequel) Commit() error {
	s.e.record(kindState, slices.Concat(varintField(1, s.to.Term), varintField(2, 0), varintField(3, s.Last)))
	s.flush()
	return s.err
}

func (s *Sequel) flush() {
	if s.err == nil {
		_, s.err = s.w.Write(s.e.out)
	}
	s.e.out = s.e.out[:0]
}

var errChanged = errors.New("the WAL has changed since it was read")

// each reads the log again, and calls do for the entries after a snapshot in their order. It skips the
// entries that a later leader has replaced.
func (l *Log) each(snapshot Mark, do func(entry) error) error {
	last, err := l.OpenAt(snapshot)
	if err != nil {
		return err
	}

	from, _ := l.findSegment(snapshot.Index) // OpenAt has found it
	d := &decoder{version: l.version}
	next := snapshot.Index + 1
	for i, ends := range l.replacedAt(from, snapshot.Index) {
		run := -1
		previous := uint64(0)
		err := l.entriesOf(d, from+i, func(e entry) error {
			if run < 0 || e.index != previous+1 {
				run++
			}
			previous = e.index
			if run >= len(ends) || e.index != next || e.index >= ends[run] {
				return nil
			}
			next++
			return do(e)
		})
		if err != nil {
			return err
		}
	}

	if next != last+1 {
		return errChanged
	}

	return nil
}

// replacedAt finds the entries that a later leader has replaced. For each segment that etcd reads, and each
// range of consecutive entries in that segment, it returns the first index that a later range writes again.
func (l *Log) replacedAt(from int, snapshot uint64) [][]uint64 {
	all := make([][]uint64, len(l.segments)-from)
	least := uint64(math.MaxUint64)
	for i, s := range slices.Backward(l.segments[from:]) {
		all[i] = make([]uint64, len(s.ranges))
		for j, r := range slices.Backward(s.ranges) {
			all[i][j] = least
			if r.to > snapshot {
				least = min(least, r.from)
			}
		}
	}
	return all
}

// entriesOf calls do for each entry in a segment.
func (l *Log) entriesOf(d *decoder, segment int, do func(entry) error) error {
	f, size, err := l.segments[segment].Open()
	if err != nil {
		return err
	}
	defer f.Close()

	d.open(f, size, segment == len(l.segments)-1)
	for {
		r, err := d.next()
		switch {
		case errors.Is(err, errEnd), errors.Is(err, errTorn):
			return nil
		case err != nil:
			return err
		case r.kind == kindChecksum:
			d.sum = r.sum
		case r.kind == kindEntry:
			e, _ := parseEntry(r.data) // Read has parsed it
			if err := do(e); err != nil {
				return err
			}
		}
	}
}

// These functions encode the InternalRaftRequest (raft_internal.proto) that etcd 3 writes to its log for a
// client request.

// CreateKey returns the request that writes a key if the cluster does not have it.
func CreateKey(key, value string) []byte {
	absent := slices.Concat(bytesField(3, []byte(key)), varintField(4, 0)) // its version is 0
	put := slices.Concat(bytesField(1, []byte(key)), bytesField(2, []byte(value)))
	return request(6, slices.Concat(bytesField(1, absent), bytesField(2, bytesField(2, put))))
}

// RaiseCorrupt returns the request that raises the alarm CORRUPT for a member.
func RaiseCorrupt(member uint64) []byte {
	return request(10, slices.Concat(varintField(1, 1), varintField(2, member), varintField(3, 2)))
}

// request encodes a request by the user root, who exists in every cluster that has authentication enabled.
// Its auth revision is the highest possible, so that etcd never rejects it as outdated.
func request(kind protowire.Number, body []byte) []byte {
	header := slices.Concat(varintField(1, 1), bytesField(2, []byte("root")), varintField(3, math.MaxUint64))
	return slices.Concat(bytesField(kind, body), bytesField(100, header))
}
