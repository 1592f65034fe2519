package doctor

import (
	"cmp"
	"strings"
	"testing"
	"time"
)

func TestDoctorPeriod(t *testing.T) {
	now := time.Date(2026, 12, 18, 9, 0, 0, 0, time.UTC)
	for _, c := range []struct{ since, until, want string }{
		{"", "", "Dec 17 09:00:00 to Jan  1 00:00:00"},
		{"03:00", "04:00", "Dec 18 03:00:00 to Dec 18 04:00:00"},
		{"", "7d", "Dec 10 09:00:00 to Dec 11 09:00:00"},
		{"2h", "2027-01-01", "Dec 18 07:00:00 to Jan  1 00:00:00"},
		{"04:00", "03:00", "is not after --since"},
		{"2027-01-01", "", "is in the future"},
		{"2h", "soon", `--until="soon"`},
	} {
		since, until, err := ParsePeriod(cmp.Or(c.since, "24h"), c.until, c.since != "", now)
		got := since.Format(time.Stamp) + " to " + until.Format(time.Stamp)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}
