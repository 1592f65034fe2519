package snapcatalog

import (
	"testing"
	"time"
)

func TestRestoredUsers(t *testing.T) {
	early := time.Date(2026, 12, 1, 10, 0, 0, 0, time.UTC)
	late := early.Add(time.Hour)
	current := SavedUsers{Taken: early, Revision: 10, AuthRevision: 5}
	outdated := current
	outdated.AreOutdated = true
	withAuth := SavedUsers{Taken: late, Revision: 20, AuthRevision: 5, HasAuth: true}
	on := Auth{Revision: 5, IsOn: true}

	for name, c := range map[string]struct {
		ring, daily SavedUsers
		auth        Auth
		want        RestoredUsers
	}{
		"no change":                          {ring: current, auth: Auth{Revision: 5}},
		"a change since the last tick":       {ring: current, auth: on},
		"a new user":                         {ring: outdated, auth: Auth{6, false}, want: RestoredUsers{From: early}},
		"auth was enabled":                   {ring: outdated, auth: on, want: RestoredUsers{early, true}},
		"a manual snapshot has followed":     {ring: outdated, daily: withAuth, auth: on},
		"a change after the manual snapshot": {outdated, withAuth, Auth{6, true}, RestoredUsers{From: late}},
		"the database cannot be read":        {ring: outdated, want: RestoredUsers{From: early}},
		"only a daily one, without auth":     {daily: current, auth: on, want: RestoredUsers{early, true}},
		"only a daily one, and a new user":   {daily: withAuth, auth: Auth{6, true}},
		"its manifest does not say":          {daily: SavedUsers{Taken: early, Revision: 10}, auth: on},
	} {
		f := BackupFacts{Direct: BackupReport{RingUsers: c.ring, DailyUsers: c.daily}, Auth: c.auth}
		if got := f.RestoredUsers(); got != c.want {
			t.Errorf("%s: RestoredUsers() = %+v, want %+v", name, got, c.want)
		}
	}
}
