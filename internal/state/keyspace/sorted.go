package keyspace

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"
)

// runSize is about how many bytes of keys and values a Sorter keeps in memory.
const runSize = 4 << 20

// costPerKey is what a decoded key takes beyond its name and its value.
const costPerKey = 200

// Scratch is a temporary file in which each byte is written once.
type Scratch interface {
	io.ReaderAt
	io.WriterAt
}

// Sorter turns changes, in the order of their revisions, into the keys that remain, in the order of their names. What
// does not fit into its memory goes to the scratch file, in sorted runs.
type Sorter struct {
	Scratch Scratch // if nil, all stays in memory

	latest map[string]*mvccpb.KeyValue // nil for a deletion
	size   int                         // of latest
	runs   []*io.SectionReader         // the oldest first
	end    int64                       // of the last run
}

// Set replaces a key, or deletes it if kv is nil.
func (s *Sorter) Set(key []byte, kv *mvccpb.KeyValue) error {
	if s.latest == nil {
		s.latest = map[string]*mvccpb.KeyValue{}
	}
	if old, exists := s.latest[string(key)]; exists {
		s.size -= len(old.GetValue())
	} else {
		s.size += 2*len(key) + costPerKey
	}
	s.latest[string(key)] = kv

	if s.size += len(kv.GetValue()); s.size < runSize || s.Scratch == nil {
		return nil
	}
	return s.writeRun()
}

// writeRun writes the name and the row of each key, each after its length. A deletion has an empty row.
func (s *Sorter) writeRun() error {
	file := io.NewOffsetWriter(s.Scratch, s.end)
	w := bufio.NewWriterSize(file, 256<<10)
	var record []byte
	for _, key := range slices.Sorted(maps.Keys(s.latest)) {
		kv := s.latest[key]
		record = append(binary.AppendUvarint(record[:0], uint64(len(key))), key...)
		record = binary.AppendUvarint(record, uint64(proto.Size(kv)))
		record, _ = proto.MarshalOptions{}.MarshalAppend(record, kv) // it has no field that can be invalid
		w.Write(record)
	}
	err := w.Flush()

	size, _ := file.Seek(0, io.SeekCurrent) // cannot fail
	s.runs = append(s.runs, io.NewSectionReader(s.Scratch, s.end, size))
	s.end += size
	s.size = 0
	clear(s.latest)
	return err
}

// Each calls do for the keys in their order. It stops at the first error.
func (s *Sorter) Each(do func(*mvccpb.KeyValue) error) error {
	if len(s.runs) > 0 {
		if err := s.writeRun(); err != nil {
			return err
		}
		return s.merge(do)
	}

	for _, key := range slices.Sorted(maps.Keys(s.latest)) {
		if kv := s.latest[key]; kv != nil {
			if err := do(kv); err != nil {
				return err
			}
		}
	}
	return nil
}

// cursor is a run that has been read up to the row of a key. Rows can be large, so only one is in memory at a time.
type cursor struct {
	*bufio.Reader
	age int
	key []byte
}

func (c *cursor) next(into []byte) ([]byte, error) {
	size, err := binary.ReadUvarint(c)
	if err != nil {
		return nil, err
	}
	into = slices.Grow(into[:0], int(size))[:size]
	_, err = io.ReadFull(c, into)
	return into, err
}

func (s *Sorter) merge(do func(*mvccpb.KeyValue) error) error {
	var queue []*cursor // the last has the least key, and of equal keys the latest
	advance := func(c *cursor) (err error) {
		switch c.key, err = c.next(c.key); {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}
		i, _ := slices.BinarySearchFunc(queue, c, func(a, b *cursor) int { return cmp.Or(bytes.Compare(b.key, a.key), b.age-a.age) })
		queue = slices.Insert(queue, i, c)
		return nil
	}

	for i, run := range s.runs {
		if err := advance(&cursor{Reader: bufio.NewReaderSize(io.NewSectionReader(run, 0, run.Size()), 16<<10), age: -i}); err != nil {
			return err
		}
	}

	var previous, row []byte
	for len(queue) > 0 {
		c := queue[len(queue)-1]
		queue = queue[:len(queue)-1]

		var err error
		if row, err = c.next(row); err == nil && len(row) > 0 && !bytes.Equal(c.key, previous) {
			kv := &mvccpb.KeyValue{}
			if err = proto.Unmarshal(row, kv); err == nil {
				err = do(kv)
			}
		}
		previous = append(previous[:0], c.key...)
		if err := cmp.Or(err, advance(c)); err != nil {
			return err
		}
	}
	return nil
}
