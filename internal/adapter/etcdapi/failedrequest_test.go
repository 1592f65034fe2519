package etcdapi

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestFailedRequest(t *testing.T) {
	untrusted := httptest.NewTLSServer(http.NotFoundHandler())
	defer untrusted.Close()
	crashing := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_ = conn.(*net.TCPConn).SetLinger(0)
			conn.Close()
		}
	}))
	defer crashing.Close()
	noDNS := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }}
	future := func() time.Time { return untrusted.Certificate().NotAfter.Add(time.Hour) }
	for name, c := range map[string]struct {
		url       string
		transport *http.Transport
		want      joiner.FailedRequest
	}{
		"another CA": {untrusted.URL, &http.Transport{}, joiner.FailedRequest{TLS: true, TLSReason: "certificate signed by unknown authority"}},
		"expired":    {untrusted.URL, &http.Transport{TLSClientConfig: &tls.Config{Time: future}}, joiner.FailedRequest{TLS: true, Dated: true, TLSReason: "certificate has expired or is not yet valid"}},
		"a crash":    {crashing.URL, &http.Transport{}, joiner.FailedRequest{Reset: true}},
		"no name":    {"http://db.invalid:2379", &http.Transport{DialContext: (&net.Dialer{Resolver: noDNS}).DialContext}, joiner.FailedRequest{Unresolved: true}},
	} {
		_, err := get(t.Context(), &http.Client{Transport: c.transport}, c.url)
		got := failedRequest(fmt.Errorf("%w; and by gRPC: %w", err, syscall.ECONNREFUSED), nil)
		if "GET "+got.Cause != err.Error() {
			t.Errorf("%s: the cause of %q is %q", name, err, got.Cause)
		}
		got.Cause = ""
		got.TLSReason, _, _ = strings.Cut(got.TLSReason, ":") // the dates follow
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
