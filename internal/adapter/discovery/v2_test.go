package discovery

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// keyStore is a simple discovery service. It answers quorum reads with stored JSON, and
// creates keys with PUT.
type keyStore struct {
	mu    sync.Mutex
	nodes map[string]string // JSON of the whole answer by path
	asked []string
}

func (s *keyStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(s.asked, r.Method+" "+r.URL.String())
	body, found := s.nodes[r.URL.Path]
	switch {
	case r.Method == http.MethodGet && r.URL.Query().Get("quorum") != "true":
		etcdError(w, http.StatusBadRequest, 209) // a read without quorum may be outdated
	case r.Method == http.MethodPut && (r.URL.Query().Get("prevExist") != "false" || found):
		etcdError(w, http.StatusPreconditionFailed, 105)
	case r.Method == http.MethodPut:
		s.nodes[r.URL.Path] = value(r.FormValue("value"))
		w.WriteHeader(http.StatusCreated)
		fmt.Fprint(w, s.nodes[r.URL.Path])
	case !found:
		etcdError(w, http.StatusNotFound, 100)
	default:
		fmt.Fprint(w, body)
	}
}

func etcdError(w http.ResponseWriter, status, code int) {
	w.WriteHeader(status)
	fmt.Fprintf(w, `{"errorCode":%d,"message":"the message","cause":"/the/key","index":7}`, code)
}

func value(v string) string { return fmt.Sprintf(`{"action":"get","node":{"key":"/t","value":%q}}`, v) }

func serve(t *testing.T, h http.Handler) string {
	t.Helper()
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return s.URL
}

