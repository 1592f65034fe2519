package timespec

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // for a machine without the tz database
)

// nowIn returns Sunday, 2026-12-27 14:00 in a zone.
func nowIn(t testing.TB, zone string) time.Time {
	t.Helper()
	loc, err := time.LoadLocation(zone)
	if err != nil {
		t.Fatal(err)
	}
	return time.Date(2026, 12, 27, 14, 0, 0, 0, loc)
}

// inBerlin maps each time in UTC to the texts that denote it in the zone Europe/Berlin.
var inBerlin = map[string][]string{
	"0001-01-01 00:00:00":     {""},
	"2026-12-27 13:00:00":     {"now", "0"},
	"2026-12-27 11:00:00":     {"2h", "-2h", "+2h", "2 hours ago", "2h ago", "1hr 60min", "7200 seconds", "12:00", "today 12:00", "11:00 UTC"},
	"2026-12-26 01:00:00":     {"1d12h", "1.5d", "1 day 12 hours ago"},
	"2026-12-20 13:00:00":     {"7d", "7 days", "1w", "-1week"},
	"2026-12-26 23:00:00":     {"today", "2026-12-27", "Dec 27", "Sunday", "00:00"},
	"2026-12-25 23:00:00":     {"yesterday", "Yesterday", "sat"},
	"2026-12-26 02:00:00":     {"yesterday 03:00", "Saturday 02:00 UTC"},
	"2026-12-26 14:00:15":     {"15:00:15"},
	"2026-12-27 14:00:00":     {"today 15:00", "Dec 27 15:00"},
	"2026-12-20 14:00:00":     {"Sun 15:00"},
	"2025-12-28 02:00:00":     {"Dec 28 03:00"},
	"2026-12-07 02:00:00":     {"Dec 07 03:00:00", "Dec  7 03:00:00"},
	"2026-12-27 02:00:00":     {"3:00", "2026-12-27 03:00", "2026-12-27T03:00", "2026-12-27 03:00 CET", "2026-12-27 about 03:00", "about 03:00", "2026-12-27 04:00 CEST"},
	"2026-07-01 01:00:00":     {"2026-07-01 03:00", "2026-07-01 03:00 CEST", "2026-06-30 21:00 EDT"},
	"2026-10-25 00:30:00":     {"2026-10-25 02:30 CEST"}, // this hour occurs twice
	"2026-10-25 01:30:00":     {"2026-10-25 02:30 CET"},
	"2026-12-27 02:00:12":     {"Dec 27 03:00:12", "Sun 2026-12-27 03:00:12 CET", "Sun 03:00:12", "Sun Dec 27 02:00:12 UTC 2026", "2026-12-27T02:00:12Z", "@1798336812", " 2026-12-27 03:00:12\n"},
	"2026-12-27 02:00:12.345": {"2026-12-27 03:00:12.345 CET", "2026-12-27 05:00:12.345 +03", "2026-12-27 03:00:12.345+01", "2026-12-27 07:30:12.345+05:30", "2026-12-26 23:00:12.345 -03", "2026-12-27 03:00:12,345", "2026-12-27T02:00:12.345000+00:00", "2026-12-27T03:00:12.345+0100", "@1798336812.345"},
}

func TestParse(t *testing.T) {
	now := nowIn(t, "Europe/Berlin")
	for want, texts := range inBerlin {
		for _, text := range texts {
			if got, err := Parse(text, now); err != nil || got.UTC().Format("2006-01-02 15:04:05.999") != want {
				t.Errorf("%q is %v, %v; want %s", text, got.UTC(), err, want)
			}
		}
	}
}

func TestLocalZoneResolvesAmbiguousNames(t *testing.T) {
	for _, c := range []struct{ zone, name, want string }{
		{"America/Chicago", "CST", "18:00"}, {"America/Chicago", "CDT", "17:00"}, {"Asia/Shanghai", "CST", "04:00"},
		{"Asia/Kolkata", "IST", "06:30"}, {"Europe/Dublin", "IST", "11:00"}, {"UTC", "CET", "11:00"},
	} {
		if got, err := Parse("2026-12-26 12:00 "+c.name, nowIn(t, c.zone)); err != nil || got.UTC().Format("15:04") != c.want {
			t.Errorf("noon %s in %s is %v, %v; want %s", c.name, c.zone, got.UTC(), err, c.want)
		}
	}
}

func TestRefusals(t *testing.T) {
	for want, texts := range map[string][]string{
		"write its offset": {"2026-12-27 03:00 CST", "03:00 IST", "2026-12-27 03:00:12.345 XYZ"},
		Examples:           {" ", "soon", "7", "UTC", "ago", "1M", "1d5ms", "2 moons", "99999999w", "25:00", "2026-02-30", "Dec 32", "Foo 12", "03:00 2025", "@", "@1m", "@1798336812345"},
	} {
		for _, text := range texts {
			if got, err := Parse(text, nowIn(t, "Europe/Berlin")); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q is %v, %v; want an error with %q", text, got, err, want)
			}
		}
	}
}

// FuzzParse compares Parse with the standard library, for the formats that the library supports.
func FuzzParse(f *testing.F) {
	for _, texts := range inBerlin {
		for _, text := range texts {
			f.Add(text)
		}
	}

	now := nowIn(f, "Europe/Berlin")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := Parse(text, now)
		for _, layout := range []string{time.DateOnly, "2006-01-02 15:04", time.DateTime, time.RFC3339} {
			if want, unknown := time.ParseInLocation(layout, text, now.Location()); unknown == nil && (err != nil || !got.Equal(want)) {
				t.Errorf("%q is %v, %v; want %v", text, got, err, want)
			}
		}
	})
}
