package timespec

import (
	"fmt"
	"strings"
	"time"
)

// WarnOfEarlierDay returns a warning if the value of a flag is a time that is still to come, so that Parse goes back by a
// day, a week or a year. Otherwise it returns "".
func WarnOfEarlierDay(flag, text string, now time.Time) string {
	at, err := Parse(text, now)
	now = now.In(at.Location())
	y, m, d := now.Date()
	tonight, _ := Parse(text, time.Date(y, m, d, 23, 59, 59, 0, now.Location()))
	nextMonth, _ := Parse(text, now.AddDate(0, 1, 0))
	var which string
	switch {
	case err != nil:
		return ""
	case tonight.Equal(at.AddDate(0, 0, 1)):
		which = "YESTERDAY"
	case tonight.Equal(at.AddDate(0, 0, 7)):
		which = "A WEEK AGO"
	case nextMonth.Equal(at.AddDate(1, 0, 0)):
		which = "ALMOST A YEAR AGO"
	default:
		return ""
	}

	const layout = "Mon 2006-01-02 15:04:05 MST"
	return fmt.Sprintf("--%s=%q means %s, %s, because it is only %s on this machine", flag, text, which, at.Format(layout), now.Format(layout))
}

// WarnOfRevision returns a warning if the value of a flag is a revision that looks like a time, and otherwise "".
func WarnOfRevision(flag, text string, now time.Time) string {
	clock, isClock := parseAny(fmt.Sprintf("%04s", text), "1504", "150405")
	date, _ := parseAny(text, "20060102", "200601021504", "20060102150405")
	unix, _ := Parse("@"+text, now)
	var meant string
	switch {
	case isClock && len(text) >= 3:
		meant = strings.TrimSuffix(clock.Format(time.TimeOnly), ":00")
	case now.Sub(date).Abs() < 365*day:
		meant = date.Format("2006-01-02T15:04:05")
	case now.Sub(unix).Abs() < 365*day:
		meant = "@" + text
	default:
		return ""
	}

	return fmt.Sprintf("--%s=%s means REVISION %[2]s, and not a time; for the time, write --%[1]s=%[3]s", flag, text, meant)
}
