package etcdapi

import "time"

const (
	// clockCheckInterval is how often a Look reads the wall clock.
	clockCheckInterval = 250 * time.Millisecond
	// maxClockGap is the longest normal gap between two readings. A longer one means that this process was not
	// running.
	maxClockGap = time.Second
)

// timeProbe runs a probe and returns the timestamp of its results, by the wall clock.
//
// That is normally the end of the probe, because timeouts limit how old its answers can be. If it were the
// start, an untrusted server could answer slowly and thereby make all results too old for a membership
// change. But timeouts do not help if this host is suspended or frozen during the probe, so in that case
// the timestamp is the start.
func (a *API) timeProbe(probe func()) time.Time {
	start, ended := a.wallClock(), make(chan struct{})
	date := async(func() time.Time { return a.endUnlessInterrupted(start, ended) })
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
		case <-time.After(clockCheckInterval):
		}
		now := a.wallClock()
		if now.Sub(last).Abs() > maxClockGap {
			return start
		}
		last = now
	}
	return last
}
