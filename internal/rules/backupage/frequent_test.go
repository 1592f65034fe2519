package backupage

import (
	"testing"
	"time"
)

func TestFrequentSnapshotsThatStop(t *testing.T) {
	var never time.Time
	start := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	later := start.Add(time.Hour)
	first := Frequent{}.After("a", never, start, time.Minute)
	if running := first.After("a", later, later, time.Minute); first.Stopped || running != first {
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
	for kind, want := range map[Kind]time.Time{Bucket: now, Directory: now, Program: {}} {
		f := Facts{Now: now, Direct: Report{Kind: kind, Confirmed: now}}
		if got, daily := f.Backup().Newest, f.NewestIn(f.Direct); !got.Equal(want) || !daily.IsZero() {
			t.Errorf("%s: the backup is of %s, and the daily snapshot of %s", kind, got, daily)
		}
	}
}
