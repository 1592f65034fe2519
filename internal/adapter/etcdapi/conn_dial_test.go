package etcdapi

import (
	"net"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestDialed: the IP address behind a host name is recorded for every kind of
// connection.
func TestDialed(t *testing.T) {
	f := newFake(t, 1)
	named := strings.Replace(f.url, "127.0.0.1", "localhost", 1)
	a := newTestAPI(t, longTimeout, named)
	if got := a.conns.resolved.ip(named); got != "" {
		t.Errorf("before it was asked: %q", got)
	}

	a.Look(t.Context(), Where{})
	if got := a.conns.resolved.ip(named); got != "127.0.0.1" || a.conns.resolved.host(named) != got {
		t.Errorf("%s resolved to %q", named, got)
	}

	if got := a.conns.resolved.ip(f.url); got != "" || a.conns.resolved.host(f.url) != "127.0.0.1" {
		t.Errorf("for an IP address, it returns %q", got)
	}
}

// TestNameResolvesToSeveralIPs: a name that resolves first to one host and then to another is attributed to
// neither.
func TestNameResolvesToSeveralIPs(t *testing.T) {
	d := dialedIPs{ipOf: map[string]string{}}
	for i, want := range []string{"10.0.0.6", "10.0.0.6", joiner.SeveralIPs, joiner.SeveralIPs} {
		to := []string{"10.0.0.6", "10.0.0.6", "10.0.0.1", "10.0.0.1"}[i]
		d.recordIP("evil.example:2379", &net.TCPAddr{IP: net.ParseIP(to), Port: 2379})
		if got := d.host("http://evil.example:2379"); got != want {
			t.Errorf("after %d connections it is on %q, want %q", i+1, got, want)
		}
	}
}

// TestDialedByGRPC: gRPC connections are recorded too.
func TestDialedByGRPC(t *testing.T) {
	named := strings.Replace(newFake(t, 1).url, "127.0.0.1", "localhost", 1)
	a := newTestAPI(t, longTimeout)
	c, err := a.conns.grpc.get(named)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.checkRootRole(t.Context()); err == nil {
		t.Error("etcd 2.3 answers by gRPC")
	}
	if got := a.conns.resolved.ip(named); got != "127.0.0.1" {
		t.Errorf("%s resolved to %q", named, got)
	}
}