func newV2(t *testing.T, url string) *V2 {
	t.Helper()
	v, err := NewV2(url, Config{})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

const listing = `{"action":"get","node":{"key":"/reg/t","dir":true,"nodes":[
	{"key":"/reg/t/c3","value":"n3=http://h3:1","createdIndex":30},
	{"key":"/reg/t/_config","dir":true,"createdIndex":1},
	{"key":"/reg/t/a1","value":"n1=http://h1:1","createdIndex":4},
	{"key":"/reg/t/d","dir":true,"createdIndex":25},
	{"key":"/reg/t/b2","value":"garbage","createdIndex":20}]}}`

// TestLook also checks the exact requests, which are those of etcd 2.3, 3.4, 3.5 and
// 3.6: only the list has a final slash, and the query is included.
func TestLook(t *testing.T) {
	for suffix, asks := range map[string]string{
		"/reg/t":     "GET /reg/t?",
		"/reg/t/":    "GET /reg/t/?",
		"/reg//t":    "GET /reg/t?",
		"/reg/t?a=b": "GET /reg/t?a=b&",
		"/reg/t#x":   "GET /reg/t?",
	} {
		store := &keyStore{nodes: map[string]string{"/reg/t/_config/size": value("3"), "/reg/t": listing, "/reg/t/": listing}}
		url := serve(t, store) + suffix
		want := joiner.Discovery{Kind: "v2", Token: url, Size: 3, Entries: []joiner.Entry{
			{Key: "a1", Value: "n1=http://h1:1"}, {Key: "b2", Value: "garbage"}, {Key: "d"}, {Key: "c3", Value: "n3=http://h3:1"},
		}}
		if got := newV2(t, url).Look(t.Context()); !reflect.DeepEqual(got, want) {
			t.Errorf("%s:\n got %+v\nwant %+v", suffix, got, want)
		}
		if len(store.asked) != 2 || !strings.HasPrefix(store.asked[0], "GET /reg/t/_config/size?") || !strings.HasPrefix(store.asked[1], asks) {
			t.Errorf("%s: asked %q", suffix, store.asked)
		}
	}
}

func TestLookMissing(t *testing.T) {
	for name, nodes := range map[string]map[string]string{
		"nothing":        nil,
		"only the size":  {"/t/_config/size": value("3")},
		"only the token": {"/t": listing},
	} {
		d := newV2(t, serve(t, &keyStore{nodes: nodes})+"/t").Look(t.Context())
		if !d.Missing || d.Error != "" || d.Size != 0 || d.Entries != nil {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestLookFails(t *testing.T) {
	sized := func(answer string) http.Handler {
		return &keyStore{nodes: map[string]string{"/t/_config/size": value("3"), "/t": answer}}
	}

	for name, c := range map[string]struct {
		h    http.Handler
		want string
	}{
		"HTTP 500":         {answer(500, "boom"), `the answer is HTTP 500: "boom"`},
		"HTTP 500 of etcd": {answer(500, `{"errorCode":300,"message":"Raft Internal Error"}`), `HTTP 500: "{\"errorCode\":300`},
		"HTTP 404":         {answer(404, "<html>no</html>"), `the answer is HTTP 404: "<html>no</html>"`},
		"404 of a gateway": {answer(404, `{"message":"no such thing"}`), "the answer is HTTP 404"},
		"HTTP 401":         {answer(401, `{"errorCode":110,"message":"no","cause":"you"}`), `refuses with etcd error 110: "no (you)"`},
		"a web page":       {answer(200, "<!DOCTYPE html>"), `the answer is not JSON: "<!DOCTYPE html>"`},
		"a long page":      {answer(200, strings.Repeat("<p>", 1e5)), `<p><p>`},
		"nothing":          {answer(200, ""), "the answer is empty"},
		"other JSON":       {answer(200, `[1,2]`), "the answer is JSON, but not from an etcd"},
		"null":             {answer(200, `null`), "the answer contains no node"},
		"no node":          {answer(200, `{"node":null}`), "the answer contains no node"},
		"too much": {http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			answer(200, value(strings.Repeat("x", maxBody))).ServeHTTP(w, r)
		}), "more than 16777216 bytes"},
		"a null entry":      {sized(`{"node":{"nodes":[null]}}`), "one of the registrations is null"},
		"too many":          {sized(`{"node":{"nodes":[{"key":"/t/1"}` + strings.Repeat(`,{"key":"/t/1"}`, maxEntries) + `]}}`), "10001 registrations are too many"},
		"list without node": {sized(`{}`), "the answer contains no node"},
		"redirect away":     {http.RedirectHandler("http://other.invalid/t", http.StatusFound), `a redirect to "http://other.invalid"`},
		"redirect to a user": {http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.Redirect(w, r, "http://u:secret@"+r.Host+"/t", http.StatusFound)
		}), "a redirect to"},
		"redirect nowhere":   {answer(302, ""), "HTTP 302 without a valid location"},
		"redirects for ever": {http.RedirectHandler("/t", http.StatusFound), "more than 3 redirects"},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "too much" && testing.Short() {
				t.Skip("NOT TESTED with -short: sends 16 MB")
			}
			url := serve(t, c.h)
			d := newV2(t, url+"/t").Look(t.Context())
			if !strings.HasPrefix(d.Error, url+": ") || !strings.Contains(d.Error, c.want) || d.Missing || d.Size != 0 || d.Entries != nil {
				t.Errorf("got %+v, want an error with %s", d, c.want)
			}
			if len(d.Error) > 500 || strings.ContainsAny(d.Error, "\n\r") || strings.Contains(d.Error, "secret") {
				t.Errorf("not one short line without a password: %q", d.Error)
			}
		})
	}
}

