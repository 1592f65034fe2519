package proxyenv

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

func TestNoProxy(t *testing.T) {
	const proxy = "http://user:secret@proxy:3128"
	for name, c := range map[string]struct {
		change func(*Facts)
		want   string
	}{
		"a default of the host":    {func(*Facts) {}, "*"},
		"covered until a join":     {func(f *Facts) { f.Vars.NoProxy = "10.0.0.1,10.0.0.2" }, "*"},
		"no proxy":                 {func(f *Facts) { f.Vars = Vars{} }, ""},
		"only for another scheme":  {func(f *Facts) { f.Vars.HTTPS = "" }, ""},
		"exempt already":           {func(f *Facts) { f.Vars.NoProxy = "*" }, ""},
		"loopback":                 {func(f *Facts) { f.Peers, f.Gateway = []string{"https://127.0.0.1:2380"}, nil }, ""},
		"a gateway without TLS":    {func(f *Facts) { f.Peers, f.Gateway = nil, Gateway([]string{"http://0.0.0.0:2379"}) }, "*"},
		"set in the unit":          {func(f *Facts) { f.OfUnit = true }, "localhost,10.0.0.1:2379"},
		"set in the unit, by hand": {func(f *Facts) { f.OfUnit, f.Vars.NoProxy = true, "10.0.0.0/8" }, ""},
		"set in the unit, broken":  {func(f *Facts) { f.OfUnit, f.Verdict = true, Broken }, "*"},
		"a default that is needed": {func(f *Facts) { f.Verdict = Needed }, "localhost,10.0.0.1:2379"},
		"yes":                      {func(f *Facts) { f.Mode, f.Verdict = Yes, Broken }, "localhost,10.0.0.1:2379"},
		"no":                       {func(f *Facts) { f.Mode, f.OfUnit = No, true }, "*"},
		"shared": {func(f *Facts) {
			f.Shared, f.Peers = true, append(f.Peers, "https://n3:2380", "https://n4.db.example.org:2380", "https://a,*:2380")
		}, "localhost,.db.example.org,0.0.0.0/0,::/0,n3"},
	} {
		f := Facts{Vars: Vars{proxy, proxy, "localhost"}, Peers: []string{"https://10.0.0.1:2380", "https://10.0.0.2:2380"}, Gateway: []string{"https://10.0.0.1:2379"}}
		c.change(&f)
		if got := f.NoProxy(); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSharedListCoversLaterMembers(t *testing.T) {
	f := Facts{Vars: Vars{HTTPS: "user:secret@proxy:3128"}, Shared: true, Peers: []string{"https://n1.db.example.org:2380"}}
	f.Vars.NoProxy = f.NoProxy()
	got := f.Vars.Proxied([]string{"https://192.0.2.9:2380", "https://[2001:db8::9]:2380", "https://n9.db.example.org:2380", "https://quay.io"})
	if strings.Join(got, " ") != "https://quay.io" {
		t.Errorf("proxied are %q, want only the registry", got)
	}
	if got := f.Vars.Describe("https://quay.io"); got != "the proxy proxy:3128 (HTTPS_PROXY)" {
		t.Errorf("described as %q", got)
	}
}

func TestJudge(t *testing.T) {
	for name, c := range map[string]struct {
		routes []route
		want   Verdict
	}{
		"nothing is proxied":       {nil, Unknown},
		"both ways work":           {[]route{{connected, connected}, {connected, refused}}, Unknown},
		"a remote site":            {[]route{{connected, refused}, {noAnswer, connected}}, Needed},
		"no route from the proxy":  {[]route{{connected, noAnswer}, {noAnswer, noAnswer}}, Broken},
		"denied before bootstrap":  {[]route{{refused, refused}, {refused, refused}}, Broken},
		"allowed before bootstrap": {[]route{{refused, noAnswer}, {refused, noAnswer}}, Unknown},
		"a remote site is down":    {[]route{{refused, refused}, {noAnswer, refused}}, Unknown},
	} {
		if got := judge(c.routes); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestDial(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}

	closed := &url.URL{Scheme: "http", Host: l.Addr().String()}
	if got := dialDirect(t.Context(), closed.String()); got != connected {
		t.Errorf("an open port: got %d", got)
	}

	l.Close()
	if direct, proxied := dialDirect(t.Context(), closed.String()), dialProxied(t.Context(), closed, closed.String()); direct != refused || proxied != refused {
		t.Errorf("a closed port: got %d and %d", direct, proxied)
	}

	for status, want := range map[int]answer{200: noAnswer, 403: refused, 407: refused, 503: noAnswer} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		defer server.Close()
		proxy := &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}
		for _, scheme := range []string{"http", "https"} {
			if got := dialProxied(t.Context(), proxy, scheme+"://"+closed.Host); got != want {
				t.Errorf("status %d for %s: got %d, want %d", status, scheme, got, want)
			}
		}
	}
}

func TestDialFindsEtcdBehindTheProxy(t *testing.T) {
	member := httptest.NewUnstartedServer(nil)
	member.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert}
	member.Config.ErrorLog = log.New(io.Discard, "", 0)
	member.StartTLS()
	defer member.Close()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodConnect {
			fmt.Fprint(w, `{"etcdserver":"3.6.16","etcdcluster":"3.6.0"}`)
			return
		}

		client, _, err := http.NewResponseController(w).Hijack()
		upstream, dialErr := net.Dial("tcp", member.Listener.Addr().String())
		if err := errors.Join(err, dialErr); err != nil {
			t.Error(err)
			return
		}
		defer upstream.Close()
		defer client.Close()

		fmt.Fprint(client, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(client, upstream) }()
		_, _ = io.Copy(upstream, client)
	}))

	defer server.Close()
	for _, scheme := range []string{"http://", "https://"} {
		if got := dialProxied(t.Context(), &url.URL{Scheme: "http", Host: server.Listener.Addr().String()}, scheme+member.Listener.Addr().String()); got != connected {
			t.Errorf("%s: got %d", scheme, got)
		}
	}
}
