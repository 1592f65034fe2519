package etcdapi

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// An address has timed out if it gave no answer within a whole ProbeTimeout. Only the first Look waits that
// long for it. Later Looks ask it again, but do not wait. Their requests continue in the background, up to
// the ProbeTimeout, so an answer is noticed whenever it arrives. A late answer only proves that the member
// is alive, because its content may be outdated by the next Look. The next Look therefore asks the address
// again, and waits for it.

// timeouts has the addresses that have timed out.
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

// retryTimedOut asks the endpoints that timed out in this Look again, so that an answer is also noticed
// between two Looks.
func (a *API) retryTimedOut(l *lookState) {
	for _, ans := range l.answers {
		if ans.timedOut && !l.pending[ans.endpoint] {
			a.askInBackground(ans.endpoint)
		}
	}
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
	return slices.ContainsFunc(a.timeouts.lateAnswers, func(ans answer) bool { return slices.Contains(endpointsOf(m), ans.endpoint) })
}

// listensAgain reports whether a member that refused connections in the last Look accepts one
// now. Its etcd may be starting. This takes one round trip.
func (a *API) listensAgain(ctx context.Context, m joiner.Member) bool {
	if !m.Health.Refused {
		return false
	}
	for up := range askAll(ctx, a.closedPortsOf(m), func(ctx context.Context, c endpoint) bool { return a.listens(ctx, c.url) }) {
		if up {
			return true
		}
	}
	return false
}

// closedPortsOf returns the endpoints of a member that refused the connection in the last Look.
func (a *API) closedPortsOf(m joiner.Member) []endpoint {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.DeleteFunc(endpointsOf(m), func(c endpoint) bool { return !a.closedPorts[c] })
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

// addTimedOut adds a failed answer for each endpoint that timed out earlier and that this Look did not wait
// for.
func (l *lookState) addTimedOut() {
	for c := range l.pending {
		if why := l.api.timeoutOf(c); why != nil {
			l.answers = append(l.answers, answer{endpoint: c, err: why, slow: true, timedOut: true})
		}
	}
}

// askedAt returns, for each member, the latest time at which one of its addresses was asked.
func (l *lookState) askedAt(members []joiner.Member) map[joiner.ID]time.Time {
	at := map[joiner.ID]time.Time{}
	for _, m := range members {
		for _, c := range endpointsOf(m) {
			if asked := l.requestTimes[c]; asked.After(at[m.ID]) {
				at[m.ID] = asked
			}
		}
	}
	return at
}
