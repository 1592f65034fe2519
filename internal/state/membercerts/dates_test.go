package membercerts

import (
	"testing"
	"time"
)

func TestDatesUnderWrongClocks(t *testing.T) {
	const hour, day, year = time.Hour, 24 * time.Hour, 365 * 24 * time.Hour
	at := func(d time.Duration) time.Time { return earliest.Add(5 * year).Add(d) } // at(0) is the true time
	signed := func(d time.Duration) validity { return validity{at(d - hour), at(d + year)} }
	good, old := signed(-day), at(-2*year)
	for name, c := range map[string]struct {
		clock         clock
		present, want validity // want is zero if the certificate stays
	}{
		"right":                      {clock{now: at(0), keyMade: old}, good, validity{}},
		"at half-life":               {clock{now: at(0), keyMade: old}, signed(-year / 2), validity{at(-year/2 - hour), at(year)}},
		"1970":                       {clock{now: time.Unix(9, 0), keyMade: old}, good, validity{}},
		"the date of an image":       {clock{now: at(-3 * year), keyMade: old}, good, validity{at(-3*year - hour), good.until}},
		"and a minute later":         {clock{now: at(-3*year + time.Minute), keyMade: old}, validity{at(-3*year - hour), good.until}, validity{}},
		"hours ahead":                {clock{now: at(2 * hour), keyMade: old}, good, validity{}},
		"years ahead, or long off":   {clock{now: at(9 * year), keyMade: old}, good, validity{good.from, at(10 * year)}},
		"set right after that":       {clock{now: at(0), keyMade: old}, validity{good.from, at(10 * year)}, validity{good.from, at(year)}},
		"first signed in 1970":       {clock{now: at(0), keyMade: time.Unix(9, 0)}, validity{time.Unix(0, 0), time.Unix(9, 0).Add(year)}, validity{time.Unix(0, 0), at(year)}},
		"first signed hours ahead":   {clock{now: at(0), keyMade: at(2 * hour)}, signed(2 * hour), validity{at(-hour), at(year + 2*hour)}},
		"first signed years ahead":   {clock{now: at(0), keyMade: at(9 * year)}, signed(9 * year), validity{at(-hour), at(10 * year)}},
		"and the members confirm it": {clock{now: at(0), keyMade: at(9 * year), confirmed: true}, validity{at(-hour), at(10 * year)}, signed(0)},
	} {
		var got validity
		if c.clock.whyRenew(c.present, year) != "" {
			got = c.clock.nextValidity(c.present, year)
			if why := c.clock.whyRenew(got, year); why != "" {
				t.Errorf("%s: the new certificate is due at once: %s", name, why)
			}
		}
		if !got.from.Equal(c.want.from) || !got.until.Equal(c.want.until) {
			t.Errorf("%s: from %s until %s, want %s until %s", name, got.from, got.until, c.want.from, c.want.until)
		}
	}
}
