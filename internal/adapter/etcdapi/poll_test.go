package etcdapi

import (
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestHostilePeers(t *testing.T) {
	var redirected bool
	elsewhere := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { redirected = true }))
	defer elsewhere.Close()
	const list = `[{"id":18446744073709551615,"peerURLs":["http://10.255.255.1:1"]}]`
	tests := []struct {
		name, want string
		handler    http.HandlerFunc
	}{
		{"garbage", "member list: invalid character", say("c1", "\x00\xff garbage")},
		{"oversized", "longer than 1048576 bytes", say("c1", strings.Repeat("[", maxBody+1))},
		{"no cluster ID", "not an etcd", say("", list)},
		{"bad cluster ID", "not an etcd", say("-1", list)},
		{"HTML", "not an etcd", say("", "<html>")},
		{"HTML with our header", "member list: invalid character '<'", say("c1", "<html>")},
		{"no members", "invalid member list: 0 members", say("c1", "[]")},
		{"too many members", "invalid member list: 101 members", say("c1", "["+strings.Repeat(`{"id":1},`, 100)+`{"id":1}]`)},
		{"one member twice", "zero or duplicate", say("c1", `[{"id":1},{"id":1}]`)},
		{"no member ID", "zero or duplicate", say("c1", `[{"name":"x"}]`)},
		{"ID of more than 64 bits", "cannot unmarshal number", say("c1", `[{"id":18446744073709551616}]`)},
		{"redirect", "302 Found", func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, elsewhere.URL, http.StatusFound) }},
		{"status", "500 Internal Server Error", func(w http.ResponseWriter, r *http.Request) { w.WriteHeader(http.StatusInternalServerError) }},
		{"cut off", "unexpected EOF", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Length", "1000")
			fmt.Fprint(w, list)
		}},
		{"huge header", "server response headers exceeded", func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("X-Long", strings.Repeat("x", 2*maxHeader))
		}},
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			server := httptest.NewServer(test.handler)
			defer server.Close()
			s := newTestAPI(t, longTimeout).Look(t.Context(), Where{Registered: []string{server.URL}})
			if len(s.Clusters)+len(s.Views) > 0 || s.Contacts != 2 {
				t.Errorf("saw %+v", s)
			}
			if got := failureOf(s, server.URL); !strings.Contains(got, test.want) {
				t.Errorf("failure is %q, want %q", got, test.want)
			}
		})
	}

	if redirected {
		t.Error("followed a redirect")
	}
}

// say returns a handler that answers with this cluster ID and body.
func say(cluster, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if cluster != "" {
			w.Header().Set(clusterHeader, cluster)
		}
		fmt.Fprint(w, body)
	}
}

func failureOf(s Snapshot, url string) string {
	for _, f := range s.Failures {
		if f.URL == url {
			return f.Error
		}
	}
	return ""
}

// TestHangingServers asks a server that accepts connections but never answers, like a frozen
// process, and one whose answer never ends.
func TestHangingServers(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()

	endless := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(clusterHeader, "c1")
		w.(http.Flusher).Flush()
		neverAnswers(t)(w, r)
	}))

	t.Cleanup(endless.Close)
	const timeout = 50 * time.Millisecond
	a := newTestAPI(t, timeout, "http://"+frozen.Addr().String())
	s := a.Look(t.Context(), Where{Registered: []string{"http://" + frozen.Addr().String(), endless.URL}})
	if len(s.Clusters)+len(s.Views) > 0 {
		t.Errorf("saw %+v", s)
	}

	for _, url := range []string{"http://" + frozen.Addr().String(), endless.URL} {
		if got := failureOf(s, url); !strings.Contains(got, "no complete answer within 50ms") {
			t.Errorf("failure of %s is %q", url, got)
		}
	}
}

