package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
)

// OpenAt returns the index of the last entry that etcd has after it loads the snapshot at m and replays
// the log from there. The zero Mark means no snapshot. It returns an error if etcd would crash. Parts that
// were too large to read are assumed to be intact.
func (l *Log) OpenAt(m Mark) (last uint64, err error) {
	from, err := l.findSegment(m.Index)
	if err == nil {
		err = l.fatalReadError(from)
	}

	if err != nil || !l.Whole() {
		return math.MaxUint64, err
	}

	if err := l.checkSameMetadata(from); err != nil {
		return 0, err
	}

	if l.version == Etcd23 && !slices.Contains(l.snapshots, m) {
		return 0, fmt.Errorf("the WAL has no record of the snapshot of entry %d", m.Index)
	}

	if last, err = l.lastFrom(from, m.Index); err != nil {
		return 0, err
	}

	commitOutOfRange := l.Commit < m.Index || l.Commit > last
	if l.hasState && commitOutOfRange {
		return 0, fmt.Errorf("entry %d is committed, but the WAL ends with entry %d", l.Commit, last)
	}

	return last, nil
}

// End returns the index and term of the last entry, for an etcd that loads the snapshot at m. If no entry
// follows the snapshot, it returns m.
func (l *Log) End(m Mark) (Mark, error) {
	last, err := l.OpenAt(m)
	switch {
	case err != nil:
		return Mark{}, err
	case last == l.lastEntry.Index:
		return l.lastEntry, nil
	case last == m.Index:
		return m, nil
	}
	return Mark{}, errors.New("the end of the WAL was not read")
}

// findSegment returns the segment that contains the entry after index.
func (l *Log) findSegment(index uint64) (int, error) {
	from := -1
	for i, s := range l.segments {
		if s.First <= index {
			from = i
		}
	}

	if from < 0 {
		return 0, fmt.Errorf("the WAL begins with entry %d, and no snapshot has the entries before it", l.First())
	}

	for i := from + 1; i < len(l.segments); i++ {
		if before := l.segments[i-1].Number; before != 0 && l.segments[i].Number != before+1 {
			return 0, fmt.Errorf("a segment is missing before %q", l.segments[i].Name)
		}
	}

	return from, nil
}

// fatalReadError returns why reading stopped, if an etcd that starts at segment from would
// crash there.
func (l *Log) fatalReadError(from int) error {
	for _, s := range l.segments[from:] {
		if s.unknownTypeErr != nil {
			return s.unknownTypeErr
		}
	}

	s := l.stop
	skipsEarlierDamage := s != nil && l.skipsBeforeSnapshot(s.err)
	switch {
	case s == nil, errors.Is(s.err, ErrTooMuch):
		return nil
	case s.segment < from && skipsEarlierDamage:
		return nil // etcd does not read that far
	case errors.Is(s.err, errTorn) && s.segment == len(l.segments)-1:
		return nil // etcd truncates the log there
	}

	return fmt.Errorf("%q: the record at byte %d: %w", l.segments[s.segment].Name, s.at, s.err)
}

// skipsBeforeSnapshot reports whether etcd tolerates this error in a segment before its snapshot.
func (l *Log) skipsBeforeSnapshot(err error) bool {
	return l.version == Etcd23 || errors.Is(err, errTorn)
}

func (l *Log) checkSameMetadata(from int) error {
	var metadata []byte
	for _, s := range l.segments[from:] {
		if metadata != nil && s.metadata != nil && !bytes.Equal(metadata, s.metadata) {
			return fmt.Errorf("%q belongs to another member than the segment before it", s.Name)
		}
		if metadata == nil {
			metadata = s.metadata
		}
	}

	if l.Node == 0 || l.Cluster == 0 {
		return errors.New("the WAL has no member or cluster ID")
	}

	return nil
}

// lastFrom returns the index of the last entry that etcd reads if it loads a snapshot with the given index,
// and continues at the segment from. It fails if the indexes have a gap. They may go backwards, because a new
// leader replaces entries.
func (l *Log) lastFrom(from int, snapshot uint64) (uint64, error) {
	last := snapshot
	for _, s := range l.segments[from:] {
		for _, r := range s.ranges {
			if r.to <= snapshot {
				continue
			}
			if first := max(r.from, snapshot+1); first > last+1 {
				return 0, fmt.Errorf("%q: entry %d follows entry %d", s.Name, first, last)
			}
			last = r.to
		}
	}

	return last, nil
}
