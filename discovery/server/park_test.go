package server

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
)

// TestParked: with HTTP/1.1, the connection of a long poll is hijacked from the http.Server. With HTTP/2 it is not,
// because all requests share one connection.
func TestParked(t *testing.T) {
	s := startService(t, Options{})
	for proto, http2 := range map[string]bool{"HTTP/1.1": false, "HTTP/2.0": true} {
		states := make(chan http.ConnState, 10)
		front := httptest.NewUnstartedServer(s.srv)
		front.EnableHTTP2 = http2
		front.Config.ConnState = func(_ net.Conn, state http.ConnState) {
			if state == http.StateHijacked {
				states <- state
			}
		}
		front.StartTLS()
		defer front.Close()
		token := s.newToken("2")
		resp, err := front.Client().Get(front.URL + token + "?wait=true&recursive=true")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		s.put(token+"/1", "a=http://a:1")
		if got := (poll{t, resp}).value(); got != "a=http://a:1" || resp.Proto != proto {
			t.Errorf("%s: %q over %s", proto, got, resp.Proto)
		}
		if taken := len(states); taken == 1 == http2 {
			t.Errorf("%s: took over %d connections", proto, taken)
		}
	}
}
