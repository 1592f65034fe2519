package maintain

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/changes"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
)

func usageOf(t *testing.T, db *mvccdb.DB) (_ usage, size int64) {
	t.Helper()
	file := db.Snapshot()
	u, err := databaseFile{changes.ViewOf(io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))))}.usage()
	if err != nil {
		t.Fatal(err)
	}
	return u, int64(len(file))
}

func TestKeysThatWereWrittenOnceAreNotOld(t *testing.T) {
	for _, size := range []int{10, 700, 1500, 2500, 100_000} {
		db := mvccdb.New(t)
		for i := range 1 + 500_000/(size+100) {
			db.Put(fmt.Sprintf("/app/keys/%026d", i), strings.Repeat("x", size))
		}

		u, inUse := usageOf(t, db)
		if f := (fill{inUse: inUse, quota: inUse * 10 / 8}); u.old != 0 || f.canBeFreed(f.sizeWith(u, u.current)) {
			t.Errorf("values of %d bytes: got %+v, want nothing to free", size, u)
		}
	}
}

func TestOldRevisionsAreWhatACompactionFrees(t *testing.T) {
	db, value := mvccdb.New(t), strings.Repeat("x", 1000)
	for i := range 600 {
		db.Put("/app/status/7", value)
		if i%3 == 0 {
			db.Put(fmt.Sprint("/jobs/job-", i), value)
			db.Put(fmt.Sprint("/settings/", i), value)
		}
	}
	db.DeletePrefix("/jobs/")
	db.Put("/last", "")

	before, _ := usageOf(t, db)
	if got, want := before.writers.describeLargest(), `"/app/status/" (634.1 kB), "/jobs/job-" (221.5 kB)`; got != want {
		t.Errorf("the writers are %s, want %s", got, want)
	}

	db.Compact(db.Revision())
	after, _ := usageOf(t, db)
	if after.old+after.discarded != 0 || after.current != before.current || after.compacted != before.revision {
		t.Errorf("after a compaction, got %+v, want only the %d bytes of the current keys", after, before.current)
	}
}

func TestLargePrefixIsFoundAmongMany(t *testing.T) {
	var all prefixCounter
	for i := range 20 * prefixesCounted {
		all.add(fmt.Sprintf("/%x/key", i*7919), 10)
		if i%50 == 49 {
			all.add("/busy/key", 500)
		}
	}
	if got, want := all.describeLargest(), `"/busy/key" (102.0 kB)`; got != want || len(all.below) > prefixesCounted {
		t.Errorf("got %s with %d counters, want %s", got, len(all.below), want)
	}
}
