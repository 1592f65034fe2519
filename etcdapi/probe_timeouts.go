package etcdapi

import (
	"context"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// An address has timed out if it gave no answer within a whole ProbeTimeout. Only the first Look waits that
// long for it. Later Looks ask it again, but do not wait. Their requests continue in the background, up to
// the ProbeTimeout, so an answer is noticed whenever it arrives. A late answer only proves that the member
// is alive, because its content may be outdated by the next Look. The next Look therefore asks the address
// again, and waits for it.

type timeouts struct {
	why         map[endpoint]error // why there was no answer
	lateAnswers []answer           // answers that arrived since the last Look
}

// askOrContinueInBackground asks an endpoint. If the endpoint timed out earlier, the request continues in the background
// after ctx is canceled.
func (a *API) askOrContinueInBackground(ctx context.Context, c endpoint) answer {
	if a.timeoutOf(c) == nil {
		return a.ask(ctx, c)
	}
	select {
	case ans := <-a.askInBackground(c):
		return ans
	case <-ctx.Done():
		return answer{endpoint: c, err: context.Cause(ctx)}
	}
}

// askInBackground asks an endpoint that has timed out, and records the answer whenever it arrives.
func (a *API) askInBackground(c endpoint) <-chan answer {
	answered := make(chan answer, 1)
	a.background.Go(func() {
		ans := a.ask(a.lifetime, c)
		a.recordLateAnswer(ans)
		answered <- ans
	})
	return answered
}

// timeoutOf returns the error with which an endpoint timed out, or nil if it has not.
func (a *API) timeoutOf(c endpoint) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.timeouts.why[c]
}

// recordLateAnswer clears the timeout of an endpoint, unless this request has timed out too.
func (a *API) recordLateAnswer(ans answer) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.timeouts.why[ans.endpoint] == nil || ans.timedOut {
		return
	}
	delete(a.timeouts.why, ans.endpoint)
	if ans.isComplete() || ans.accessDenied() {
		a.timeouts.lateAnswers = append(a.timeouts.lateAnswers, ans)
	}
}

// isBack reports whether an address of a member that had timed out has answered since the last Look.
func (a *API) isBack(m joiner.Member) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.ContainsFunc(a.timeouts.lateAnswers, func(ans answer) bool { return ans.belongsTo(m) })
}

// listensAgain reports whether a member that refused connections in the last Look accepts one
// now. Its etcd may be starting. This takes one round trip.
func (a *API) listensAgain(ctx context.Context, m joiner.Member) bool {
	if !m.Health.Refused {
		return false
	}
	for err := range askAll(ctx, a.closedPortsOf(m), a.dialOnce) {
		if err == nil {
			return true
		}
	}
	return false
}

// takeLateAnswers returns and clears the late answers that have arrived since the last Look.
func (a *API) takeLateAnswers() []answer {
	a.mu.Lock()
	defer a.mu.Unlock()
	heard := a.timeouts.lateAnswers
	a.timeouts.lateAnswers = nil
	return heard
}

// recordTimeouts stores which endpoints have timed out as of this Look.
func (a *API) recordTimeouts(l *lookState) {
	maps.DeleteFunc(a.timeouts.why, func(c endpoint, _ error) bool { _, asked := l.depths[c]; return !asked })
	for _, ans := range slices.Concat(l.answers, l.unconfirmed) {
		if ans.timedOut {
			a.timeouts.why[ans.endpoint] = ans.err
		} else {
			delete(a.timeouts.why, ans.endpoint)
		}
	}
}