func TestLookReturnsWhenCanceled(t *testing.T) {
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if s := newTestAPI(t, longTimeout).Look(ctx, Where{Registered: []string{"http://" + frozen.Addr().String()}}); len(s.Failures) != 2 {
		t.Errorf("saw %+v", s)
	}
}

// TestScanIsBounded uses a member list with very many addresses.
func TestScanIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	var list []string
	for i := range maxMembers {
		list = append(list, fmt.Sprintf(`{"id":%d,"peerURLs":["http://127.9.%d.1:1","http://127.9.%d.2:1","unix:///s","file:///etc/passwd","http://u:p@127.9.9.9:1"]}`, i+1, i, i))
	}

	var many []string
	for range 10 {
		server := httptest.NewServer(say("c1", "["+strings.Join(list, ",")+"]"))
		defer server.Close()
		many = append(many, server.URL)
	}

	s := newTestAPI(t, longTimeout).Look(t.Context(), Where{Registered: many[:1]})
	if s.Contacts != 2+maxLearned {
		t.Errorf("asked %d addresses, want %d", s.Contacts, 2+maxLearned)
	}

	for i := range 400 {
		many = append(many, fmt.Sprintf("http://127.8.%d.%d:1", i/200, 1+i%200))
	}

	if s := newTestAPI(t, longTimeout).Look(t.Context(), Where{Registered: many}); s.Contacts != maxEndpoints {
		t.Errorf("asked %d addresses, want %d", s.Contacts, maxEndpoints)
	}
}

func TestHealthy(t *testing.T) {
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	c, _ := lookAt(t, newTestAPI(t, longTimeout, f.url))
	one, two := c.Members[0], c.Members[1]
	if c.ID != 0xc1 || c.API != "v2" || c.From != f.url || c.Leader != 1 || c.Term != 7 || c.ProgressUnknown != "" {
		t.Errorf("cluster %+v", c)
	}

	if c.Version != (joiner.Version{Major: 2, Minor: 3}) || one.Version != c.Version || two.Version.Known() {
		t.Errorf("versions %s, %s, %s", c.Version, one.Version, two.Version)
	}

	if one.Health.Reached != f.url || !one.Health.Following || one.Health.Match != 10 {
		t.Errorf("the leader: %+v", one.Health)
	}

	if two.Health.Reached != "" || !two.Health.Following {
		t.Errorf("a member that only the leader reaches: %+v", two.Health)
	}
}

// TestReachedByIDOnly: two members advertise the same address, as happens when both advertise localhost.
func TestReachedByIDOnly(t *testing.T) {
	f := pair(t, []string{"http://127.9.9.2:1"}, nil)
	f.members[1].ClientURLs = []string{f.url}
	c, _ := lookAt(t, newTestAPI(t, longTimeout, f.url))
	if got := c.Members[1].Health.Reached; got != "" {
		t.Errorf("member 2 is reached at %s, where member 1 answers", got)
	}
}

// TestForeignPeer runs a server of another cluster at the peer URL of a member. That member is not reported as
// reached.
func TestForeignPeer(t *testing.T) {
	for cluster, reached := range map[string]bool{"c1": true, "c2": false} {
		other := httptest.NewServer(say(cluster, `[{"id":9,"peerURLs":["http://127.9.9.9:1"]}]`))
		defer other.Close()
		f := pair(t, []string{other.URL}, []string{"http://127.9.9.2:2"})
		c, s := lookAt(t, newTestAPI(t, longTimeout, f.url))
		if got := c.Members[1].Health.Reached != ""; got != reached {
			t.Errorf("cluster %s: %+v", cluster, c.Members[1].Health)
		}
		if got := failureOf(s, other.URL); strings.Contains(got, "answers for cluster c2") == reached {
			t.Errorf("cluster %s: failure %q", cluster, got)
		}
	}
}

