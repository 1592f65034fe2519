package snapcatalog

import (
	"reflect"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/joiner"
)

type hosts = map[joiner.ID]BackupReport

func TestBackup(t *testing.T) {
	now := time.Now()
	old, none := now.Add(-2*MaxBackupAge), time.Time{}
	onDisk, uploaded, hadBucket := BackupReport{Kind: ToDirectory, Newest: now}, BackupReport{Kind: ToBucket, Newest: old}, BackupHistory{Upload: ToBucket}
	for name, c := range map[string]struct {
		BackupFacts
		kind   DestinationKind
		newest time.Time
	}{
		"nothing is known":                 {BackupFacts{}, "", none},
		"the newest of the directories":    {BackupFacts{Hosts: hosts{1: {Kind: ToDirectory}, 2: onDisk}}, ToDirectory, now},
		"only another host has the bucket": {BackupFacts{Direct: onDisk, Hosts: hosts{1: onDisk, 2: uploaded}, History: hadBucket}, ToBucket, old},
		"deleted since the report":         {BackupFacts{Direct: BackupReport{Kind: ToBucket}, Hosts: hosts{2: uploaded}}, ToBucket, none},
		"unreadable from here":             {BackupFacts{Direct: BackupReport{Kind: ToBucket, Error: "403"}, Hosts: hosts{2: uploaded}}, ToBucket, old},
		"a report of another timeline":     {BackupFacts{Hosts: hosts{2: {Kind: ToBucket, Newest: now, Timeline: "a"}}}, ToBucket, none},
		"a report from the future":         {BackupFacts{Hosts: hosts{2: {Kind: ToBucket, Newest: now.Add(MaxBackupAge)}}}, ToBucket, none},
		"the bucket is forgotten":          {BackupFacts{Hosts: hosts{1: onDisk}, History: hadBucket}, ToBucket, none},
		"the bucket is declined":           {BackupFacts{Hosts: hosts{1: {Kind: ToDirectory, Newest: now, DeclinesBucket: true}}, History: hadBucket}, ToDirectory, now},
		"the program is forgotten":         {BackupFacts{Hosts: hosts{1: onDisk}, History: BackupHistory{Upload: ToProgram, ProgramRan: old}}, ToProgram, old},
	} {
		c.Now = now
		if got := c.Backup(); got.Kind != c.kind || !got.Newest.Equal(c.newest) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestSaver(t *testing.T) {
	uploads := BackupReport{Kind: ToBucket, Scheduled: true}
	f := BackupFacts{Hosts: hosts{1: uploads, 2: uploads, 3: uploads, 4: {Kind: ToBucket}, 5: {Kind: ToDirectory, Scheduled: true}}}
	for leader, want := range map[joiner.ID]joiner.ID{3: 3, 4: 2, 5: 2, 6: 6} {
		if got := f.Saver(leader, []joiner.ID{6, 5, 4, 3, 2}); got != want {
			t.Errorf("with the leader %s, %s saves instead of %s", leader, got, want)
		}
	}
}

func TestFrequentSnapshotsThatStop(t *testing.T) {
	var never time.Time
	start := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	later := start.Add(time.Hour)
	first := FrequentState{}.After("a", never, start, time.Minute)
	if running := first.After("a", later, later, time.Minute); first.Stopped || !reflect.DeepEqual(running, first) {
		t.Errorf("the state must not change while all is well: %+v, then %+v", first, running)
	}

	for _, confirmed := range []time.Time{never, start, later.AddDate(1, 0, 0)} {
		if !first.After("a", confirmed, later, time.Minute).Stopped {
			t.Errorf("a snapshot of %s counts as recent", confirmed)
		}
	}

	if first.After("b", never, later, time.Minute).Stopped {
		t.Error("a new timeline gets no time for its first snapshot")
	}
}

func TestFrequentSnapshotsCountOnlyForTheAge(t *testing.T) {
	now := time.Now()
	for kind, want := range map[DestinationKind]time.Time{ToBucket: now, ToDirectory: now, ToProgram: {}} {
		f := BackupFacts{Now: now, Direct: BackupReport{Kind: kind, Confirmed: now}}
		if got, daily := f.Backup().Newest, f.NewestIn(f.Direct); !got.Equal(want) || !daily.IsZero() {
			t.Errorf("%s: the backup is of %s, and the daily snapshot of %s", kind, got, daily)
		}
	}
}

func TestRingThatWasDeletedHasShrunk(t *testing.T) {
	var f FrequentState
	for _, c := range []struct {
		from, now int
		shrunk    bool
	}{{1, 1, false}, {1, 5, false}, {3, 10, false}, {11, 11, true}, {11, 18, false}} {
		if f = f.WithWindow(snapring.Window{From: day(c.from)}, day(c.now)); f.Window.Shrunk != c.shrunk {
			t.Errorf("%+v: got %+v", c, f)
		}
	}
}

func TestPauseIsCovered(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	p := Pause{Time: now, Since: now.Add(-5 * time.Minute), Cause: "access denied"}
	for name, c := range map[string]struct {
		age, delay time.Duration
		want       bool
	}{
		"another member's tick was a little earlier": {age: 50 * time.Second, want: true},
		"it has stopped too":                         {age: 3 * time.Minute},
		"nothing was saved since the first failure":  {age: 6 * time.Minute},
		"no save is due yet":                         {age: 6 * time.Minute, delay: 10 * time.Minute, want: true},
	} {
		if got := p.IsCovered(now.Add(-c.age), c.delay); got != c.want {
			t.Errorf("%s: IsCovered() = %t, want %t", name, got, c.want)
		}
	}
}
