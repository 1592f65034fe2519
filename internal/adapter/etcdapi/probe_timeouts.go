package etcdapi

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// An address has timed out if it gave no answer within a whole ProbeTimeout. Only the first poll waits that
// long for it. Later polls ask it again, but do not wait. Their requests continue in the background, up to
// the ProbeTimeout, so an answer is noticed whenever it arrives. A late answer only proves that the member
// is alive, because its content may be outdated by the next poll. The next poll therefore asks the address
// again, and waits for it.

// askOrContinueInBackground asks an endpoint. If the endpoint timed out earlier, the request continues in the background
// after ctx is canceled.
func (p *prober) askOrContinueInBackground(ctx context.Context, c endpoint) answer {
	earlier := p.cache.timeoutOf(c)
	if earlier == nil {
		return p.ask(ctx, c)
	}

	// A login may take much longer than the ProbeTimeout, so the wait has its own limit: a member whose logins hang
	// must not prolong every poll. The limit is a little above the timeout, so that a request without a login fails
	// first, and reports its own error.
	limit := p.conns.timeout() + p.conns.timeout()/4
	select {
	case ans := <-p.askInBackground(c):
		return ans
	case <-time.After(limit):
		return answer{endpoint: c, err: earlier, slow: true, timedOut: true}
	case <-ctx.Done():
		return answer{endpoint: c, err: context.Cause(ctx)}
	}
}

// askInBackground asks an endpoint that has timed out, and records the answer whenever it arrives.
func (p *prober) askInBackground(c endpoint) <-chan answer {
	answered := make(chan answer, 1)
	p.background.Go(func() {
		ans := p.ask(p.lifetime, c)
		p.cache.recordLateAnswer(ans)
		answered <- ans
	})
	return answered
}

// timeoutOf returns the error with which an endpoint timed out, or nil if it has not.
func (c *cache) timeoutOf(ep endpoint) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.timedOut[ep]
}

// recordLateAnswer clears the timeout of an endpoint, unless this request has timed out too.
func (c *cache) recordLateAnswer(ans answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timedOut[ans.endpoint] == nil || ans.timedOut {
		return
	}
	delete(c.timedOut, ans.endpoint)
	if ans.isComplete() || ans.accessDenied() {
		c.lateAnswers = append(c.lateAnswers, ans)
	}
}

// isBack reports whether an address of a member that had timed out has answered since the last poll.
func (c *cache) isBack(m joiner.Member) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.lateAnswers, func(ans answer) bool { return ans.belongsTo(m) })
}

// listensAgain reports whether a member that refused connections in the last poll accepts one
// now. Its etcd may be starting. This takes one round trip.
func (p *prober) listensAgain(ctx context.Context, m joiner.Member) bool {
	if !m.Health.Refused {
		return false
	}
	for err := range askAll(ctx, p.cache.closedPortsOf(m), p.conns.dialOnce) {
		if err == nil {
			return true
		}
	}
	return false
}

// takeLateAnswers returns and clears the late answers that have arrived since the last poll.
func (c *cache) takeLateAnswers() []answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	heard := c.lateAnswers
	c.lateAnswers = nil
	return heard
}

func (c *cache) recordTimeouts(f *findings) {
	maps.DeleteFunc(c.timedOut, func(ep endpoint, _ error) bool { _, asked := f.targets.depths[ep]; return !asked })
	for _, ans := range slices.Concat(f.answers, f.unconfirmed) {
		if ans.timedOut {
			c.timedOut[ans.endpoint] = ans.err
		} else {
			delete(c.timedOut, ans.endpoint)
		}
	}
}
