package datadir

import (
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir/internal/forge"
	"github.com/sttts/elastic-etcd/internal/testenv/dirstates"
	"github.com/sttts/elastic-etcd/internal/util/room"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestReadInEveryState(t *testing.T) {
	files := forge.Real(t, "testdata")["3.6.16"]
	for _, pair := range dirstates.All() {
		t.Run(pair.String(), func(t *testing.T) {
			d, err := Read(pair.Create(t, files))
			if wantsError := pair.Data == dirstates.File || pair.WAL == dirstates.File; (err != nil) != wantsError {
				t.Fatalf("Read() returned the error %v, want one: %t", err, wantsError)
			}
			if want := stateOf(pair); err == nil && d.State != want {
				t.Errorf("Read() = %s (%s), want %s", d.State, d.Detail, want)
			}
		})
	}
}

func stateOf(pair dirstates.Pair) joiner.DiskState {
	hasDefaultLog := pair.Data == dirstates.WithLog && pair.WAL == dirstates.Unset
	switch {
	case pair.WAL == dirstates.Sound, hasDefaultLog: // the sample's log is complete, so etcd can rebuild the rest
		return joiner.DiskData
	case pair.HasData():
		return joiner.DiskDamaged
	}
	return joiner.DiskFresh
}

func TestMissingWALDirectoryNamesTheLog(t *testing.T) {
	pair := dirstates.Pair{Data: dirstates.WithLog, WAL: dirstates.Missing}
	data, wal := pair.Create(t, forge.Real(t, "testdata")["3.6.16"])
	if got, want := read(t, data, wal).Detail, "move it there"; !strings.Contains(got, want) {
		t.Errorf("Detail = %q, want it to contain %q", got, want)
	}
}

// TestNoStatePanics ignores all results, because an error is a right answer in most states.
func TestNoStatePanics(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: writes several hundred data directories")
	}

	now := time.Now()
	owner := &Owner{UID: os.Getuid(), GID: os.Getgid()}
	record := joiner.BootstrapRecord{Token: "token", MemberID: 1, WALMarker: true}
	operations := map[string]func(data, wal string){
		"nothing":          func(_, _ string) {},
		"Archive":          func(data, wal string) { _, _ = Archive(data, wal, now) },
		"ArchiveProxy":     func(data, wal string) { _, _ = ArchiveProxy(data, wal, now) },
		"ArchiveUntouched": func(data, wal string) { _, _ = ArchiveUntouched(data, wal, now) },
		"ArchiveUnformed":  func(data, wal string) { _, _ = ArchiveUnformed(data, wal, now) },
		"Copy":             func(data, wal string) { _, _ = Copy(data, wal, now) },
		"MakeAlone":        func(data, wal string) { _ = new(Reader).MakeAlone(data, wal, joiner.RecoveryMarker{}) },
		"MakeDirs":         func(data, wal string) { _ = owner.MakeDirs(data, wal) },
		"Take":             func(data, wal string) { _, _ = owner.Take(data, wal, false) },
		"WriteRecord":      func(data, wal string) { _ = WriteRecord(data, wal, record) },
		"SetAsideEmptyWAL": func(data, wal string) { _ = SetAsideEmptyWAL(data, wal) },
		"records": func(data, _ string) {
			_ = MarkSpent(data)
			_ = MarkRegistered(data)
			_ = RecordOrigin(data, Origin{Cluster: 1})
			_ = RecordCopy(data, joiner.Disk{MemberID: 1})
			_ = RecordDeparture(data, joiner.Cluster{ID: 1}, 1, now)
			_ = RecordRun(data, "token", 1)
		},
		"recovery": func(data, wal string) {
			_ = BeginRecovery(data, wal, joiner.RecoveryRecord{})
			_ = GiveUpRecovery(data, wal, "")
			_ = EndRecovery(data, "")
		},
		"NewSite": func(data, wal string) {
			if site, err := NewSite(data, wal); err == nil {
				site.Close()
			}
		},
	}

	files := forge.Real(t, "testdata")["3.6.16"]
	for _, pair := range dirstates.All() {
		for name, operation := range operations {
			t.Run(pair.String()+"/"+name, func(t *testing.T) {
				data, wal := pair.Create(t, files)
				operation(data, wal)
				callReaders(data, wal)
			})
		}
	}
}

func callReaders(data, wal string) {
	var always time.Time
	_, _ = Read(data, wal)
	_, _ = (&Reader{Lenient: true, Etcd: joiner.Version{Major: 3, Minor: 7}}).Read(data, wal)
	_, _ = ReadSurvivor(data, wal)
	_, _ = ReadV2Replay(data, wal)
	_, _ = LeastFree(data, wal)
	_ = Room(data, wal, 1)
	_ = Untouched(data, wal)
	HasFreshStartPermit(data)
	Shortage(data, wal, room.OfNewMember(DatabaseSize(data), int64(CountWALFiles(data, wal))), true)
	LacksNextSegment(data, wal)
	LastArchive(data, wal, always)
	ReadLeftArchives(data, wal)
	ReadMembers(data, wal)
	ReadV2(data, wal)
	HasData(data, wal)
	InUse(data, wal)
	Spares(data, wal)
	Paths(data, wal)

	_, _ = ReadAuth(data)
	_, _ = FreeBesideDatabase(data)
	_, _ = WithDatabase(data, func(*os.File, int64) error { return nil })
	_ = EachDatabase(data, always, func(io.ReaderAt, int64) error { return nil })
	HighestRevision(data, always)
	Revision(data)
	Transaction(data)
	ReadOrigin(data)
	ReadReceipt(data)
	Process(data)

	if former, err := os.OpenRoot(walDirOf(data, "")); err == nil {
		defer former.Close()
		CompareLogs(former, wal)
	}
}
