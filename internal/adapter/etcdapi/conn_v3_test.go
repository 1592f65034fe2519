package etcdapi

import (
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// TestReconnectsImmediately: a client port refuses connections, and is open again at the next Look. That Look must
// reach it, although gRPC would normally back off before it reconnects.
func TestReconnectsImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		a := farAPI(t, c)
		port := c.net.listeners[farHost(3)+":2379"]
		delete(c.net.listeners, farHost(3)+":2379")
		delete(c.net.listeners, farHost(3)+":2380")
		for range 3 {
			farLook(t, a)
			time.Sleep(time.Second)
		}

		if n := len(a.conns.grpc.open); n != 2 {
			t.Errorf("%d connections by gRPC to the 2 members that run", n)
		}

		c.net.listeners[farHost(3)+":2379"] = port
		if h := farLook(t, a).Members[2].Health; h.Reached == "" {
			t.Errorf("it is back, but not reached: %+v", h)
		}
	})
}

// TestForgetsUnasked: the state that is kept for addresses must not grow when an untrusted source keeps
// naming new ones. The IP address of a host name is kept for as long as a connection to it may be reused.
func TestForgetsUnasked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := farAPI(t, newFarCluster(t, 3))
		farLook(t, a)
		asked := len(a.conns.resolved.lastAsked)
		stranger := endpoint{clientPort, "http://stranger.example:2379"}
		if _, err := a.conns.grpc.get(stranger.url); err != nil {
			t.Fatal(err)
		}

		a.password.mayGetPassword[stranger] = true
		a.conns.resolved.recordIP("stranger.example:2379", &net.TCPAddr{IP: net.ParseIP("10.0.0.66"), Port: 2379})
		a.conns.resolved.lastAsked["stranger.example:2379"] = time.Now()
		farLook(t, a)
		if len(a.conns.grpc.open) != 3 || len(a.password.mayGetPassword) != 0 || a.conns.resolved.ip(stranger.url) != "10.0.0.66" {
			t.Errorf("at once: %d connections, %d trusted, IP %q", len(a.conns.grpc.open), len(a.password.mayGetPassword), a.conns.resolved.ip(stranger.url))
		}

		time.Sleep(2 * idleTimeout)
		farLook(t, a)
		if n := len(a.conns.resolved.lastAsked); n != asked || a.conns.resolved.ip(stranger.url) != "" {
			t.Errorf("later: %d names, want %d; IP %q", n, asked, a.conns.resolved.ip(stranger.url))
		}
	})
}
