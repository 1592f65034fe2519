package server

import (
	"context"
	"time"
)

// Ages say how long tokens are kept before they expire. Zero means forever.
type Ages struct {
	Open time.Duration // for incomplete tokens, since their creation
	Idle time.Duration // for complete tokens, since their last use
}

// ExpireEvery deletes expired tokens immediately, and then once per interval, until ctx is done. It
// calls report after each pass that has deleted tokens or has failed.
func ExpireEvery(ctx context.Context, s Store, ages Ages, interval time.Duration, report func(n int, err error)) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		n, err := expireOnce(ctx, s, ages, time.Now())
		failed := err != nil && ctx.Err() == nil
		if n > 0 || failed {
			report(n, err)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// expireOnce deletes the expired tokens. Complete tokens expire only after the service itself has
// been running for at least ages.Idle. Otherwise a token could look unused just because the service
// was down.
func expireOnce(ctx context.Context, s Store, ages Ages, now time.Time) (int, error) {
	var open, idle time.Time
	if ages.Open > 0 {
		open = now.Add(-ages.Open)
	}
	if ages.Idle > 0 {
		since, err := s.Alive(ctx, now)
		if err != nil {
			return 0, err
		}
		if before := now.Add(-ages.Idle); !since.After(before) {
			idle = before
		}
	}
	return s.Expire(ctx, open, idle)
}
