package render

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

func TestBackupFacts(t *testing.T) {
	now := time.Date(2026, 12, 1, 12, 0, 0, 0, time.UTC)
	window := snapring.Window{From: now.Add(-3 * time.Hour), Until: now}
	const rotated = "11:00:00 to 2026-12-01 12:00:00 UTC; with the former secret or key, it begins at 2026-12-01 09:00:00"
	const earlier = "Earlier     from 2026-12-01 09:00:00 to 2026-12-01 12:00:00 UTC (timeline a)"
	for want, change := range map[string]func(*snapcatalog.BackupFacts){
		"; saving has paused: no space\n": func(f *snapcatalog.BackupFacts) {
			f.Direct.Frequent.Stopped, f.Direct.Frequent.Cause = true, "no space"
		},
		"; other hosts are saving, but this one is not: no space\n": func(f *snapcatalog.BackupFacts) {
			f.Direct.Frequent.Stopped, f.Direct.Frequent.Cause, f.OthersSave = true, "no space", true
		},
		rotated: func(f *snapcatalog.BackupFacts) {
			f.Direct.CurrentFrom = now.Add(-time.Hour)
		},
		earlier: func(f *snapcatalog.BackupFacts) {
			f.Earlier = []snapcatalog.EarlierWindow{{Timeline: "a", Window: window}}
		},
		"auth would be off after a full restore": func(f *snapcatalog.BackupFacts) {
			f.Direct.RingUsers = snapcatalog.SavedUsers{Taken: now, AuthRevision: 3, AreOutdated: true}
			f.Auth = snapcatalog.Auth{Revision: 3, IsOn: true}
		},
	} {
		f := snapcatalog.BackupFacts{Now: now}
		f.Direct = snapcatalog.BackupReport{Kind: snapcatalog.ToDirectory, Place: "/d", Confirmed: now}
		f.Direct.Frequent.Window = window
		change(&f)
		got := screen.Pipe.Render(StatusPage{Extras: StatusExtras{Backup: f.Backup()}, Now: now})
		if !strings.Contains(got, want) {
			t.Errorf("the page is %q, want %q in it", got, want)
		}
	}
}
