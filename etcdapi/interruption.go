package etcdapi

import "time"

const (
	// clockCheckInterval is how often a Look reads the wall clock.
	clockCheckInterval = 250 * time.Millisecond
	// maxClockGap is the longest normal gap between two readings. A longer one means that this process was not
	// running.
	maxClockGap = time.Second
)

// timeLook calls run, which sends the requests of a Look, and returns the timestamp of the results, by the
// wall clock.
//
// The timestamp is normally the end of the Look, because timeouts limit how old the answers can be. If it
// were the start of the Look, an untrusted server could answer slowly and thereby make all results too old
// for a membership change. But timeouts do not help if this host is suspended or frozen during the Look, so
// in that case the timestamp is the start.
func (a *API) timeLook(run func()) time.Time {
	start, ended := a.wallClock(), make(chan struct{})
	timestamp := async(func() time.Time { return a.endUnlessInterrupted(start, ended) })
	run()
	close(ended)
	return timestamp()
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
