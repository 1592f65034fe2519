package server

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/time/rate"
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

const (
	// useDay is the precision with which a token's last use is stored. Only the first read on each
	// day causes a write.
	useDay = 24 * time.Hour

	// touchTimeout limits the write that records a use.
	touchTimeout = 10 * time.Second

	// maxConcurrentTouches limits how many such writes run concurrently. If one is skipped, the next read of the
	// token records the use.
	maxConcurrentTouches = 64
)

// UseDay truncates a time to its day in UTC, which is how the last use is stored.
func UseDay(at time.Time) time.Time { return at.UTC().Truncate(useDay) }

// needsTouch reports whether the token is complete, and today's use of it has not been recorded
// yet. It also returns true if the recorded day is far in the future, because that day came from a
// wrong clock.
func (d Directory) needsTouch(now time.Time) bool {
	outdated := d.Used.Before(UseDay(now)) || d.Used.After(now.Add(2*useDay))
	return d.Complete() && outdated
}

// Idle reports whether the token is complete, and was last used before the given time. A token
// whose last use is unknown, because an older version created it, is not idle.
func (d Directory) Idle(before time.Time) bool {
	return d.Complete() && !d.Used.IsZero() && d.Used.Add(useDay).Before(before)
}

// uses tracks the background writes that record the use of tokens.
type uses struct {
	mu          sync.Mutex
	inProgress  map[string]bool
	reportLimit rate.Sometimes
}

func newUses() *uses {
	return &uses{inProgress: map[string]bool{}, reportLimit: rate.Sometimes{Interval: time.Minute}}
}

func (u *uses) begin(token string) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.inProgress) >= maxConcurrentTouches || u.inProgress[token] {
		return false
	}
	u.inProgress[token] = true
	return true
}

func (u *uses) end(token string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.inProgress, token)
}

// recordUse records in the background that a token is in use, at most once a day.
func (s *Server) recordUse(token string, dir Directory) {
	now := time.Now()
	if !dir.needsTouch(now) {
		return
	}

	if started := s.uses.begin(token); !started {
		return
	}

	go func() {
		defer s.uses.end(token)
		ctx, cancel := context.WithTimeout(context.Background(), touchTimeout)
		defer cancel()
		err := s.recordWrite(s.store.Touch(ctx, token, now))
		if err != nil && !errors.Is(err, ErrUnknownToken) && s.closing.Err() == nil {
			s.uses.reportLimit.Do(func() { s.options.Report(err) })
		}
	}()
}
