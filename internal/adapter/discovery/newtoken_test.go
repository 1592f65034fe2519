package discovery

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
	"github.com/sttts/elastic-etcd/joiner"
)

// answering starts a service that gives the same answer to every request, and records
// the request.
func answering(t *testing.T, code int, body string) (client *http.Client, at *url.URL, asked *string) {
	t.Helper()
	asked = new(string)
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		form, _ := io.ReadAll(r.Body)
		*asked = fmt.Sprintf("%s %s %s%s", r.Method, r.URL, r.Header.Get("Authorization"), form)
		w.Header().Set(registry.SecretHeader, strings.Repeat("0a", 32))
		w.WriteHeader(code)
		io.WriteString(w, body)
	}))

	t.Cleanup(s.Close)
	at, err := url.Parse(s.URL)
	if err != nil {
		t.Fatal(err)
	}

	return s.Client(), at, asked
}

func TestNewToken(t *testing.T) {
	for _, c := range []struct {
		code int
		body string
		says string // "" = created
	}{
		{200, "http://d/token\n", ""},
		{200, "http://d/$(reboot)", "did not answer with a URL"},
		{200, "token", "did not answer with a URL"},
		{401, "a bearer token is needed\n", `401 Unauthorized: "a bearer token is needed"`},
		{404, "404 page not found\n", `404 Not Found: "404 page not found" (is --server the URL of a discovery service?`},
	} {
		client, at, asked := answering(t, c.code, c.body)
		token, err := NewToken(t.Context(), client, at, "secret", 5)
		if want := "GET /new?size=5 Bearer secret"; *asked != want {
			t.Errorf("asked %q, want %q", *asked, want)
		}
		if c.says == "" && (err != nil || token != Token{"http://d/token", strings.Repeat("0a", 32)}) || c.says != "" && (err == nil || !strings.Contains(err.Error(), c.says)) {
			t.Errorf("%q: got %q, %v, want %q", c.body, token, err, c.says)
		}
	}
}

// TestAdminSecret: only a well-formed secret is written to a file.
func TestAdminSecret(t *testing.T) {
	good := strings.Repeat("0123456789abcdef", 4)
	for secret, want := range map[string]string{good: good, "": "", good[:31]: "", good + good + "0": "", good[1:] + "\n": "", good[1:] + "$": "", strings.ToUpper(good): ""} {
		res := &http.Response{Header: http.Header{registry.SecretHeader: {secret}}}
		if got := adminSecret(res); got != want {
			t.Errorf("%q: %q", secret, got)
		}
	}
}

// TestNewV2Token: the token is created where V2 reads it, and only a response from etcd is accepted
// as success.
func TestNewV2Token(t *testing.T) {
	for _, c := range []struct {
		code int
		body string
		says string // "" = created
	}{
		{201, `{"action":"create"}`, ""},
		{200, `{"action":"set"}`, "200 OK"},
		{404, "404 page not found", "serves no v2 keys"},
	} {
		client, at, asked := answering(t, c.code, c.body)
		token, err := NewV2Token(t.Context(), client, at, 5)
		if !strings.HasPrefix(*asked, "PUT /v2/keys/_etcd/registry/") || !strings.HasSuffix(*asked, "/_config/size?prevExist=false value=5") {
			t.Errorf("asked %q", *asked)
		}
		if c.says != "" {
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("%q: got %q, %v, want %q", c.body, token, err, c.says)
			}
			continue
		}
		if path := strings.TrimPrefix(token, at.String()); err != nil || *asked != "PUT "+path+"/_config/size?prevExist=false value=5" {
			t.Errorf("got %q, %v", token, err)
		}
	}
}

// web starts a server that speaks HTTP/2, as gRPC does, and gives the same answer to
// every request.
func web(t *testing.T, code int) (url string) {
	t.Helper()
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }))
	s.EnableHTTP2 = true
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

// TestNewV3TokenFails: an etcd that is down is distinguished from one that denies access,
// without delay.
func TestNewV3TokenFails(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	https, _, _ := tlsServer(t, tls.NoClientCert)
	untrusting := &tls.Config{InsecureSkipVerify: true}
	var cases sync.WaitGroup
	for _, c := range []struct {
		etcd    V3Etcd
		says    string
		refused bool
		down    bool
	}{
		{V3Etcd{Endpoints: []string{"http://127.0.0.1:1"}}, "http://127.0.0.1:1: connection refused", false, true},
		{V3Etcd{Endpoints: []string{"http://127.0.0.1:1"}, User: "u", Password: "hidden"}, "http://127.0.0.1:1: connection refused", false, true},
		{V3Etcd{Endpoints: []string{serve(t, http.NotFoundHandler())}}, ": the port does not speak gRPC, like that of an etcd 2 (are --endpoints the client URLs of an etcd 3?", true, false},
		{V3Etcd{Endpoints: []string{serve(t, http.NotFoundHandler())}, User: "u", Password: "hidden"}, "(are --endpoints the client URLs of an etcd 3?", true, false},
		{V3Etcd{Endpoints: []string{web(t, 200)}, TLS: untrusting}, "200 (OK)", true, false},
		{V3Etcd{Endpoints: []string{web(t, 404)}, TLS: untrusting}, "404 (Not Found)", true, false},
		{V3Etcd{Endpoints: []string{web(t, 503)}, TLS: untrusting}, "503 (Service Unavailable)", false, true},
		{V3Etcd{Endpoints: []string{strings.TrimSuffix(https, "/t")}, TLS: &tls.Config{}}, ": TLS: failed to verify certificate", true, false},
	} {
		cases.Go(func() {
			_, err := NewV3Token(t.Context(), c.etcd, 3)
			if err == nil || !strings.Contains(err.Error(), c.says) || strings.Contains(err.Error(), "hidden") {
				t.Errorf("got %v, want %s", err, c.says)
			}
			if refused, down := errors.As(err, new(*joiner.Refusal)), errors.As(err, new(*Unavailable)); refused != c.refused || down != c.down {
				t.Errorf("%v: refused %t, down %t", err, refused, down)
			}
		})
	}

	cases.Wait()
}
