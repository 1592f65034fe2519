package risk

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// findBeside returns the findings of a healthy cluster with these backups.
func findBeside(b snapcatalog.BackupFacts) Findings {
	f := healthy(3)
	f.Backup = b
	return Find(*f)
}

func TestRisksOfTheWindow(t *testing.T) {
	weekAgo, hourAgo := noon.Add(-7*day), noon.Add(-time.Hour)
	whole := snapring.Window{From: weekAgo, Oldest: 1}
	lacking := func(first, last int64) snapring.Window {
		loss := snapring.Gap{From: hourAgo.Add(-time.Minute), Until: hourAgo, First: first, Last: last}
		return snapring.Window{From: weekAgo, Oldest: 1}.WithGaps([]snapring.Gap{loss})
	}
	lossy, paused := lacking(10, 19), lacking(0, 0)
	for name, c := range map[string]struct {
		windows []snapring.Window
		want    string
	}{
		"a week":                 {[]snapring.Window{whole}, ""},
		"a new host":             {[]snapring.Window{whole, {From: hourAgo}}, ""},
		"a large database":       {[]snapring.Window{{From: noon.Add(-2 * day), Shrunk: true}}, "restore-window-shrunk advice"},
		"an hour is left":        {[]snapring.Window{whole, {From: hourAgo, Shrunk: true}}, "restore-window-shrunk soon"},
		"a pause":                {[]snapring.Window{paused}, "restore-window-gaps advice"},
		"lost revisions":         {[]snapring.Window{lossy, {From: noon}}, "restore-window-gaps soon"},
		"another host covers it": {[]snapring.Window{lossy, whole}, ""},
		"each has a part":        {[]snapring.Window{lacking(20, 29), lacking(10, 19), lacking(10, 29)}, ""},
		"none has a part":        {[]snapring.Window{lacking(20, 29), lacking(10, 20), lacking(10, 29)}, "restore-window-gaps soon"},
	} {
		b := snapcatalog.BackupFacts{Now: noon, Hosts: map[joiner.ID]snapcatalog.BackupReport{}}
		for i, w := range c.windows {
			b.Hosts[joiner.ID(i+1)] = snapcatalog.BackupReport{Kind: snapcatalog.ToDirectory, Frequent: snapcatalog.FrequentState{Window: w}}
		}
		got := format.Join(findBeside(b), ", ", func(r Risk) string { return fmt.Sprint(r.Code, " ", r.Urgency) })
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestUnreadableBucketStopsTheFrequentSnapshots(t *testing.T) {
	b := snapcatalog.BackupFacts{Now: noon, Hosts: map[joiner.ID]snapcatalog.BackupReport{1: {Kind: snapcatalog.ToBucket, Error: "HTTP 404"}}}
	if got := fmt.Sprint(findBeside(b)); !strings.Contains(got, "saves no frequent snapshots") {
		t.Errorf("got %s", got)
	}
}

func TestWhichWindowCoversAGap(t *testing.T) {
	whole := snapring.Window{From: noon.Add(-day), Oldest: 1}
	lossy := whole.WithGaps([]snapring.Gap{{From: noon.Add(-time.Minute), Until: noon, First: 10, Last: 19}})
	type state = snapcatalog.FrequentState
	in := func(bucket string, s state) snapcatalog.BackupReport {
		return snapcatalog.BackupReport{Kind: snapcatalog.ToBucket, PlaceID: bucket, Frequent: s}
	}
	for name, c := range map[string]struct {
		other     snapcatalog.BackupReport
		isCovered bool
	}{
		"an old report of this bucket": {in("a", state{Window: whole}), false},
		"another bucket":               {in("b", state{Window: whole}), true},
		"a ring that has stopped":      {in("b", state{Window: whole, Stopped: true}), false},
		"a ring of another timeline":   {in("b", state{Window: whole, Timeline: "other"}), false},
	} {
		own := in("a", state{Window: lossy})
		b := snapcatalog.BackupFacts{Now: noon, Hosts: map[joiner.ID]snapcatalog.BackupReport{1: own, 2: c.other}}
		if got := gapsInWindow(Facts{Now: noon, Status: healthy(3).Status, Backup: b}); (len(got) == 0) != c.isCovered {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestPauseNamesItsLengthAndItsCause(t *testing.T) {
	pause := snapcatalog.Pause{Time: noon, Cause: "the disk is full"}
	for saved, want := range map[time.Time]string{
		noon.Add(-2 * time.Minute): "the frequent snapshots have stopped on n1, which has saved no write for 2 minutes: the disk is full",
		noon.Add(time.Second):      "", // by another member
	} {
		hosts := map[joiner.ID]snapcatalog.BackupReport{1: {Frequent: snapcatalog.FrequentState{}.WithPause(pause, saved, noon)}}
		risks := stoppedFrequent(Facts{Now: noon, Status: healthy(3).Status, Backup: snapcatalog.BackupFacts{Hosts: hosts}})
		if got := format.Join(risks, "", func(r Risk) string { return r.Text }); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestBackupLacksAuth(t *testing.T) {
	for age, want := range map[time.Duration]Urgency{time.Minute: Advice, 2 * time.Hour: Soon} {
		f := healthy(3)
		f.Backup.Direct.RingUsers = snapcatalog.SavedUsers{Taken: f.Now.Add(-age), AuthRevision: 3, AreOutdated: true}
		f.Backup.Auth = snapcatalog.Auth{Revision: 3, IsOn: true}
		if got := Find(*f); len(got) != 1 || got[0].Code != BackupLacksAuth || got[0].Urgency != want {
			t.Errorf("after %s, Find() = %+v, want %s with the urgency %v", age, got, BackupLacksAuth, want)
		}
	}
}