// TestTLSFailureIsUnclear: if TLS to a member fails, its health is reported as unclear, not as unreachable.
func TestTLSFailureIsUnclear(t *testing.T) {
	strange := httptest.NewUnstartedServer(http.NotFoundHandler())
	strange.Config.ErrorLog = log.New(io.Discard, "", 0)
	strange.StartTLS()
	defer strange.Close()
	plain := httptest.NewServer(http.NotFoundHandler())
	defer plain.Close()
	tests := map[string]string{
		"unknown authority": strange.URL,
		"http to https":     "http" + strings.TrimPrefix(strange.URL, "https"),
		"https to http":     "https" + strings.TrimPrefix(plain.URL, "http"),
	}
	for name, url := range tests {
		f := pair(t, []string{url}, []string{"http://127.9.9.2:2"})
		c, s := lookAt(t, newTestAPI(t, longTimeout, f.url))
		h := c.Members[1].Health
		if h.Reached != "" || !strings.Contains(h.Unclear, "TLS failure") || h.Unreachable != 0 {
			t.Errorf("%s: %+v", name, h)
		}
		if h.TLSReason == "" || strings.Contains(h.TLSReason, url) {
			t.Errorf("%s: TLSReason = %q, want only the cause of %q", name, h.TLSReason, h.Unclear)
		}
		if !strings.Contains(failureOf(s, url), "TLS failure") {
			t.Errorf("%s: failures %+v", name, s.Failures)
		}
	}
}

// TestNoQuorum: without a quorum, Look returns no cluster, but only the view of the one member that answers.
func TestNoQuorum(t *testing.T) {
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	f.leader, f.second = 0, ""
	s := newTestAPI(t, longTimeout, f.url).Look(t.Context(), Where{})
	if len(s.Clusters) != 0 || len(s.Views) != 1 || s.Views[0].ClusterID != 0xc1 || len(s.Views[0].Members) != 2 {
		t.Errorf("saw %+v", s)
	}
	if got := failureOf(s, f.url); !strings.Contains(got, "no leader") {
		t.Errorf("failure is %q", got)
	}
}

// TestNoQuorumContradicts: a member without a quorum cannot confirm a list. But its own list can contradict
// a list that only a single host reports.
func TestNoQuorumContradicts(t *testing.T) {
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	f.leader = 0
	liar := newFake(t, 9)
	liar.url = elsewhere(t, liar.mux(9))
	liar.members = []joiner.Member{{ID: 9, Name: "nine", PeerURLs: []string{"http://127.9.9.9:1"}, ClientURLs: []string{liar.url}}}
	s := newTestAPI(t, longTimeout, f.url, liar.url).Look(t.Context(), Where{})
	if len(s.Clusters) != 0 || len(s.Disputes) != 1 || len(s.Views) == 0 {
		t.Errorf("clusters %+v, disputes %+v", s.Clusters, s.Disputes)
	}
}

// elsewhere starts a server on another host than the fakes.
func elsewhere(t *testing.T, h http.Handler) (url string) {
	t.Helper()
	server := httptest.NewUnstartedServer(h)
	server.Listener.Close()
	l, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Fatal(err)
	}
	server.Listener = l
	server.Start()
	t.Cleanup(server.Close)
	return server.URL
}

// TestMembersStayKnown: the members stay known when the address through which they were found no longer answers.
func TestMembersStayKnown(t *testing.T) {
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	peer := httptest.NewServer(say("c1", fmt.Sprintf(`[{"id":1,"peerURLs":["http://127.9.9.1:1"],"clientURLs":[%q]}]`, f.url)))
	a := newTestAPI(t, longTimeout)
	if s := a.Look(t.Context(), Where{Registered: []string{peer.URL}}); len(s.Clusters) != 1 || s.Clusters[0].Named {
		t.Fatalf("saw %+v", s)
	}

	if s := a.Look(t.Context(), Where{Peers: []string{peer.URL}}); len(s.Clusters) != 1 || !s.Clusters[0].Named {
		t.Fatalf("named, and saw %+v", s)
	}

	peer.Close()
	lookAt(t, a)
	f.mu.Lock()
	f.members = f.members[:1]
	f.mu.Unlock()
	lookAt(t, a)
	if c, s := lookAt(t, a); failureOf(s, "http://127.9.9.2:1") != "" || !c.Named {
		t.Errorf("still asks a member that was removed: %+v", s.Failures)
	}
}

