package server

import (
	"fmt"
	"strings"
	"time"
)

// maxDowntime is the longest downtime of the service, or jump of its clock, that is ignored. After
// a longer one, the idle time of all tokens starts again, because hosts may have been unable to use
// them.
const maxDowntime = 7 * 24 * time.Hour

// Span is the service's uptime: a period during which it has run without a long interruption.
type Span struct{ Since, Last time.Time }

// Extend returns the span extended to now. After a long downtime or a jump of the clock, it returns
// a new span that starts now.
func (s Span) Extend(now time.Time) Span {
	gap := now.Sub(s.Last).Abs()
	if s.Since.IsZero() || s.Since.After(now) || gap > maxDowntime {
		return Span{now, now}
	}
	return Span{s.Since, now}
}

func (s Span) String() string {
	return s.Since.UTC().Format(time.RFC3339) + " " + s.Last.UTC().Format(time.RFC3339)
}

// ParseSpan parses the result of String. An empty text yields the zero Span.
func ParseSpan(text string) (s Span, err error) {
	if text == "" {
		return s, nil
	}
	since, last, _ := strings.Cut(text, " ")
	if s.Since, err = time.Parse(time.RFC3339, since); err == nil {
		s.Last, err = time.Parse(time.RFC3339, last)
	}
	if err != nil {
		return Span{}, fmt.Errorf("damaged record of the service's uptime: %w", err)
	}
	return s, nil
}
