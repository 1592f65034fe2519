package discovery

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// proxied returns a V2 that reaches the token's service through a proxy.
func proxied(t *testing.T, token, proxy string) *V2 {
	t.Helper()
	at, err := url.Parse(proxy)
	if err != nil {
		t.Fatal(err)
	}

	u, err := parse(token)
	if err != nil {
		t.Fatal(err)
	}

	v, err := connect(token, u, &transport{base: NamesProxy{&http.Transport{Proxy: http.ProxyURL(at)}}})
	if err != nil {
		t.Fatal(err)
	}

	return v
}

func refusing(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return "http://" + l.Addr().String()
}

// TestProxyIsNamed: if a proxy is down, or returns an error of its own, the error message names the proxy, without
// its password.
func TestProxyIsNamed(t *testing.T) {
	answering := func(code int) string {
		return serve(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(code)
			fmt.Fprint(w, "oops")
		}))
	}

	dead := refusing(t)
	for name, c := range map[string]struct{ token, proxy, says string }{
		"dead":                           {"http://disco/t", dead, "(HTTP_PROXY) does not answer: connection refused"},
		"dead, and the service is https": {"https://disco/t", dead, "(HTTPS_PROXY) does not answer: connection refused"},
		"a name of nothing":              {"http://disco/t", "http://proxy.invalid:3128", "http://proxy.invalid:3128 (HTTP_PROXY) does not answer: the host"},
		"it cannot reach the service":    {"http://disco/t", answering(502), "(HTTP_PROXY): the answer is HTTP 502"},
		"it makes no tunnel":             {"https://disco/t", answering(503), "(HTTPS_PROXY): Service Unavailable"},
		"it wants a user":                {"http://disco/t", answering(407), "(HTTP_PROXY): it requires a user and a password"},
		"it wants a user of a tunnel":    {"https://disco/t", answering(407), "(HTTPS_PROXY): Proxy Authentication Required"},
	} {
		withPassword := strings.Replace(c.proxy, "://", "://me:secret@", 1)
		d := proxied(t, c.token, withPassword).Look(t.Context())
		if !strings.Contains(d.Error, "the HTTP proxy "+c.proxy+" ") || !strings.Contains(d.Error, c.says) || strings.Contains(d.Error, "secret") || d.Refuses {
			t.Errorf("%s: %+v, want %q", name, d, c.says)
		}
	}
}

// TestNoProxyIsNamed: no proxy is named if none was used, or if the service itself
// answered.
func TestNoProxyIsNamed(t *testing.T) {
	v, err := NewV2(refusing(t)+"/t", Config{})
	if err != nil {
		t.Fatal(err)
	}
	if d := v.Look(t.Context()); strings.Contains(d.Error, "proxy") || d.Error == "" {
		t.Errorf("without a proxy: %+v", d)
	}
	proxy := httptest.NewServer(&keyStore{nodes: map[string]string{"/t/_config/size": value("3"), "/t": listing}})
	defer proxy.Close()
	if d := proxied(t, "http://disco/t", proxy.URL).Look(t.Context()); d.Error != "" || d.Size != 3 {
		t.Errorf("by way of a proxy: %+v", d)
	}
}