// TestLookInvalid: an invalid size is a permanent error. The registrations can still be used to
// find members.
func TestLookInvalid(t *testing.T) {
	for size, says := range map[string]string{
		"many\n": `its size is "many\n", not a number from 1 to 99: make a new token`, strings.Repeat("x", 1e4): `xxx"..., not a number`,
		"": `its size is "", `, "-1": `its size is "-1", `, "0": `its size is "0", `, "100": `its size is "100", `, "4294967296": `its size is "4294967296", `,
	} {
		d := newV2(t, serve(t, &keyStore{nodes: map[string]string{"/t/_config/size": value(size), "/t": listing}})+"/t").Look(t.Context())
		if !strings.Contains(d.Invalid, says) || d.Error != "" || d.Size != 0 || len(d.Entries) != 4 || len(d.Invalid) > 300 {
			t.Errorf("got %+v, want %s", d, says)
		}
		plan := joiner.Decide(joiner.Policy{Name: "n1", PeerURLs: []string{"http://h1:1"}}, joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh}, Discovery: d})
		if plan.Reason != joiner.DiscoveryInvalid || plan.Exit != joiner.ExitNeedsHuman || !strings.Contains(plan.Text, d.Invalid) || strings.Contains(plan.Hint, "place") {
			t.Errorf("got %+v", plan)
		}
	}
}

func answer(status int, body string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(status)
		fmt.Fprint(w, body)
	})
}

func TestLookRefused(t *testing.T) {
	s := httptest.NewServer(http.NotFoundHandler())
	s.Close()
	if d := newV2(t, s.URL+"/t").Look(t.Context()); d.Error != s.URL+": connection refused" || d.Missing {
		t.Errorf("got %+v", d)
	}
}

func TestLookNoSuchHost(t *testing.T) {
	d := newV2(t, "http://no-such-host.invalid/t").Look(t.Context())
	if !strings.Contains(d.Error, `the host "no-such-host.invalid" cannot be resolved`) {
		t.Errorf("got %+v", d)
	}
}

// TestLookDeadline uses one service that hangs before the header, and one that hangs in the middle of the body. The
// caller's deadline is shorter than requestTimeout.
func TestLookDeadline(t *testing.T) {
	t.Parallel()
	for name, start := range map[string]string{"silent": "", "half an answer": `{"action":`} {
		t.Run(name, func(t *testing.T) {
			begun, ended := make(chan struct{}), make(chan struct{})
			url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				close(begun)
				defer close(ended)
				if start != "" {
					fmt.Fprint(w, start)
					w.(http.Flusher).Flush()
				}
				<-r.Context().Done()
			}))

			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			defer cancel()
			if d := newV2(t, url+"/t").Look(ctx); !strings.HasSuffix(d.Error, "no complete answer in time") {
				t.Errorf("got %+v", d)
			}

			select {
			case <-begun:
				<-ended // the request ends with the call
			default: // on a busy machine, the time was up before it was sent
			}
		})
	}
}

// TestRequestTimeout: the time limit includes the body of the answer.
func TestRequestTimeout(t *testing.T) {
	var left time.Duration
	rt := &transport{base: roundTrip(func(r *http.Request) (*http.Response, error) {
		end, ok := r.Context().Deadline()
		if left = time.Until(end); !ok {
			t.Error("no deadline")
		}
		return nil, errors.New("seen")
	})}
	req := httptest.NewRequest(http.MethodGet, "http://h/t", nil)
	if _, err := rt.RoundTrip(req); err == nil || left <= 0 || left > requestTimeout {
		t.Errorf("left %s, %v", left, err)
	}
}

type roundTrip func(*http.Request) (*http.Response, error)

func (f roundTrip) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

func TestRedirectOnTheHost(t *testing.T) {
	store := &keyStore{nodes: map[string]string{"/new/_config/size": value("3"), "/new": listing}}
	url := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if rest, old := strings.CutPrefix(r.URL.Path, "/old"); old {
			http.Redirect(w, r, "/new"+rest+"?"+r.URL.RawQuery, http.StatusTemporaryRedirect)
			return
		}
		store.ServeHTTP(w, r)
	}))

	v := newV2(t, url+"/old")
	if d := v.Look(t.Context()); d.Error != "" || d.Size != 3 || len(d.Entries) != 4 {
		t.Errorf("got %+v", d)
	}

	if err := v.Register(t.Context(), joiner.Entry{Key: "ab", Value: "n=http://h:1"}); err != nil || !strings.Contains(store.nodes["/new/ab"], "n=http://h:1") {
		t.Errorf("%v, stored %q", err, store.nodes["/new/ab"])
	}
}

