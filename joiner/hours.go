package joiner

import (
	"fmt"
	"strings"
	"time"
)

const day = 24 * time.Hour

// Hours is a daily time window, which may span midnight. The zero value is the whole day.
type Hours struct{ from, until time.Duration } // since midnight

// ParseHours reads a window such as 2-5 or 22:30-04:00. "" is the whole day.
func ParseHours(text string) (Hours, error) {
	if text == "" {
		return Hours{}, nil
	}
	first, second, _ := strings.Cut(text, "-")
	from, fromOK := parseTimeOfDay(first)
	until, untilOK := parseTimeOfDay(second)
	switch {
	case !fromOK || !untilOK || from == day:
		return Hours{}, fmt.Errorf("%q is not a window of hours, such as 2-5 or 22:30-04:00", text)
	case from == until:
		return Hours{}, fmt.Errorf("the window %q has the same start and end: the whole day is 0-24", text)
	}
	return Hours{from, until}, nil
}

func parseTimeOfDay(text string) (sinceMidnight time.Duration, ok bool) {
	text = strings.TrimSpace(text)
	if !strings.Contains(text, ":") {
		text += ":00"
	}
	if text == "24:00" {
		return day, true
	}
	t, err := time.Parse("15:04", text)
	return time.Duration(TimeOfDay(t)), err == nil
}

// TimeOfDay returns what a clock shows at t, as the time since midnight.
func TimeOfDay(t time.Time) Duration {
	hour, minute, second := t.Clock()
	return Duration(time.Duration(hour)*time.Hour + time.Duration(minute)*time.Minute + time.Duration(second)*time.Second)
}

// has reports whether a time of day is within the window. The end of the window is excluded.
func (h Hours) has(timeOfDay Duration) bool {
	at := time.Duration(timeOfDay) % day
	if h.from < h.until {
		return h.from <= at && at < h.until
	}
	return h.from <= at || at < h.until
}

func (h Hours) String() string {
	if h == (Hours{}) {
		return ""
	}
	return fmt.Sprintf("%02d:%02d-%02d:%02d", h.from/time.Hour, h.from%time.Hour/time.Minute, h.until/time.Hour, h.until%time.Hour/time.Minute)
}

// MarshalText returns what ParseHours reads.
func (h Hours) MarshalText() ([]byte, error) { return []byte(h.String()), nil }

// UnmarshalText is ParseHours.
func (h *Hours) UnmarshalText(text []byte) (err error) {
	*h, err = ParseHours(string(text))
	return err
}
