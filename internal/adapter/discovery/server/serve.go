package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"time"
)

const (
	drainTimeout = 5 * time.Second
	headerBytes  = 16 << 10
)

// timeouts are the timeouts of a connection. A long poll extends the write timeout, see sendHeader.
type timeouts struct{ header, read, write, idle time.Duration }

func defaultTimeouts() timeouts {
	return timeouts{header: 5 * time.Second, read: 10 * time.Second, write: 20 * time.Second, idle: 30 * time.Second}
}

// Serve serves s on l until ctx is done. It then closes the listener, ends the long polls, and
// gives other requests five seconds to finish. It returns nil after such a shutdown, and an error
// if the listener has failed. In either case it closes both l and s.
func Serve(ctx context.Context, l net.Listener, s *Server) error {
	return serve(ctx, l, s, defaultTimeouts())
}

func serve(ctx context.Context, l net.Listener, s *Server, limits timeouts) error {
	server := &http.Server{
		Handler:           s,
		ReadHeaderTimeout: limits.header,
		ReadTimeout:       limits.read,
		WriteTimeout:      limits.write,
		IdleTimeout:       limits.idle,
		MaxHeaderBytes:    headerBytes,
		ErrorLog:          newErrorLog(s.options.Report),
	}
	if s.options.Rate > 0 {
		server.ConnState = (&connections{limit: s.options.MaxWaitersPerAddress}).onStateChange
	}

	// End the long polls only after the listener is closed, because their clients reconnect
	// immediately, and back off only if the connection fails.
	server.RegisterOnShutdown(s.Close)
	drained := make(chan error, 1)
	stop := context.AfterFunc(ctx, func() { drained <- shutdown(server, s) })

	err := server.Serve(l)
	if stop() {
		s.Close()
		server.Close()
		return fmt.Errorf("serve discovery on %s: %w", l.Addr(), err)
	}

	if err := <-drained; err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("stop discovery on %s: %w", l.Addr(), err)
	}

	return nil
}

// shutdown drains the server, and closes the connections that do not finish in time.
func shutdown(server *http.Server, s *Server) error {
	ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
	defer cancel()
	err := server.Shutdown(ctx)
	if err != nil {
		server.Close()
		return err
	}
	s.drain(ctx)
	return nil
}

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