func TestRegister(t *testing.T) {
	store := &keyStore{nodes: map[string]string{}}
	v := newV2(t, serve(t, store)+"/reg/t/")
	e := joiner.Entry{Key: "ab12", Value: "n1=http://h1:1,n1=http://h2:1&x%"}
	for range 2 { // the second time it exists
		if err := v.Register(t.Context(), e); err != nil {
			t.Fatal(err)
		}
	}

	if got := store.nodes["/reg/t/ab12"]; got != value(e.Value) {
		t.Errorf("stored %q", got)
	}

	err := v.Register(t.Context(), joiner.Entry{Key: "ab12", Value: "n2=http://h1:1"})
	if err == nil || !strings.Contains(err.Error(), `already registered as "n1=http://h1:1`) {
		t.Errorf("another value: %v", err)
	}

	if got := store.nodes["/reg/t/ab12"]; got != value(e.Value) {
		t.Errorf("overwritten: %q", got)
	}
}

func TestRegisterFails(t *testing.T) {
	for want, h := range map[string]http.Handler{
		"HTTP 500": answer(500, "boom"),
		"etcd error 107": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			etcdError(w, http.StatusForbidden, 107)
		}),
		"not JSON": answer(200, "<html>"),
	} {
		err := newV2(t, serve(t, h)+"/t").Register(t.Context(), joiner.Entry{Key: "ab", Value: "n=http://h:1"})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", want, err)
		}
	}
}

func TestNewV2Refuses(t *testing.T) {
	for url, want := range map[string]string{
		"":                            "the scheme must be http or https",
		"host/token":                  "the scheme must be http or https",
		"ftp://host/token":            "the scheme must be http or https",
		"http:///token":               "there is no host",
		"http://host":                 "it has no token",
		"http://host/":                "it has no token",
		"http://host/.././":           "it has no token",
		"http://host:port/token":      "cannot be parsed",
		"http://ho\nst/token":         "cannot be parsed",
		"http://u:secret@host/t":      "a user or password in it is not supported",
		"http://u:sec/ret@host/t":     "cannot be parsed",
		"u:secret@host/token":         "the scheme must be http or https",
		"http://u:sec%ret@host/token": "cannot be parsed",
	} {
		_, err := NewV2(url, Config{})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", url, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "sec") {
			t.Errorf("%q: the error shows the password: %v", url, err)
		}
	}
}

// TestProxyPassword: errors do not contain the password of a proxy.
func TestProxyPassword(t *testing.T) {
	err := &url.Error{Op: "Get", URL: "http://u:secret@h/", Err: errors.New(`invalid proxy address "http://u:secret@p:1/": bad, ftp://x:secret@y`)}
	if got := reason(err); strings.Contains(got, "secret") || !strings.Contains(got, "@p:1/") {
		t.Errorf("got %s", got)
	}
}

// FuzzLook gives arbitrary answers to both reads.
func FuzzLook(f *testing.F) {
	for _, body := range []string{"", "null", "{}", "[]", `{"node":null}`, `{"node":{"nodes":[null]}}`, value("3"), value("x"), listing,
		`{"node":{"value":"2","nodes":[{"key":"","createdIndex":-1}]}}`, `{"node":{"value":"2","nodes":[{"key":"\u0000/"}]}}`,
		`{"errorCode":100}`, `{"errorCode":"x"}`, strings.Repeat(`{"node":`, 2000), "\xff\xfe", "<html>"} {
		for _, status := range []int{200, 201, 302, 404, 500} {
			f.Add(status, body)
		}
	}

	f.Fuzz(func(t *testing.T, status int, body string) {
		d := canned(t, status, body).Look(t.Context())
		if failed := d.Error != "" || d.Missing; failed != (d.Entries == nil) || failed && d.Size != 0 || len(d.Entries) > maxEntries {
			t.Errorf("got %+v", d)
		}
		if strings.ContainsAny(d.Error, "\n\r\x00") || len(d.Error) > 1200 {
			t.Errorf("not one short line: %q", d.Error)
		}
	})
}

