package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/discovery/registry"
)

// firefox is the Accept header of a browser.
const firefox = "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"

// ask sends a request with this Accept header.
func (s *service) ask(method, path, accept string) reply {
	s.t.Helper()
	r, err := http.NewRequestWithContext(s.t.Context(), method, s.http.URL+path, nil)
	if err != nil {
		s.t.Fatal(err)
	}
	if accept != "" {
		r.Header.Set("Accept", accept)
	}
	return s.send(r)
}

// TestOnlyBrowsersGetPages: only a browser that reads a token gets a page. All other responses are
// the same, byte for byte.
func TestOnlyBrowsersGetPages(t *testing.T) {
	s := startService(t, Options{})
	token := s.newToken("3")
	s.put(token+"/1", "a=http://a:1")
	want := `{"action":"get","node":{"key":"/_etcd/registry` + token + `","dir":true,"nodes":[{"key":"/_etcd/registry` + token +
		`/1","value":"a=http://a:1","modifiedIndex":2,"createdIndex":2}],"modifiedIndex":1,"createdIndex":1}}` + "\n"
	for _, accept := range []string{"", "*/*", "application/json", "application/json, text/html", "text/plain", "text/html;q=0"} {
		re := s.ask("GET", token, accept)
		re.header.Del("Date")
		header := http.Header{"Cache-Control": {"no-store"}, "Content-Length": {fmt.Sprint(len(want))}, "Content-Type": {"application/json"},
			"X-Content-Type-Options": {"nosniff"}, "X-Etcd-Index": {"2"}, "X-Raft-Index": {"2"}, "X-Raft-Term": {"1"}}
		if re.status != 200 || re.body != want || fmt.Sprint(re.header) != fmt.Sprint(header) {
			t.Errorf("Accept %q: %d %v\n%s", accept, re.status, re.header, re.body)
		}
	}

	for path, status := range map[string]int{token + "?recursive=true": 200, token + "/1": 200, token + "/_config/size": 200, "/?wait=true": 404} {
		if re := s.ask("GET", path, firefox); re.status != status || re.header.Get("Content-Type") != "application/json" {
			t.Errorf("GET %s by a browser: %d %v", path, re.status, re.header)
		}
	}

	if re := s.ask("DELETE", token, firefox); re.status != 401 && re.status != 403 {
		t.Errorf("DELETE by a browser: %d %s", re.status, re.body)
	}
}

func TestPages(t *testing.T) {
	s := startService(t, Options{})
	token := s.newToken("2")
	s.put(token+"/1", "a=http://a:1,a=http://b:1")
	wants := func(path string, status int, texts ...string) {
		t.Helper()
		re := s.ask("GET", path, firefox)
		plain := strings.NewReplacer("<span>", "", "</span>", "").Replace(re.body)
		for _, text := range append(texts, "</html>") {
			if !strings.Contains(plain, text) {
				t.Errorf("GET %s: no %q in\n%s", path, text, re.body)
			}
		}
		csp := re.header.Get("Content-Security-Policy")
		if re.status != status || re.header.Get("Content-Type") != "text/html; charset=utf-8" || !strings.HasPrefix(csp, "default-src 'none'; style-src 'sha256-") {
			t.Errorf("GET %s: %d %v", path, re.status, re.header)
		}
	}

	wants("/", 200, "elastic-etcd discovery new --server "+s.http.URL+" --size 3", "curl ")
	wants(token, 200, "<h1>1 of 2 initial members registered", "<bdi>a</bdi>", "http://a:1", "http://b:1", "not registered yet", s.http.URL+token, `http-equiv="refresh"`)
	s.put(token+"/2", "c=http://c:1")
	s.put(token+"/3", "d=http://d:1")
	wants(token+"/", 200, "<h1>2 of 2 initial members registered", "Registered later: 1", "<bdi>d</bdi>")
	wants("/"+strings.Repeat("0", registry.TokenLen), 404, "No such token")
	wants(token[:9], 404, "No such token")
	if body := s.ask("GET", token, firefox).body; strings.Contains(body, "not registered yet") || strings.Contains(body, "refresh") {
		t.Errorf("complete: %s", body)
	}

	if re := s.ask("HEAD", token, firefox); re.status != 200 || re.body != "" {
		t.Errorf("HEAD: %d %s", re.status, re.body)
	}
}

// TestPageOfAServiceWithASecret: if /new requires a secret, the page suggests --token-file. It does not show the
// plain curl command, which would be refused.
func TestPageOfAServiceWithASecret(t *testing.T) {
	s := startService(t, Options{BaseURL: "https://disco/etcd", MayCreate: func(string) bool { return false }})
	body := s.ask("GET", "/", firefox).body
	if strings.Contains(body, "curl") || !strings.Contains(body, "<span>https://disco/etcd</span> <span>--size</span> <span>3</span> <span>--token-file</span>") {
		t.Error(body)
	}
}

