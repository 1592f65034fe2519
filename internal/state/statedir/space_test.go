package statedir

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/healing"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
)

// The samples are never rewritten.
func TestStoredSpaceRecords(t *testing.T) {
	at := func(day, minute, second int) time.Time {
		return time.Date(2027, 1, day, 3, minute, second, 0, time.UTC)
	}
	for file, want := range map[SpaceFile]SpaceRecord{
		"testdata/live-keys-1.json": {Revision: 4711, InUse: 1600e6, Size: 52e6, Time: at(9, 12, 45)},
		"testdata/live-keys-2.json": {
			Due: at(10, 12, 45), Ready: at(10, 13, 0),
			FailedCompaction:      Failure{at(10, 12, 50), "the disk is too full"},
			FailedDefragmentation: Failure{at(10, 14, 0), "no space left on device"},
			Unreported:            healing.Event{Kind: healing.FreedSpace, Cause: "old revisions took 1.9 GB", Archive: "/var/backups/etcd/a.db"},
		},
	} {
		if got := file.Read(); got != want {
			t.Errorf("%s: got %+v, want %+v", file, got, want)
		}
	}
}

func TestEmptySpaceRecordLeavesNoFile(t *testing.T) {
	file := SpaceFileOf(t.TempDir())
	for _, record := range []SpaceRecord{{}, {Revision: 1}, {}} {
		must(t, file.Save(record))
		if exists := fspath.Exists(string(file)); exists != (record != SpaceRecord{}) {
			t.Errorf("after %+v, the file exists: %t", record, exists)
		}
	}
}