// canned is a service that gives the same answer to every request.
func canned(t *testing.T, status int, body string) *V2 {
	t.Helper()
	u := &url.URL{Scheme: "http", Host: "h", Path: "/t"}
	v, err := connect(u.String(), u, &transport{base: roundTrip(func(r *http.Request) (*http.Response, error) {
		return &http.Response{StatusCode: status, Header: http.Header{"Location": {"/t"}}, Request: r, Body: io.NopCloser(strings.NewReader(body))}, nil
	})})
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// TestErrorsHideToken: etcd's errors contain the key, and therefore the token, which must be
// shortened.
func TestErrorsHideToken(t *testing.T) {
	const token = "94335f89031375125337a4cfa662e4e5"
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, `{"errorCode":107,"message":"Key is read only","cause":"/_etcd/registry%s: no","index":1}`, r.URL.Path)
	}))

	defer s.Close()
	v, err := NewV2(s.URL+"/"+token, Config{})
	if err != nil {
		t.Fatal(err)
	}

	e := joiner.Entry{Key: "ab", Value: "n=http://h:1"}
	for what, text := range map[string]string{
		"look": v.Look(t.Context()).Error, "register": fmt.Sprint(v.Register(t.Context(), e)), "forget": fmt.Sprint(v.Forget(t.Context(), e)),
	} {
		if strings.Contains(text, token) || !strings.Contains(text, "/_etcd/registry/94335f89...") {
			t.Errorf("%s: %s", what, text)
		}
	}

	for _, bad := range []string{"ftp://h/" + token, "http://[::1/" + token, "http:///" + token} {
		if _, err := NewV2(bad, Config{}); err == nil || strings.Contains(err.Error(), token) {
			t.Errorf("%s: %v", bad, err)
		}
	}
}

func TestHideToken(t *testing.T) {
	for text, want := range map[string]string{
		"": "", "tok": "tok", "/token": "/to...", "(/token)": "(/to...)", "/x/token/token: no": "/x/to.../to...: no",
		"/tokens /token2 token /tokenä": "/tokens /token2 token /tokenä",
	} {
		if got := hideToken(text, "token"); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

// polls is a service that answers reads immediately, and answers a long poll with the event after
// its index, if there is one.
type polls struct{ events chan int }

func (p polls) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Query().Get("wait") != "true" {
		w.Header().Set("X-Etcd-Index", "7")
		fmt.Fprint(w, `{"action":"get","node":{"key":"/t","value":"3"}}`)
		return
	}

	select {
	case <-r.Context().Done():
	case i := <-p.events:
		if after := r.URL.Query().Get("waitIndex"); after != fmt.Sprint(i) {
			http.Error(w, "polled after "+after, http.StatusBadRequest)
			return
		}
		fmt.Fprintf(w, `{"action":"create","node":{"key":"/t/a","modifiedIndex":%d}}`, i)
	}
}

func TestFollow(t *testing.T) {
	p := polls{make(chan int, 2)}
	v := newV2(t, serve(t, p)+"/t")
	if _, err := v.get(t.Context(), "/t"); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	notified := make(chan bool)
	go v.Follow(ctx, func() { notified <- true })
	p.events <- 8
	<-notified
	p.events <- 9
	<-notified
	cancel()
}

// TestFollowWithoutPolls: a service without long polls answers immediately. Follow must not poll it
// in a busy loop.
func TestFollowWithoutPolls(t *testing.T) {
	s := &keyStore{nodes: map[string]string{"/t": value("3")}}
	v := newV2(t, serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		q.Set("quorum", "true")
		r.URL.RawQuery = q.Encode()
		s.ServeHTTP(w, r)
	}))+"/t")
	v.Follow(t.Context(), func() { t.Error("notified without a change") })
	if len(s.asked) != 1 {
		t.Errorf("asked %q", s.asked)
	}
}
