package format

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"
)

func TestStateNamesRevisionTimeAndAge(t *testing.T) {
	now := time.Date(2026, 3, 9, 11, 53, 0, 0, time.FixedZone("CET", 3600))
	ago := func(d time.Duration) time.Time { return now.Add(-d).UTC() }
	for s, want := range map[State]string{
		{Revision: 7}: "revision 7, from an unknown time",
		{Revision: 7, Time: ago(90 * time.Second)}:                "revision 7, from 2026-03-09 11:51:30 CET, 1m30s ago",
		{Revision: 7, Time: ago(50 * time.Hour), IsEarlier: true}: "revision 7, from before 2026-03-07 09:53:00 CET, more than 2 days 2h ago",
		{Revision: 7, Time: now, IsEarlier: true}:                 "revision 7, from before 2026-03-09 11:53:00 CET, which was less than 1s ago",
		{Revision: 7, Time: now, IsLater: true}:                   "revision 7, from after 2026-03-09 11:53:00 CET, less than 1s ago",
		{Revision: 7, Time: ago(-time.Hour)}:                      "revision 7, from 2026-03-09 12:53:00 CET, which is in the future by this machine's clock",
	} {
		if got := s.Describe(now); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStateInJSON(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		got, err := json.Marshal([]State{{Revision: 7}, {Revision: 8, Time: time.Now().UTC().Add(-time.Minute), IsEarlier: true}})
		if want := `[{"revision":7},{"revision":8,"time":"1999-12-31T23:59:00Z","earlier":true,"age_seconds":60}]`; string(got) != want {
			t.Errorf("got %s (%v), want %s", got, err, want)
		}
	})
}