// hostile are strings that must never be interpreted as markup. The service rejects most of them,
// but an older version may have stored them.
func hostile() []string {
	return []string{
		"<script>document.title='x'</script>=http://a:1",
		"<img src=http://192.0.2.1/x onerror=alert(1)>",
		`"><a href='javascript:alert(1)'>x</a>=javascript:alert(1)`,
		"</bdi></li></ol><h1>hacked</h1>=http://d:1",
		"\u202egnp.exe\x00\x1b[31m\n=http://e:1",
		strings.Repeat("\u05d0", 500) + "=http://f:1",
		"Z" + strings.Repeat("\u0337\u0321\u0315", 80) + "=http://g:1",
		"many" + strings.Repeat(",many=http://h:1", 120),
		"\xff\xfe",
		"",
	}
}

// hostileToken returns the path of a token with hostile registrations.
func (s *service) hostileToken() string {
	s.t.Helper()
	token := s.newToken("5")
	for i, value := range hostile() {
		if _, _, err := s.store.Register(s.t.Context(), token[1:], fmt.Sprint(i+1), value, 1000); err != nil {
			s.t.Fatal(err)
		}
	}
	return token
}

func TestHostileTextIsEscaped(t *testing.T) {
	s := startService(t, Options{})
	body := s.ask("GET", s.hostileToken(), firefox).body
	for _, never := range []string{"<script", "<img", "<a href='", "<h1>hacked", "\x00", "\x1b", "\u202e", "\xff", strings.Repeat("\u05d0", maxShown+1)} {
		if strings.Contains(body, never) {
			t.Errorf("the page has %q", never)
		}
	}

	for _, text := range []string{"&lt;script&gt;document.title", "&#39;x&#39;&lt;/script&gt;", "and 110 more", strings.Repeat("\u05d0", maxShown) + "…"} {
		if !strings.Contains(body, text) {
			t.Errorf("no %q in\n%s", text, body)
		}
	}

	r := httptest.NewRequest("GET", "/", nil)
	r.Host = `x"><script>`
	r.Header.Set("Accept", firefox)
	w := httptest.NewRecorder()
	s.srv.ServeHTTP(w, r)
	if w.Code != 400 || w.Header().Get("Content-Type") != "text/plain; charset=utf-8" {
		t.Errorf("hostile host: %d %s", w.Code, w.Body)
	}
}

// TestPagesAreBounded: the page of a large token has a limited size, and pages count against the
// response budget.
func TestPagesAreBounded(t *testing.T) {
	s := startService(t, Options{})
	token := s.newToken("1")
	for i := range maxLater + 3 {
		s.put(fmt.Sprintf("%s/%x", token, i+1), fmt.Sprintf("%s%d=http://h%d:1", strings.Repeat("&", 200), i, i))
	}

	re := s.ask("GET", token, firefox)
	if !strings.Contains(re.body, "2 more are not shown") || len(re.body) > 100<<10 {
		t.Errorf("%d bytes: %s", len(re.body), re.body[len(re.body)-500:])
	}

	s.srv.responses.limit = len(re.body) - 1
	if re := s.ask("GET", token, firefox); re.status != 503 || !strings.Contains(re.body, "Too many requests") {
		t.Errorf("beyond the limit: %d %.300s", re.status, re.body)
	}
}

// TestPagesAreRateLimited: the rate limit applies to pages, because they read the store too.
func TestPagesAreRateLimited(t *testing.T) {
	s := startService(t, Options{Rate: 0.001})
	if re := s.ask("GET", "/", firefox); re.status != 200 {
		t.Errorf("first: %d", re.status)
	}
	if re := s.ask("GET", "/", firefox); re.status != 503 {
		t.Errorf("second: %d", re.status)
	}
}

// TestPageViewIsNotAUse: a token whose page is read, but which no host uses, still expires.
func TestPageViewIsNotAUse(t *testing.T) {
	s := startService(t, Options{})
	token := s.newToken("1")
	s.put(token+"/1", "a=http://a:1")
	old := UseDay(time.Now().Add(-100 * useDay))
	if err := s.store.Touch(t.Context(), token[1:], old); err != nil {
		t.Fatal(err)
	}

	if body := s.ask("GET", token, firefox).body; !strings.Contains(body, old.Format(time.DateOnly)) {
		t.Errorf("no last use: %s", body)
	}

	if !s.srv.uses.begin(token[1:]) {
		t.Error("the use is being recorded")
	}

	if dir, err := s.store.Load(t.Context(), token[1:]); err != nil || !dir.Used.Equal(old) {
		t.Errorf("used: %v, %v", dir.Used, err)
	}
}

func TestPageOfAFailedStore(t *testing.T) {
	var reported []string
	s := startService(t, Options{Report: func(err error) { reported = append(reported, err.Error()) }})
	token := s.newToken("1")
	s.store.Close()
	if re := s.ask("GET", token, firefox); re.status != 500 || strings.Contains(re.body, "open") || len(reported) != 1 {
		t.Errorf("%d %s, reported %q", re.status, re.body, reported)
	}
}
