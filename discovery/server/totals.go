package server

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Totals summarize all tokens of a store, for metrics.
type Totals struct {
	Complete, Incomplete int // tokens

	Awaited int   // initial members that have not registered yet
	Bytes   int64 // in use
	Limit   int64 // the value of Bytes at which only initial members can register; 0 = no limit
}

// Count adds one token, given its size and its number of registrations.
func (t *Totals) Count(size, registered int) {
	if registered >= size {
		t.Complete++
		return
	}
	t.Incomplete++
	t.Awaited += size - registered
}

const (
	// totalsCacheTime is how long Totals are reused. The store has to read all tokens to compute
	// them, and requests for metrics are not rate-limited.
	totalsCacheTime = time.Minute

	// totalsTimeout limits the time for counting. It is below Prometheus's default scrape timeout
	// of ten seconds.
	totalsTimeout = 8 * time.Second
)

// totals caches the last result of Store.Totals.
type totals struct {
	mu   sync.Mutex
	at   time.Time
	last Totals
	err  error
}

// cachedTotals returns Totals that are at most totalsCacheTime old. A failure is cached too, so it
// is reported only once in that time.
func (s *Server) cachedTotals() (Totals, error) {
	s.totals.mu.Lock()
	defer s.totals.mu.Unlock()
	if time.Since(s.totals.at) < totalsCacheTime {
		return s.totals.last, s.totals.err
	}
	ctx, cancel := context.WithTimeout(context.Background(), totalsTimeout)
	defer cancel()
	s.totals.last, s.totals.err = s.store.Totals(ctx)
	s.totals.at = time.Now()
	if s.totals.err != nil {
		s.options.Report(fmt.Errorf("metrics: %w", s.totals.err))
	}
	return s.totals.last, s.totals.err
}
