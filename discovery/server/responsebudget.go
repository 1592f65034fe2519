package server

import (
	"net/netip"
	"sync"
)

// Limits for the memory that large responses occupy, in total and per address. A slow client keeps
// its response in memory until the connection's write timeout expires.
const (
	largeResponse           = 16 << 10 // smaller responses are covered by the limits on connections
	maxResponseBytes        = 64 << 20
	maxResponseBytesPerAddr = maxResponseBytes / 4
)

// responseBudget counts and limits the bytes of the large responses that are being sent.
type responseBudget struct {
	limit, limitPerAddr int

	mu     sync.Mutex
	all    int
	byAddr map[netip.Prefix]int
}

// newResponseBudget applies the limit per address only if requests are rate-limited too. A service
// without a rate limit may be behind a load balancer, where all clients have the same address.
func newResponseBudget(rate float64) *responseBudget {
	if rate <= 0 {
		return &responseBudget{limit: maxResponseBytes, limitPerAddr: maxResponseBytes}
	}
	return &responseBudget{limit: maxResponseBytes, limitPerAddr: maxResponseBytesPerAddr}
}

// begin reserves n bytes for a response, or returns false if that would exceed a limit. The caller
// calls end when the response has been sent.
func (a *responseBudget) begin(addr netip.Prefix, n int) (end func(), ok bool) {
	if n < largeResponse {
		return func() {}, true
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.all+n > a.limit || a.byAddr[addr]+n > a.limitPerAddr {
		return nil, false
	}
	a.add(addr, n)
	return func() { a.end(addr, n) }, true
}

func (a *responseBudget) end(addr netip.Prefix, n int) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.add(addr, -n)
}

func (a *responseBudget) add(addr netip.Prefix, n int) {
	if a.byAddr == nil {
		a.byAddr = map[netip.Prefix]int{}
	}
	a.all += n
	a.byAddr[addr] += n
	if a.byAddr[addr] == 0 {
		delete(a.byAddr, addr)
	}
}
