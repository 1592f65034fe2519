package etcdapi

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// loginTimeout is how much longer than the ProbeTimeout a request may take if it has to log in. etcd checks a password
// with bcrypt, which takes seconds on a busy host or with a high --bcrypt-cost. If that time counted towards the
// ProbeTimeout, a healthy cluster would seem to have no quorum.
const loginTimeout = 10 * time.Second

// probeTimer is a timeout that is paused while a request waits for a login.
type probeTimer struct {
	outer      *probeTimer // that of the parent context, or nil
	start      time.Time
	limit      time.Duration
	slowLogins *atomic.Int64

	mu       sync.Mutex // protects the fields below
	timer    *time.Timer
	waiting  int // the number of requests that wait for a login
	pausedAt time.Time
	paused   time.Duration // in total
}

type probeTimerKey struct{}

// probeTimerOf returns the innermost timer of a context, or nil.
func probeTimerOf(ctx context.Context) *probeTimer {
	t, _ := ctx.Value(probeTimerKey{}).(*probeTimer)
	return t
}

// withProbeTimeout limits requests to the ProbeTimeout, plus the time of their logins.
func (c *conns) withProbeTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	if !c.credentials.hasUser() {
		return c.withFixedProbeTimeout(ctx)
	}

	ctx, cancel := context.WithTimeoutCause(ctx, c.timeout()+loginTimeout,
		fmt.Errorf("the login took more than %s: the member is overloaded, or its --bcrypt-cost is too high", loginTimeout))
	ctx, expire := context.WithCancelCause(ctx)
	t := &probeTimer{
		outer:      probeTimerOf(ctx),
		limit:      c.timeout(),
		slowLogins: &c.slowLogins,
		start:      time.Now(),
		timer:      time.AfterFunc(c.timeout(), func() { expire(c.errProbeTimeout()) }),
	}
	return context.WithValue(ctx, probeTimerKey{}, t), func() {
		t.timer.Stop()
		cancel()
	}
}

func (t *probeTimer) pause() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.waiting++
	if t.waiting == 1 {
		t.timer.Stop()
		t.pausedAt = time.Now()
	}
}

func (t *probeTimer) resume() {
	t.mu.Lock()
	defer t.mu.Unlock()

	t.waiting--
	if t.waiting > 0 {
		return
	}

	t.paused += time.Since(t.pausedAt)
	t.timer.Reset(t.limit + t.paused - time.Since(t.start))
	if t.paused >= t.limit/2 {
		t.slowLogins.Add(1)
	}
}
