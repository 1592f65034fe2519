package etcdapi

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestStreamRejected: of all the ways in which etcd rejects a raft stream, only "to field mismatch" shows that the
// peer port belongs to another member.
func TestStreamRejected(t *testing.T) {
	tests := map[string]struct {
		server string
		status int
		body   string
		want   joiner.ID
	}{
		"another member":        {"3.6.16", http.StatusPreconditionFailed, "to field mismatch\n", 0xb},
		"the member itself":     {"3.6.16", http.StatusNotFound, "error sender not found\n", 0},
		"another cluster":       {"3.6.16", http.StatusPreconditionFailed, "cluster ID mismatch\n", 0},
		"too old":               {"3.6.16", http.StatusPreconditionFailed, "incompatible version\n", 0},
		"removed":               {"3.6.16", http.StatusGone, "to field mismatch\n", 0},
		"more than the refusal": {"3.6.16", http.StatusPreconditionFailed, "to field mismatch, says the proxy\n", 0},
		"no version to ask as":  {"", http.StatusPreconditionFailed, "to field mismatch\n", 0},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			var asked *http.Request
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				asked = r
				w.WriteHeader(test.status)
				fmt.Fprint(w, test.body)
			}))

			defer server.Close()
			ans := answer{endpoint: endpoint{peerPort, server.URL}, cluster: 0xc, serverText: test.server}
			if got := newTestAPI(t, longTimeout).prober.idIfStreamRejected(t.Context(), ans, joiner.Member{ID: 0xb}); got != test.want {
				t.Errorf("got %s, want %s", got, test.want)
			}

			// If the sender were another member, etcd would open the stream.
			if asked != nil && (asked.URL.Path != "/raft/stream/message/b" || asked.Header.Get("X-Raft-To") != "b" || asked.Header.Get(clusterHeader) != "c") {
				t.Errorf("asked %s with %v", asked.URL, asked.Header)
			}
		})
	}
}

// TestPeerPortOfAnother: if a member is not caught up and no client port identifies it, Look checks whether its peer
// port belongs to another member.
func TestPeerPortOfAnother(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	const gone, refused, ours = "http://127.9.9.2:2", http.StatusPreconditionFailed, http.StatusNotFound
	for _, c := range []struct {
		name          string
		match         uint64 // the leader's index is 10
		status        int
		client        string // "" for one that identifies as this member
		reached, asks bool
	}{
		{"another member's", 5, refused, gone, false, true},
		{"the member's own", 5, ours, gone, true, true},
		{"a member that follows", 10, refused, gone, true, false},
		{"a member whose client port answers", 5, refused, "", true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			asked := false
			peer := peerOfTwo(t, func(w http.ResponseWriter, r *http.Request) {
				asked = true
				http.Error(w, isOtherMember.text, c.status)
			})

			second := newFake(t, 2)
			if c.client == "" {
				c.client = second.url
			}

			first := pair(t, []string{peer}, []string{c.client})
			second.leader, second.members = 1, first.members
			first.vars = []string{vars(1, 10, map[joiner.ID]uint64{1: 10, 2: c.match})}
			a := newTestAPI(t, longTimeout, first.url)
			a.thorough = true // wait for all answers
			cluster, s := lookAt(t, a)
			h := cluster.Members[1].Health
			if (h.Reached != "") != c.reached || (h.Other == peer) == c.reached || asked != c.asks {
				t.Errorf("asked: %v; got %+v", asked, h)
			}

			if told := failureOf(s, peer) != ""; told == c.reached {
				t.Errorf("failures: %+v", s.Failures)
			}
		})
	}
}

// TestHangingClientPort: Look waits for a client port that does not answer only if the peer port may belong to
// another member.
func TestHangingClientPort(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	for match, timeout := range map[uint64]time.Duration{5: 3 * time.Second, 10: longTimeout} {
		t.Run(fmt.Sprint("match ", match), func(t *testing.T) {
			mute := httptest.NewServer(neverAnswers(t))
			t.Cleanup(mute.Close)
			routes := http.NewServeMux()
			peer := servePeerOfTwo(t, routes, "127.0.0.1", func(w http.ResponseWriter, _ *http.Request) { http.Error(w, isOtherMember.text, http.StatusNotFound) })
			first := pair(t, []string{peer}, []string{mute.URL})
			routes.HandleFunc("GET /members", say("c1", listAtPeerPort(first.allMembers())))
			first.vars = []string{vars(1, 10, map[joiner.ID]uint64{1: 10, 2: match})}
			_, s := lookAt(t, newTestAPI(t, timeout, first.url))
			if waited := failureOf(s, mute.URL) != ""; waited != (match < 10) {
				t.Errorf("waited: %t; failures: %+v", waited, s.Failures)
			}
		})
	}
}

// TestUpdateOfCopy: the peer URLs of a member are not updated while it still runs at them on another host,
// because this host then has only a copy of its data.
func TestUpdateOfCopy(t *testing.T) {
	for name, c := range map[string]struct {
		ip      string
		refusal int
		updates bool
	}{
		"the member runs there":   {"127.9.8.1", http.StatusNotFound, false},
		"another member does":     {"127.9.8.1", http.StatusPreconditionFailed, true},
		"an address of this host": {"127.0.0.1", http.StatusNotFound, true},
	} {
		t.Run(name, func(t *testing.T) {
			old := peerOfTwoAt(t, c.ip, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, isOtherMember.text, c.refusal) })
			f := pair(t, []string{old}, nil)
			a := newTestAPI(t, longTimeout, f.url)
			lookAt(t, a)
			err := a.Update(t.Context(), f.cluster, f.members[1], []string{"http://127.9.9.4:1"}, Under{})
			if (err == nil) != c.updates || len(f.requested()) > 0 != c.updates {
				t.Errorf("changes %q: %v", f.requested(), err)
			}
		})
	}
}

