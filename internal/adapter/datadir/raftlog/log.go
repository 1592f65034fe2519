package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Etcd is a version of etcd. It selects the rules by which a log is read, because versions differ in which
// damage they repair.
type Etcd int

// These versions have different rules. Later versions follow the rules of Etcd35.
const (
	Etcd23 Etcd = iota
	Etcd34
	Etcd35
)

// Segment is a file of the WAL.
type Segment struct {
	Name   string // for messages
	Number uint64 // from the name: segment numbers are consecutive
	First  uint64 // from the name: the first entry in the segment
	Open   func() (r io.ReadCloser, size int64, err error)
}

// ParseName parses the name of a segment as etcd does.
func ParseName(name string) (number, first uint64, ok bool) {
	if len(name) < 4 || name[len(name)-4:] != ".wal" {
		return 0, 0, false
	}
	_, err := fmt.Sscanf(name, "%016x-%016x.wal", &number, &first)
	return number, first, err == nil
}

// Mark is a position in a log, such as that of a snapshot: a raft index and its term.
type Mark struct{ Index, Term uint64 }

// Log is the content of a WAL.
type Log struct {
	Node, Cluster uint64 // the member that writes it, 0 if no segment has the IDs
	Term, Commit  uint64 // of the last hard state
	// Sum is the checksum of all records up to the end of the log. The next record that
	// etcd writes continues it.
	Sum uint32

	version           Etcd
	segments          []segment
	snapshots         []Mark
	hasState          bool
	padded            bool // see decoder
	rangeCount        int  // of all segments
	changes           changes
	v2                v2Requests
	mayHaveClientData bool // see Stored
	lastEntry         Mark // the last entry
	vote              uint64
	end               end
	stop              *stop
}

// segment is the content of one file.
type segment struct {
	Segment
	metadata []byte
	ranges   []entryRange // the indexes of its entries

	// unknownTypeErr is the error for the segment's first record of an unknown type. etcd ignores such a record
	// if the segment precedes the snapshot that it loads.
	unknownTypeErr error
}

// entryRange is a range of entries with consecutive indexes.
type entryRange struct{ from, to uint64 }

// stop says where and why reading ended before the end of the log.
type stop struct {
	segment int
	at      int64
	err     error
}

// maxRanges is the maximum number of entry ranges. A range begins with each segment, and whenever a new leader
// replaces entries.
const maxRanges = 1 << 18

// Read reads a whole WAL, up to budget bytes. It returns an error if a file cannot be opened. Invalid content
// is not an error here: OpenAt reports it.
func Read(segments []Segment, etcd Etcd, budget int64) (*Log, error) {
	l := &Log{version: etcd}
	d := &decoder{version: etcd}
	for _, s := range segments {
		l.segments = append(l.segments, segment{Segment: s})
	}

	for i := range l.segments {
		n, err := l.readSegment(d, i, budget)
		budget -= n
		if err != nil || l.stop != nil {
			return l, err
		}
	}

	return l, nil
}

func (l *Log) readSegment(d *decoder, i int, budget int64) (read int64, err error) {
	r, size, err := l.segments[i].Open()
	if err != nil {
		return 0, err
	}
	defer r.Close()

	d.open(r, size, i == len(l.segments)-1)
	for {
		rec, err := d.next()
		if err == nil {
			err = l.add(&l.segments[i], rec, d)
		}
		if err == nil && d.at > budget {
			err = ErrTooMuch
		}
		if err == nil {
			l.Sum = d.sum
			l.end = end{i, d.at}
			l.padded = d.padded
		}
		switch {
		case errors.Is(err, errEnd):
			return d.at, nil
		case err != nil:
			l.stop = &stop{i, d.at, err}
			return d.at, nil
		}
	}
}

