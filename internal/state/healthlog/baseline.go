package healthlog

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

// baseline holds the rates per second of some counters during the latest spans in which nothing unusual happened. What
// a host shows every day, such as 2% of steal time, is no evidence of a fault.
type baseline struct {
	Unanswered []float64 `json:"unanswered,omitempty"`
	IOWait     []float64 `json:"io_wait,omitempty"`
	Stolen     []float64 `json:"stolen,omitempty"`
	Memory     []float64 `json:"memory,omitempty"`
	Requests   []float64 `json:"requests,omitempty"`
	Traffic    []float64 `json:"traffic,omitempty"`
}

// baselineSinceBoot returns an initial baseline from the average rates since the host booted.
func baselineSinceBoot(k kernel) baseline {
	rate := func(d time.Duration) []float64 { return []float64{float64(d) / max(k.Uptime.Seconds(), 1)} }
	return baseline{IOWait: rate(k.IOWait), Stolen: rate(k.Stolen), Memory: rate(k.Memory)}
}

// subtract reduces the counters of a span by twice their median rate, so that only what is far above the baseline
// remains. It returns a new baseline that includes the rates of this span.
func (u baseline) subtract(span *incident.Span) baseline {
	seconds := max(span.Length().Seconds(), 1)
	return baseline{
		subtract(&span.Unanswered, u.Unanswered, seconds), subtract(&span.IOWait, u.IOWait, seconds),
		subtract(&span.Starved.Stolen, u.Stolen, seconds), subtract(&span.Starved.Memory, u.Memory, seconds),
		subtract(&span.Requests, u.Requests, seconds), subtract(&span.Traffic, u.Traffic, seconds),
	}
}

func subtract[T ~int | ~int64](value *T, rates []float64, seconds float64) []float64 {
	rate := float64(*value) / seconds
	if len(rates) > 0 {
		median := slices.Sorted(slices.Values(rates))[len(rates)/2]
		*value = max(*value-T(2*median*seconds), 0)
	}
	return append(slices.Clone(rates[max(len(rates)-maxQuiet+1, 0):]), rate)
}
