package datadir

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"go.etcd.io/bbolt"

	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
)

// The helpers in this file write what only a broken disk or a faulty copy would leave in the files of an etcd 3: WAL
// records with a correct checksum but wrong content, and broken database pages.

// The types of WAL records.
const (
	metadataRecord = 1 + iota
	entryRecord
	stateRecord
	checksumRecord
)

// walEnd is the end of a WAL segment, to which records can be added.
type walEnd struct {
	d      *scenario.DataDamager
	file   string
	at     int64
	before int64 // where the last record begins
	sum    uint32
	newest map[uint64][]byte // the data of the last record of each type
}

// endOfWAL reads the first segment.
func endOfWAL(d *scenario.DataDamager) *walEnd {
	w := &walEnd{d: d, file: d.Files(scenario.WALSegments)[0], newest: map[uint64][]byte{}}
	for b := read(d, w.file); ; {
		if w.at == int64(len(b)) || binary.LittleEndian.Uint64(b[w.at:]) == 0 {
			return w
		}
		word := binary.LittleEndian.Uint64(b[w.at:])
		size := int64(word & (1<<56 - 1))
		numbers, data := protoFields(b[w.at+8:][:size])
		w.newest[numbers[1]], w.sum = data, uint32(numbers[2])
		w.before = w.at
		w.at += 8 + size + int64(word>>56&7)
	}
}

// protoFields returns the numeric values of a protobuf message by field number, and the content of its last bytes
// field.
func protoFields(b []byte) (numbers map[uint64]uint64, data []byte) {
	numbers = map[uint64]uint64{}
	for len(b) > 0 {
		key, n := binary.Uvarint(b)
		value, k := binary.Uvarint(b[n:])
		if b, numbers[key>>3] = b[n+k:], value; key&7 == 2 {
			data, b = b[:value], b[value:]
		}
	}
	return numbers, data
}

func protoNumber(field, value uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(nil, field<<3), value)
}

func protoBytes(field uint64, b []byte) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(nil, field<<3|2), uint64(len(b))), b...)
}

func (w *walEnd) add(kind uint64, data ...[]byte) *walEnd {
	all := slices.Concat(data...)
	w.sum = crc32.Update(w.sum, crc32.MakeTable(crc32.Castagnoli), all)
	record := slices.Concat(protoNumber(1, kind), protoNumber(2, uint64(w.sum)), protoBytes(3, all))
	word, padding := uint64(len(record)), -len(record)&7
	if padding > 0 {
		word |= uint64(0x80|padding) << 56
	}
	frame := slices.Concat(binary.LittleEndian.AppendUint64(nil, word), record, make([]byte, padding))
	w.d.Overwrite([]string{w.file}, w.at, frame)
	w.at += int64(len(frame))
	return w
}

// amend repeats the last record of a type with more fields, which take precedence.
func (w *walEnd) amend(kind uint64, fields ...[]byte) *walEnd {
	return w.add(kind, w.newest[kind], slices.Concat(fields...))
}

func (w *walEnd) lastIndex() uint64 {
	entry, _ := protoFields(w.newest[entryRecord])
	return entry[3]
}

// cut begins another segment, as etcd does when one is full.
func (w *walEnd) cut(number int, metadata ...[]byte) *walEnd {
	truncate(w.d, []string{w.file}, w.at)
	w.file, w.at = filepath.Join(filepath.Dir(w.file), fmt.Sprintf("%016x-%016x.wal", number, w.lastIndex()+1)), 0
	write(w.d, w.file, nil)
	return w.add(checksumRecord).amend(metadataRecord, metadata...).amend(stateRecord)
}

// dbPage is a page of the database: its number (8 bytes), its type (2), the count of its
// elements (2), that of its overflow pages (4), and then 16 bytes for each element.
type dbPage []byte

// keyPages changes the branch page at the root of the keys, and the first leaf below it.
func keyPages(d *scenario.DataDamager, change func(branch, leaf dbPage)) {
	var root int
	inDatabase(d, &bbolt.Options{ReadOnly: true}, func(db *bbolt.DB) error {
		return db.View(func(tx *bbolt.Tx) error { root = int(tx.Bucket([]byte("key")).Root()); return nil })
	})
	b, size := read(d, path(d, scenario.DatabaseFile)), os.Getpagesize()
	branch := dbPage(b[root*size:][:size])
	if branch[8] != 1 {
		d.T.Fatal("the keys fit into one page")
	}
	change(branch, b[int(binary.NativeEndian.Uint64(branch.child(0)))*size:][:size])
	write(d, path(d, scenario.DatabaseFile), b)
}

// child returns the bytes that hold the page number of a branch page's child.
func (p dbPage) child(i int) []byte { return p[16+16*i+8:][:8] }

// key returns a key of a leaf page.
func (p dbPage) key(i int) []byte {
	element := p[16+16*i:]
	return element[binary.NativeEndian.Uint32(element[4:]):][:binary.NativeEndian.Uint32(element[8:])]
}

func ones(b []byte) { copy(b, bytes.Repeat([]byte{0x7f}, len(b))) }

// cutFreePages grows the database by pages that it then frees again, and truncates the file in the middle of them.
func cutFreePages(d *scenario.DataDamager) {
	var size int64
	inDatabase(d, &bbolt.Options{NoFreelistSync: true}, func(db *bbolt.DB) error {
		meta := func(change func(*bbolt.Bucket) error) error {
			return db.Update(func(tx *bbolt.Tx) error { size = tx.Size(); return change(tx.Bucket([]byte("meta"))) })
		}
		remove := func(b *bbolt.Bucket) error { return b.Delete([]byte("large")) }
		return errors.Join(meta(func(b *bbolt.Bucket) error { return b.Put([]byte("large"), make([]byte, 1<<20)) }), meta(remove), meta(remove))
	})
	truncate(d, d.Files(scenario.DatabaseFile), size-1<<19)
}

// setMeta writes a key of the bucket meta.
func setMeta(d *scenario.DataDamager, key, value string) {
	inDatabase(d, &bbolt.Options{NoFreelistSync: true}, func(db *bbolt.DB) error {
		return db.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte("meta")).Put([]byte(key), []byte(value)) })
	})
}

func inDatabase(d *scenario.DataDamager, options *bbolt.Options, do func(*bbolt.DB) error) {
	d.Each(d.Files(scenario.DatabaseFile), func(file string) error {
		db, err := bbolt.Open(file, 0o600, options)
		if err != nil {
			return err
		}
		defer db.Close()
		return do(db)
	})
}

// sent returns the name of the database that a leader sends with the newest snapshot.
func sent(d *scenario.DataDamager) string {
	_, index, _ := strings.Cut(filepath.Base(last(d.Files(scenario.SnapFiles))[0]), "-")
	return path(d, "member/snap/"+index+".db")
}
