package etcdapi

import "time"

const (
	// pulse is how often a Look reads the wall clock.
	pulse = 250 * time.Millisecond
	// interruption is the gap between two readings which shows that this process did not run.
	interruption = time.Second
)

// timeProbe runs a probe and returns the timestamp of its results, by the wall clock.
//
// That is normally the end of the probe, because timeouts limit how old its answers can be. If it
// were the start, a stranger could make all results too old for a change by answering slowly. But
// timeouts do not help if this host is suspended or frozen during the probe, so then it is the start.
func (a *API) timeProbe(probe func()) time.Time {
	start, ended := a.wall(), make(chan struct{})
	date := later(func() time.Time { return a.endUnlessInterrupted(start, ended) })
	probe()
	close(ended)
	return date()
}

func (a *API) endUnlessInterrupted(start time.Time, ended <-chan struct{}) time.Time {
	last := start
	for running := true; running; {
		select {
		case <-ended:
			running = false
		case <-time.After(pulse):
		}
		now := a.wall()
		if now.Sub(last).Abs() > interruption {
			return start
		}
		last = now
	}
	return last
}
