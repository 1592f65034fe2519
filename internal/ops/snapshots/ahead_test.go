package snapshots

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/state/backup"
)

func TestSurvivorLacksWrites(t *testing.T) {
	for name, c := range map[string]struct {
		own, backup Progress
		unapplied   int64
		want        bool
	}{
		"the same":                      {Progress{9, 4}, Progress{9, 4}, 0, false},
		"a later key":                   {Progress{9, 4}, Progress{10, 4}, 0, true},
		"a removed user":                {Progress{9, 4}, Progress{9, 5}, 0, true},
		"an earlier backup":             {Progress{9, 4}, Progress{8, 4}, 0, false},
		"the survivor's users unread":   {Progress{9, 0}, Progress{9, 5}, 0, false},
		"a manifest without users":      {Progress{9, 4}, Progress{9, 0}, 0, false},
		"both are in the log":           {Progress{9, 4}, Progress{10, 5}, 2, false},
		"only one of two is in the log": {Progress{9, 4}, Progress{10, 5}, 1, true},
	} {
		var saved backup.Choice
		saved.Revision, saved.AuthRevision = c.backup.Revision, c.backup.AuthRevision
		comparison := Comparison{Own: c.own}
		if ProgressOf(saved).IsAheadOf(c.own) {
			comparison.Later = &saved
		}
		if got := comparison.Lacks(c.unapplied); got != c.want {
			t.Errorf("%s: Lacks = %t, want %t", name, got, c.want)
		}
	}
}
