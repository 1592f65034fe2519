package etcdapi

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"testing"
)

// TestHangUp: if a server closes the connection after the TLS handshake, it is assumed to have rejected the
// certificate. But if it refuses connections a moment later, it has died.
func TestHangUp(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits")
	}

	t.Parallel()
	for name, dies := range map[string]bool{"wants another certificate": false, "died": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var server *httptest.Server
			server = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if dies {
					server.Listener.Close()
				}
				conn, _, err := w.(http.Hijacker).Hijack()
				if err != nil {
					t.Error(err)
					return
				}
				conn.Close()
			}))

			// At 127.0.0.1, the server of another test could get the port of the one that has died.
			l, err := net.Listen("tcp", map[bool]string{false: "127.9.8.1:0", true: "127.9.8.2:0"}[dies])
			if err != nil {
				t.Fatal(err)
			}
			server.Listener.Close()
			server.Listener = l
			server.StartTLS()
			defer server.Close()

			client := server.Client()
			client.Transport.(*http.Transport).TLSClientConfig.ServerName = "example.com" // as in the certificate
			_, err = get(t.Context(), client, server.URL)
			if failed := (tlsError{}); err == nil || errors.As(err, &failed) == dies {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestDNSTimeoutIsReported(t *testing.T) {
	for want, resolves := range map[string]bool{"lookup db2: too late": false, "too late": true} {
		var h handshake
		ctx, cancel := context.WithCancelCause(t.Context())
		trace := httptrace.ContextClientTrace(h.watch(ctx))
		trace.DNSStart(httptrace.DNSStartInfo{Host: "db2"})
		if resolves {
			trace.DNSDone(httptrace.DNSDoneInfo{})
		}
		cancel(errors.New("too late"))
		if err := h.explain(ctx, ctx.Err()); err.Error() != want || (answer{err: err}).foundPortClosed() != resolves {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
