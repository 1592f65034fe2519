package incident

import (
	"iter"
	"time"
)

// Period is a stretch of time, which may be a single moment.
type Period struct {
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Length returns the duration of the period. It is negative for the overlap of two disjoint periods.
func (p Period) Length() time.Duration { return p.To.Sub(p.From) }

// Touches reports whether two periods have a moment in common.
func (p Period) Touches(q Period) bool { return p.overlap(q).Length() >= 0 }

// overlapsClearly reports whether two periods overlap by more than the short offset between the samples of two hosts.
func (p Period) overlapsClearly(q Period) bool {
	return p.overlap(q).Length() >= min(2*time.Second, p.Length()/2, q.Length()/2)
}

func (p Period) overlap(q Period) Period { return Period{later(p.From, q.From), earlier(p.To, q.To)} }

func (p Period) union(q Period) Period { return Period{earlier(p.From, q.From), later(p.To, q.To)} }

func (p Period) widened(before, after time.Duration) Period {
	return Period{p.From.Add(-before), p.To.Add(after)}
}

func moment(t time.Time) Period { return Period{t, t} }

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

func (p Period) middle() time.Time { return p.From.Add(p.Length() / 2) }

// hours yields each hour that the period touches, as the number of hours since the Unix epoch.
func (p Period) hours() iter.Seq[int64] {
	return func(yield func(int64) bool) {
		for hour := later(p.From, p.To.Add(-maxAge)).Unix() / 3600; hour <= p.To.Unix()/3600; hour++ {
			if !yield(hour) {
				return
			}
		}
	}
}
