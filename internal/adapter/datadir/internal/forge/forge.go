// Package forge builds valid and damaged WAL segments and snapshot files for the tests of datadir and its
// subpackages. It also loads the sample data that real etcd servers wrote.
package forge

import (
	"archive/tar"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// These are the types of WAL records.
const (
	Metadata = 1
	Entry    = 2
	State    = 3
	Checksum = 4
	Snapshot = 5
)

// WAL builds a segment.
type WAL struct {
	Bytes    []byte
	Unpadded bool // as etcd 2.3 writes it
	sum      uint32
	head     []byte
}

// NewWAL begins the first segment of a member's WAL.
func NewWAL(member, cluster uint64) *WAL {
	return (&WAL{head: head(member, cluster)}).begin()
}

// NewWAL23 begins the first segment of an etcd 2.3 WAL.
func NewWAL23(member, cluster uint64) *WAL {
	return (&WAL{head: head(member, cluster), Unpadded: true}).begin()
}

func head(member, cluster uint64) []byte { return slices.Concat(Number(1, member), Number(2, cluster)) }

// Next begins the next segment.
func (w *WAL) Next() *WAL { return (&WAL{sum: w.sum, head: w.head, Unpadded: w.Unpadded}).begin() }

// NextOf begins the next segment with the IDs of another member.
func (w *WAL) NextOf(member, cluster uint64) *WAL {
	return (&WAL{sum: w.sum, head: head(member, cluster), Unpadded: w.Unpadded}).begin()
}

func (w *WAL) begin() *WAL {
	w.Frame(slices.Concat(Number(1, Checksum), Number(2, uint64(w.sum))))
	return w.Record(Metadata, w.head)
}

// Record adds a record.
func (w *WAL) Record(kind uint64, data []byte) *WAL {
	w.sum = crc32.Update(w.sum, castagnoli, data)
	return w.Frame(slices.Concat(Number(1, kind), Number(2, uint64(w.sum)), Bytes(3, data)))
}

// Frame adds bytes with the framing of a record. For etcd 3 it pads them to eight
// bytes.
func (w *WAL) Frame(b []byte) *WAL {
	word := uint64(len(b))
	if pad := (8 - len(b)%8) % 8; pad != 0 && !w.Unpadded {
		word |= uint64(0x80|pad) << 56
		b = append(b, make([]byte, pad)...)
	}
	w.Bytes = append(binary.LittleEndian.AppendUint64(w.Bytes, word), b...)
	return w
}

// Entries adds normal entries with these indexes.
func (w *WAL) Entries(from, to uint64) *WAL {
	for i := from; i <= to; i++ {
		w.Entry(0, i, fmt.Appendf(nil, "entry %d", i))
	}
	return w
}

// Entry adds an entry. Kind 0 is a normal entry, kind 1 a membership change.
func (w *WAL) Entry(kind, index uint64, data []byte) *WAL {
	return w.Record(Entry, slices.Concat(Number(1, kind), Number(2, 1), Number(3, index), Bytes(4, data)))
}

// Commit adds a hard state.
func (w *WAL) Commit(index uint64) *WAL {
	return w.Record(State, slices.Concat(Number(1, 1), Number(2, 7), Number(3, index)))
}

// Snapshot adds a snapshot record.
func (w *WAL) Snapshot(index, term uint64) *WAL {
	return w.Record(Snapshot, slices.Concat(Number(1, index), Number(2, term)))
}

// Change adds a membership change: 0 adds a member, 1 removes it, 2 updates it, 3 adds
// a learner.
func (w *WAL) Change(index, kind, member uint64, json string) *WAL {
	return w.Entry(1, index, slices.Concat(Number(1, 99), Number(2, kind), Number(3, member), Bytes(4, []byte(json))))
}

// Allocated adds zeros, as in a preallocated segment.
func (w *WAL) Allocated() *WAL {
	w.Bytes = append(w.Bytes, make([]byte, 4096)...)
	return w
}

// Name returns the file name of a segment.
func Name(number, first uint64) string { return fmt.Sprintf("%016x-%016x.wal", number, first) }

// SnapFile returns a snapshot file.
func SnapFile(index, term uint64, store string) string {
	data := slices.Concat(Bytes(1, []byte(store)), Bytes(2, slices.Concat(Number(2, index), Number(3, term))))
	return string(slices.Concat(Number(1, uint64(crc32.Checksum(data, castagnoli))), Bytes(2, data)))
}

// Store returns a v2 store with the version of the cluster and the members. The map members holds two JSON
// values for each member ID: the raft attributes and the attributes.
func Store(version string, members map[string][2]string, removed ...string) string {
	var list, gone []string
	for id, m := range members {
		list = append(list, fmt.Sprintf(`%q:{"Children":{"raftAttributes":{"Value":%q},"attributes":{"Value":%q}}}`, id, m[0], m[1]))
	}
	for _, id := range removed {
		gone = append(gone, fmt.Sprintf(`%q:{}`, id))
	}
	return fmt.Sprintf(`{"Root":{"Path":"/","Children":{"0":{"Children":{"version":{"Value":%q},`+
		`"members":{"Children":{%s}},"removed_members":{"Children":{%s}}}},"1":{"Children":null}}}}`,
		version, strings.Join(list, ","), strings.Join(gone, ","))
}

// Number returns a numeric field of a protobuf message.
func Number(field, value uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(nil, field<<3), value)
}

// Bytes returns a bytes field of a protobuf message.
func Bytes(field uint64, b []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(nil, field<<3|2), uint64(len(b))), b...)
}

// Real returns the sample data of real etcd servers. The result maps each version to the contents of its
// files, by their path in the data directory. dir is the path of internal/adapter/datadir/testdata.
func Real(t testing.TB, dir string) map[string]map[string]string {
	t.Helper()
	archives, err := filepath.Glob(filepath.Join(dir, "*.tar.gz"))
	if err != nil || len(archives) == 0 {
		t.Fatalf("no data in %s: %v", dir, err)
	}

	all := map[string]map[string]string{}
	for _, path := range archives {
		files, err := unpack(path)
		if err != nil {
			t.Fatal(err)
		}
		all[strings.TrimSuffix(filepath.Base(path), ".tar.gz")] = files
	}

	return all
}

func unpack(path string) (map[string]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()

	z, err := gzip.NewReader(f)
	if err != nil {
		return nil, err
	}

	files := map[string]string{}
	for archive := tar.NewReader(z); ; {
		head, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		b, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
		files[head.Name] = string(b)
	}
}
