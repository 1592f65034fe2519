package serving

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// slowMember lets the nth request to an API time out if timesOut says so.
type slowMember struct {
	timesOut func(api API, n int) bool

	mu       sync.Mutex
	requests map[API]int
}

func (m *slowMember) Probe(_ context.Context, api API, _ string) error {
	m.mu.Lock()
	m.requests[api]++
	n := m.requests[api]
	m.mu.Unlock()
	if m.timesOut(api, n) {
		time.Sleep(requestTimeout)
		return errTimeout
	}
	return nil
}

func TestSlowAnswerIsNoMissingEndpoint(t *testing.T) {
	const url = "http://192.0.2.1:2379"
	guard := func(timesOut func(API, int) bool) Guard {
		status := joiner.Status{Self: 1, Cluster: joiner.Cluster{Members: []joiner.Member{{ID: 1, ClientURLs: []string{url}}}}}
		return Guard{Status: status, Prober: &slowMember{timesOut: timesOut, requests: map[API]int{}}}
	}

	synctest.Test(t, func(t *testing.T) {
		before := guard(func(_ API, n int) bool { return n == 1 }).Served(t.Context(), nil)
		if len(before) != 3 {
			t.Fatalf("after one timeout each, the member serves only %v", before)
		}
		atDifferentTimes := func(api API, n int) bool { return (api == GRPC && n <= 2) || (api == Gateway && n > 1) }
		if err := guard(atDifferentTimes).Confirm(t.Context(), before); err != nil {
			t.Errorf("each endpoint has answered once: %v", err)
		}
		if err := guard(func(api API, _ int) bool { return api == Gateway }).Confirm(t.Context(), before); !errors.Is(err, ErrLost) {
			t.Errorf("the gateway has never answered: %v", err)
		}
	})
}