func (l *Log) add(s *segment, r record, d *decoder) error {
	switch r.kind {
	case kindEntry:
		e, err := parseEntry(r.data)
		if err != nil {
			return err
		}
		l.changes.add(e, l.Commit)
		l.v2.add(e)
		l.mayHaveClientData = l.mayHaveClientData || mayStoreClientData(e)
		l.lastEntry = Mark{e.index, e.term}
		return l.addEntryIndex(s, e.index)
	case kindState:
		return l.readHardState(r.data)
	case kindMetadata:
		return l.readMetadata(s, r.data)
	case kindChecksum:
		if d.sum != 0 && d.sum != r.sum {
			return errors.New("it does not continue the record before it")
		}
		d.sum = r.sum
		return nil
	case kindSnapshot:
		return l.readSnapshotRecord(r.data)
	}

	if s.unknownTypeErr == nil {
		s.unknownTypeErr = fmt.Errorf("%q: the record before byte %d: its type is unknown", s.Name, d.at)
	}

	return nil
}

func (l *Log) addEntryIndex(s *segment, index uint64) error {
	if n := len(s.ranges); n > 0 && s.ranges[n-1].to+1 == index {
		s.ranges[n-1].to = index
		return nil
	}
	l.rangeCount++
	if l.rangeCount > maxRanges {
		return ErrTooMuch
	}
	s.ranges = append(s.ranges, entryRange{index, index})
	return nil
}

func (l *Log) readHardState(b []byte) error {
	l.Term = 0
	l.vote = 0
	l.Commit = 0
	l.hasState = false
	return fields(b, func(f field) {
		l.hasState = l.hasState || f.value != 0
		switch f.number {
		case 1:
			l.Term = f.value
		case 2:
			l.vote = f.value
		case 3:
			l.Commit = f.value
		}
	})
}

func (l *Log) readMetadata(s *segment, b []byte) error {
	if len(b) > 1<<10 {
		return ErrTooMuch
	}

	if s.metadata != nil && !bytes.Equal(s.metadata, b) {
		return errors.New("it belongs to another member")
	}

	s.metadata = bytes.Clone(b)
	return parseMetadata(b, &l.Node, &l.Cluster)
}

// maxSnapshotRecords is the maximum number of snapshot records that are kept. etcd loads one of the newest.
const maxSnapshotRecords = 1 << 16

func (l *Log) readSnapshotRecord(b []byte) error {
	var m Mark
	if len(l.snapshots) >= maxSnapshotRecords {
		l.snapshots = slices.Delete(l.snapshots, 0, maxSnapshotRecords/2)
	}

	err := fields(b, func(f field) {
		switch f.number {
		case 1:
			m.Index = f.value
		case 2:
			m.Term = f.value
		}
	})

	l.snapshots = append(l.snapshots, m)
	return err
}

// Valid returns the positions of the snapshots that etcd may load, oldest first: those that the log records,
// and whose index is committed (wal.ValidSnapshotEntries).
func (l *Log) Valid() []Mark {
	return filter.Drop(l.snapshots, func(m Mark) bool { return m.Index > l.Commit })
}

// Unread reports whether the log is too large for this package, so that a part of it was not read.
func (l *Log) Unread() bool { return l.stop != nil && errors.Is(l.stop.err, ErrTooMuch) }

// Whole reports whether the log was read completely. A partially written record counts as its end.
func (l *Log) Whole() bool { return l.stop == nil || errors.Is(l.stop.err, errTorn) }

// Unused reports whether the log has no entry, no snapshot and no state, such as a vote.
func (l *Log) Unused() bool {
	taken := slices.ContainsFunc(l.snapshots, func(m Mark) bool { return m != Mark{} })
	return l.Whole() && len(l.segments) == 1 && l.lastEntry == Mark{} && !l.hasState && !taken
}

// Led reports whether the cluster has ever had a leader, which is the case if the log contains a snapshot or
// an entry of a term above 1. Entries of term 1 prove nothing, because each initial member writes them by
// itself.
func (l *Log) Led() bool {
	return l.lastEntry.Term > 1 || slices.ContainsFunc(l.snapshots, func(m Mark) bool { return m != Mark{} })
}

// First returns the index of the first entry of the log, according to the name of the first segment.
func (l *Log) First() uint64 {
	if len(l.segments) == 0 {
		return 0
	}
	return l.segments[0].First
}

// Last returns the index of the last entry that was read, or of the last snapshot record if that is higher.
func (l *Log) Last() uint64 {
	last := l.lastEntry.Index
	for _, m := range l.Valid() {
		last = max(last, m.Index)
	}
	return last
}
