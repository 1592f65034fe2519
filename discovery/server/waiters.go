package server

import (
	"net/netip"
	"sync"
)

// waiters counts and limits the long polls, because each one uses a connection and some memory.
type waiters struct {
	mu      sync.Mutex
	all     int
	byToken map[string]int
	byAddr  map[netip.Prefix]int
}

// waiterLimits are the limits for long polls: in total, per token, and per address.
type waiterLimits struct{ all, token, addr int }

// enter counts a long poll, or returns false if that would exceed a limit. The caller calls leave
// when the poll has ended.
func (w *waiters) enter(token string, addr netip.Prefix, limits waiterLimits) (leave func(), ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.all >= limits.all || w.byToken[token] >= limits.token || w.byAddr[addr] >= limits.addr {
		return nil, false
	}
	if w.byToken == nil {
		w.byToken, w.byAddr = map[string]int{}, map[netip.Prefix]int{}
	}
	w.all++
	w.byToken[token]++
	w.byAddr[addr]++
	return func() { w.leave(token, addr) }, true
}

func (w *waiters) leave(token string, addr netip.Prefix) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all--
	if w.byToken[token]--; w.byToken[token] == 0 {
		delete(w.byToken, token)
	}
	if w.byAddr[addr]--; w.byAddr[addr] == 0 {
		delete(w.byAddr, addr)
	}
}

func (w *waiters) count() float64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return float64(w.all)
}
