package server

import (
	"net"
	"net/http"
	"net/netip"
	"sync"
)

// connections limits the number of connections per address, because each one uses a file
// descriptor.
type connections struct {
	limit int

	mu     sync.Mutex
	byAddr map[netip.Prefix]int
}

// onStateChange is the ConnState hook of the http.Server. It closes connections over the limit.
func (c *connections) onStateChange(conn net.Conn, state http.ConnState) {
	addr := addressKey(conn.RemoteAddr().String())
	switch state {
	case http.StateNew:
		count := c.add(addr, 1)
		if count > c.limit {
			conn.Close() // the server then reports StateClosed
		}
	case http.StateClosed, http.StateHijacked:
		c.add(addr, -1)
	}
}

func (c *connections) add(addr netip.Prefix, n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byAddr == nil {
		c.byAddr = map[netip.Prefix]int{}
	}
	c.byAddr[addr] += n
	now := c.byAddr[addr]
	if now == 0 {
		delete(c.byAddr, addr)
	}
	return now
}
