package datadir

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
)

// TestLongWAL reads more than 2 GB of WAL. To save space, all its segments are the same file, which ends
// with the checksum that it begins with.
func TestLongWAL(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes a second")
	}

	const size, segments, allOnes = 4 << 20, 520, math.MaxUint32
	first := endWithOnes(forge.NewWAL(1, 2), 0, 4)
	again := endWithOnes(first.Next(), allOnes, size)
	name := func(n uint64) string { return "member/wal/" + forge.Name(n, min(n, 1)) }
	data := tree(t, map[string]string{name(0): string(first.Bytes), name(1): string(again.Bytes),
		name(segments): string(again.Next().Entries(2, 3).Commit(3).Bytes), db: etcdDB(t, 0, "3.6.0", twoMembers)})
	for n := uint64(2); n < segments; n++ {
		if err := os.Link(filepath.Join(data, name(1)), filepath.Join(data, name(n))); err != nil {
			t.Fatal(err)
		}
	}

	if s, err := ReadSurvivor(data, ""); err != nil || s.LastIndex != 3 {
		t.Errorf("the last entry is %d, %v", s.LastIndex, err)
	}
}

// endWithOnes adds entry 1 to a new segment, whose initial checksum is sum. The last four bytes of the entry are
// chosen so that the checksum of the segment ends up with all bits set.
func endWithOnes(w *forge.WAL, sum uint32, size int) *forge.WAL {
	entry := slices.Concat(forge.Number(2, 1), forge.Number(3, 1), forge.Bytes(4, make([]byte, size)))
	entry = entry[:len(entry)-4]
	sum = crc32.Update(sum, crc32.MakeTable(crc32.Castagnoli), slices.Concat(forge.Number(1, 1), forge.Number(2, 2), entry))
	return w.Record(forge.Entry, binary.LittleEndian.AppendUint32(entry, ^sum))
}

// TestLeftovers: an etcd in a crash loop leaves a temporary file behind at each start, and also snapshot files that
// its WAL does not record. The data can still be copied and read.
func TestLeftovers(t *testing.T) {
	data := tree(t, sound(t, func(f map[string]string) {
		delete(f, wal0)
		for i := range uint64(20) {
			f[fmt.Sprint("member/snap/db.tmp.", i)] = ""
			f[fmt.Sprintf("member/snap/%016x-%016x.snap", 2, 100+i)] = forge.SnapFile(100+i, 2, "{}")
		}
	}))

	if _, err := Copy(data, "", time.Now()); err != nil {
		t.Error(err)
	}

	if s, err := ReadSurvivor(data, ""); err != nil || s.LastIndex != 12 {
		t.Errorf("the last entry is %d, %v", s.LastIndex, err)
	}
}

// TestTooLargeIsNotDamaged: data that is too large for the reader is not reported as damaged, and the message says so.
func TestTooLargeIsNotDamaged(t *testing.T) {
	w := forge.NewWAL(1, 2).Snapshot(0, 0).Change(1, 0, 3, strings.Repeat(" ", 1<<20)).Commit(1)
	data := tree(t, map[string]string{wal0: string(w.Bytes), db: etcdDB(t, 0, "", twoMembers)})
	if d := read(t, data, ""); d.State != "data" || len(d.Members) != 2 {
		t.Errorf("the start finds %s, and %d members: %s", d.State, len(d.Members), d.Detail)
	}
	if _, err := ReadSurvivor(data, ""); !isUnchecked(err) || !strings.Contains(err.Error(), "elastic-etcd") {
		t.Errorf("a recovery finds %v", err)
	}
}
