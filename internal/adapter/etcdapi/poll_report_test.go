package etcdapi

import (
	"context"
	"net"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestLookDistinguishesHangingFromUnreachable: Look distinguishes a server that hangs from one that cannot be
// reached. A bootstrapping host waits for the former, and only warns about the latter.
func TestLookDistinguishesHangingFromUnreachable(t *testing.T) {
	failsWith := func(err error) func(context.Context) (net.Conn, error) {
		return func(context.Context) (net.Conn, error) { return nil, err }
	}

	for name, c := range map[string]struct {
		dial             func(context.Context) (net.Conn, error)
		hangs, unreached bool
	}{
		"refuses":  {dial: failsWith(syscall.ECONNREFUSED)},
		"no route": {dial: failsWith(syscall.EHOSTUNREACH), unreached: true},
		"drops":    {dial: func(end context.Context) (net.Conn, error) { <-end.Done(); return nil, end.Err() }, unreached: true},
		"says nothing": {hangs: true, dial: func(end context.Context) (net.Conn, error) {
			client, server := net.Pipe()
			context.AfterFunc(end, func() { server.Close() })
			return client, nil
		}},
		"hangs up, as a proxy without a server does": {dial: func(context.Context) (net.Conn, error) {
			client, server := net.Pipe()
			return client, server.Close()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, err := New(Config{})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(a.Close)

				a.conns.resolved.open = func(context.Context, joiner.Member, string) (net.Conn, error) { return c.dial(t.Context()) }
				failures := a.Look(t.Context(), Where{Peers: []string{"http://10.0.0.2:2380", "https://10.0.0.3:2380"}}).Failures
				if len(failures) != 4 {
					t.Fatalf("got %+v, want both ports of both hosts", failures)
				}

				for _, f := range failures {
					if f.For == "" && (f.Hangs != c.hangs || f.Unreached != c.unreached) {
						t.Errorf("got %+v", f)
					}
				}
			})
		})
	}
}