// peerOfTwo returns a peer port in the cluster of pair, with this handler for streams.
func peerOfTwo(t *testing.T, streams http.HandlerFunc) string {
	t.Helper()
	return peerOfTwoAt(t, "127.0.0.1", streams)
}

func peerOfTwoAt(t *testing.T, ip string, streams http.HandlerFunc) string {
	t.Helper()
	return servePeerOfTwo(t, http.NewServeMux(), ip, streams)
}

// listAtPeerPort returns a member list as a peer port serves it.
func listAtPeerPort(members []joiner.Member) string {
	var list []string
	for _, m := range members {
		list = append(list, fmt.Sprintf(`{"id":%d,"peerURLs":[%q],"clientURLs":[%q]}`, uint64(m.ID), m.PeerURLs[0], m.ClientURLs[0]))
	}
	return "[" + strings.Join(list, ",") + "]"
}

// servePeerOfTwo adds the routes of a peer port to mux. "GET /members" takes precedence over its list.
func servePeerOfTwo(t *testing.T, mux *http.ServeMux, ip string, streams http.HandlerFunc) string {
	t.Helper()
	l, err := net.Listen("tcp", net.JoinHostPort(ip, "0"))
	if err != nil {
		t.Fatal(err)
	}

	server := httptest.NewUnstartedServer(mux)
	server.Listener.Close()
	server.Listener = l
	server.Start()
	t.Cleanup(server.Close)
	mux.HandleFunc("/raft/", streams)
	mux.HandleFunc("/version", say("c1", `{"etcdserver":"3.6.16","etcdcluster":"3.6.0"}`))
	mux.HandleFunc("/members", say("c1", fmt.Sprintf(`[{"id":1,"peerURLs":["http://127.9.9.1:1"],"clientURLs":["http://127.9.9.1:2"]},
		{"id":2,"peerURLs":[%q],"clientURLs":["http://127.9.9.2:2"]},{"id":3,"peerURLs":["http://127.9.9.3:1"],"clientURLs":["http://127.9.9.3:2"]}]`, server.URL)))
	return server.URL
}

func newCA(t *testing.T) *secret.CA {
	ca, err := secret.New().CA()
	if err != nil {
		t.Fatal(err)
	}
	return ca
}

// serveSigned serves TLS with a certificate that is valid for an hour from the given time.
func serveSigned(t *testing.T, h http.Handler, ca *secret.CA, as secret.Subject, from time.Time) string {
	key, err := secret.NewKey()
	if err != nil {
		t.Fatal(err)
	}

	cert, err := ca.IssueBetween(as, &key.PublicKey, from, from.Add(time.Hour))
	if err != nil {
		t.Fatal(err)
	}

	s := httptest.NewUnstartedServer(h)
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.TLS = &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert.Raw}, PrivateKey: key}}}
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

// TestStrangerAtAddress asks real servers at the peer URL of a member, while another member answers at its own.
func TestStrangerAtAddress(t *testing.T) {
	former, current, next, other := newCA(t), newCA(t), newCA(t), newCA(t)
	here, now, none := secret.Member("127.0.0.1"), time.Now().Add(-time.Minute), http.NotFoundHandler()
	lastYear := now.AddDate(-1, 0, 0)
	plain := httptest.NewServer(none)
	defer plain.Close()
	const cluster = joiner.ID(0xc1)
	healthy := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set(clusterHeader, cluster.String())
		io.WriteString(w, `[{"id":1}]`)
	})

	healthyURL := serveSigned(t, healthy, current, here.After(former.ID), now)

	config := secret.CAs{current}.ClientTLS(secret.Member())
	files := TLSFiles{CA: "ca.pem"}
	a, err := New(Config{Client: files, Peer: files, ClientTLS: config, PeerTLS: config, ProbeTimeout: longTimeout})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()

	ask := func(url string) answer { return a.prober.ask(t.Context(), parseEndpoints(peerPort, []string{url})[0]) }

	for name, c := range map[string]struct{ url, want string }{
		"another secret":          {serveSigned(t, none, other, here, now), "another CA"},
		"another CA and name":     {serveSigned(t, none, other, secret.Member("www.example.org"), now), "another CA"},
		"another CA, expired":     {serveSigned(t, none, other, here, lastYear), "another CA"},
		"no TLS":                  {strings.Replace(plain.URL, "http:", "https:", 1), "does not use TLS"},
		"an expired certificate":  {serveSigned(t, none, current, here, lastYear), ""},
		"a wrong name":            {serveSigned(t, none, current, secret.Member("n2"), now), ""},
		"ahead in a rotation":     {serveSigned(t, none, next, here.After(current.ID), now), ""},
		"has missed the rotation": {serveSigned(t, none, former, here, now), ""},
	} {
		m, ans := joiner.Member{ID: 2, PeerURLs: []string{c.url}}, ask(c.url)
		rb := &resultBuilder{conns: a.conns, findings: &findings{answers: []answer{ask(healthyURL), ans}}}
		if got := rb.strangerAt(cluster, m); !ans.accessDenied() || (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q; the answer: %v", name, got, c.want, ans.err)
		}
		rb.findings.answers = []answer{ans}
		if got := rb.strangerAt(cluster, m); got != "" {
			t.Errorf("%s: got %q, although this host reaches no member in that way", name, got)
		}
	}
}
