// Package timespec parses the times that people type, or paste from the output of PostgreSQL, Patroni, etcd and systemd.
package timespec

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// Examples is for the help of a flag, and for errors.
const Examples = `2h, 7d, yesterday, 03:00, "2006-01-02 15:04" or a timestamp from a log`

const day = 24 * time.Hour

var (
	errSyntax = errors.New("not a time such as " + Examples)

	epoch     = regexp.MustCompile(`^@\d+(\.\d+)?$`)
	term      = regexp.MustCompile(`(\d+(?:\.\d+)?) ?([a-z]+) ?`)
	span      = regexp.MustCompile(`^-?((?:` + term.String() + `)+?)(?:ago)?$`)
	notLength = regexp.MustCompile(`-|M([^a-zA-Z]|$)|(?i:ago)`)
	timestamp = regexp.MustCompile(`(?i)^(?:(?P<weekday>mon|tue|wed|thu|fri|sat|sun)(?:day|sday|nesday|rsday|urday)?,? ?)?` +
		`(?P<date>\d{4}-\d\d-\d\d|[a-z]{3} \d\d?\b|today|yesterday)?[ T]?(?:about )?` +
		`(?P<clock>\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?)? ?(?P<zone>[a-z]{1,5}|[+-]\d\d(?::?\d\d)?)?(?: (?P<year>\d{4}))?$`)

	units = map[string]time.Duration{
		"s": time.Second, "sec": time.Second, "second": time.Second, "m": time.Minute, "min": time.Minute, "minute": time.Minute,
		"h": time.Hour, "hr": time.Hour, "hour": time.Hour, "d": day, "day": day, "w": 7 * day, "week": 7 * day,
	}
	// zoneHours lacks CST, CDT, IST, PST and the like, because the tz database uses each for several offsets.
	zoneHours = map[string]int{
		"Z": 0, "UTC": 0, "GMT": 0, "WET": 0, "WEST": 1, "BST": 1, "CET": 1, "CEST": 2, "EET": 2, "EEST": 3, "MSK": 3, "SAST": 2,
		"HKT": 8, "JST": 9, "KST": 9, "AWST": 8, "AEST": 10, "AEDT": 11, "NZST": 12, "NZDT": 13,
		"EST": -5, "EDT": -4, "MST": -7, "MDT": -6, "PDT": -7,
	}
)

// Parse returns the time that text names, or the zero time if text is empty. A duration counts back from now. A time
// without a zone is in the zone of now, and a time without a full date means its most recent occurrence. The error does
// not repeat the text.
func Parse(text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}

	text = strings.Join(strings.Fields(text), " ")
	if strings.EqualFold(text, "now") {
		return now, nil
	}

	if ago, ok := duration(text); ok {
		return now.Add(-ago), nil
	}

	if sinceEpoch, err := time.ParseDuration(strings.TrimPrefix(text, "@") + "s"); err == nil && epoch.MatchString(text) {
		return time.Unix(0, 0).Add(sinceEpoch).In(now.Location()), nil
	}

	if m := timestamp.FindStringSubmatch(text); m != nil {
		return fields{weekday: m[1], date: strings.ToLower(m[2]), clock: m[3], zone: strings.ToUpper(m[4]), year: m[5]}.resolve(now)
	}

	return time.Time{}, errSyntax
}

// Length parses a length of time without a sign, such as "5min", "1d" or "2 Hours". It rejects a capital M alone, which
// systemd reads as a month.
func Length(text string) (time.Duration, bool) {
	if notLength.MatchString(text) {
		return 0, false
	}
	return duration(strings.ToLower(strings.TrimSpace(text)))
}

// duration parses a duration, and ignores its sign. In addition to Go's syntax, it accepts days, weeks and words, as in "2
// hours ago".
func duration(text string) (time.Duration, bool) {
	if d, err := time.ParseDuration(text); err == nil {
		return d.Abs(), true
	}

	m := span.FindStringSubmatch(text)
	if m == nil {
		return 0, false
	}

	var sum float64
	for _, t := range term.FindAllStringSubmatch(m[1], -1) {
		count, err := strconv.ParseFloat(t[1], 64)
		unit := units[t[2]]
		if unit == 0 && t[2] != "ms" {
			unit = units[strings.TrimSuffix(t[2], "s")]
		}
		if err != nil || unit == 0 {
			return 0, false
		}
		sum += count * float64(unit)
	}

	return time.Duration(sum), sum < math.MaxInt64
}

// fields are the parts of a timestamp. Each may be empty.
type fields struct{ weekday, date, clock, zone, year string }

func (f fields) resolve(now time.Time) (time.Time, error) {
	clock, ok := parseAny(cmp.Or(f.clock, "00:00"), "15:04", time.TimeOnly)
	if !ok || f.weekday+f.date+f.clock == "" {
		return time.Time{}, errSyntax
	}

	date, dated := parseAny(strings.TrimSpace(f.date+" "+f.year), time.DateOnly, "Jan 2 2006")
	if !dated && f.year != "" {
		return time.Time{}, errSyntax
	}

	near := now
	if dated {
		near = date.In(now.Location())
	}

	zone, err := location(f.zone, near)
	if err != nil {
		return time.Time{}, err
	}

	on := func(d time.Time) time.Time {
		return time.Date(d.Year(), d.Month(), d.Day(), clock.Hour(), clock.Minute(), clock.Second(), clock.Nanosecond(), zone)
	}

	if dated {
		return on(date), nil
	}

	y, m, d := now.In(zone).Date()
	for back := range 366 {
		date = time.Date(y, m, d-back, 0, 0, 0, 0, time.UTC)
		stillToCome := f.date == "" && on(date).After(now)
		if f.matchesDate(date, back) && !stillToCome {
			return on(date), nil
		}
	}

	return time.Time{}, errSyntax
}

// matchesDate reports whether a timestamp without a year matches date, which is back days in the past.
func (f fields) matchesDate(date time.Time, back int) bool {
	switch f.date {
	case "":
		return f.weekday == "" || strings.EqualFold(f.weekday, date.Format("Mon"))
	case "today":
		return back == 0
	case "yesterday":
		return back == 1
	}
	return strings.EqualFold(f.date, date.Format("Jan 2")) || strings.EqualFold(f.date, date.Format("Jan 02"))
}

// location resolves an offset or a zone abbreviation. time.Parse would treat an unknown abbreviation as UTC. The
// abbreviations that the local zone uses in the summer and winter around near take precedence.
func location(name string, near time.Time) (*time.Location, error) {
	if name == "" {
		return near.Location(), nil
	}

	if t, ok := parseAny(name, "-07", "-0700", "-07:00"); ok {
		_, offset := t.Zone()
		return time.FixedZone("", offset), nil
	}

	for _, months := range []int{0, -3, 3, -6, 6} {
		if local, offset := near.AddDate(0, months, 0).Zone(); strings.EqualFold(local, name) {
			return time.FixedZone(name, offset), nil
		}
	}

	if hours, ok := zoneHours[name]; ok {
		return time.FixedZone(name, hours*3600), nil
	}

	return nil, fmt.Errorf("the time zone %s is unknown or ambiguous: write its offset from UTC instead, such as -06 or +05:30", name)
}

func parseAny(text string, layouts ...string) (time.Time, bool) {
	for _, layout := range layouts {
		if t, err := time.ParseInLocation(layout, text, time.UTC); err == nil {
			return t, true
		}
	}
	return time.Time{}, false
}