// TestNamedAt checks two counts: the addresses that the operator gave, and those of them at which a cluster answers.
// Members that were only found through those addresses are not counted.
func TestNamedAt(t *testing.T) {
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	other := newFake(t, 2)
	other.cluster, other.leader = 0xc2, 0
	other.members = []joiner.Member{{ID: 2, PeerURLs: []string{"http://127.9.9.2:1"}, ClientURLs: []string{other.url}}}
	f.members[1].ClientURLs = []string{other.url}
	s := newTestAPI(t, longTimeout, f.url, "http://127.9.9.3:1", "http://127.9.9.4:1").Look(t.Context(), Where{})
	if len(s.Clusters) != 1 || s.Clusters[0].NamedAt != 1 || !s.Clusters[0].Named || s.Named != 3 {
		t.Errorf("%+v", s)
	}

	if len(s.Views) != 1 || s.Views[0].ClusterID != 0xc2 || s.Views[0].Named {
		t.Errorf("%+v", s.Views)
	}

	if s := newTestAPI(t, longTimeout, f.url, other.url).Look(t.Context(), Where{}); len(s.Views) != 1 || !s.Views[0].Named {
		t.Errorf("both named: %+v", s)
	}
}

// TestOwnIsNamed: if no other address is given, status shows this host.
func TestOwnIsNamed(t *testing.T) {
	for _, where := range []Where{{}, {Registered: []string{"http://127.9.9.9:1"}}, {Peers: []string{"http://127.9.9.9:1"}}} {
		f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
		a := newTestAPI(t, longTimeout)
		a.addrs.clientPort, a.thorough, a.addrs.ownPeerURLs = portOf(t, f.url), true, []string{"http://127.0.0.1:3"}
		s := a.Look(t.Context(), where)
		if want := len(where.Registered)+len(where.Peers) == 0; len(s.Clusters) != 1 || s.Clusters[0].Named != want {
			t.Errorf("%+v: %+v", where, s)
		}
	}
}

func TestEvidenceGrows(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for half a second")
	}

	t.Parallel()
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	a := newTestAPI(t, longTimeout, f.url)
	f.vars = []string{vars(1, 10, map[joiner.ID]uint64{1: 10, 2: 5})}
	lookAt(t, a)
	f.mu.Lock()
	f.members = append(f.members, joiner.Member{ID: 4, PeerURLs: []string{"http://127.9.9.4:1"}})
	f.vars = []string{vars(1, 11, map[joiner.ID]uint64{1: 11, 2: 5, 4: 0})}
	f.mu.Unlock()
	c, _ := lookAt(t, a)
	if h := c.Members[1].Health; h.Unreachable == 0 || h.Following || h.Match != 5 {
		t.Errorf("a lost member: %+v", h)
	}
}

func TestAgeOfEvidence(t *testing.T) {
	for name, c := range map[string]struct{ before, suspended, after, age time.Duration }{
		"a slow probe":           {before: 2 * removalWindow},
		"suspended at its start": {suspended: time.Minute, after: time.Second, age: time.Minute + time.Second},
		"suspended at its end":   {before: time.Second, suspended: time.Minute, age: time.Minute + time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ahead atomic.Int64
			wallClock := func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
			seen := timePoll(wallClock, func() {
				<-time.After(c.before)
				ahead.Store(int64(c.suspended))
				<-time.After(c.after)
			})
			if age := wallClock().Sub(seen); age != c.age {
				t.Errorf("%s: the evidence is %s old, want %s", name, age, c.age)
			}
		})
	}
}
