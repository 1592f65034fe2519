package etcdapi

import "time"

const (
	// pulse is how often a Look reads the wall clock.
	pulse = 250 * time.Millisecond
	// interruption is the gap between two readings which shows that this process did not run.
	interruption = time.Second
)

// dated runs a probe, and returns from when the age of its evidence counts, by the wall clock.
//
// That is its end, as timeouts bound a probe. Its start would let a stranger prevent each change
// by slow answers. But nothing bounds a probe of a host that is suspended or frozen meanwhile, so
// the start counts then.
func (a *API) dated(probe func()) time.Time {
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
