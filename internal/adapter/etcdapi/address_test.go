package etcdapi

import (
	"context"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// The IPv6 zone of a URL is kept in requests and in the guessed client URL.
func TestZoneInURL(t *testing.T) {
	const peer = "http://[fe80::1%25lo]:12380"
	c, err := parseEndpoint(peerPort, peer)
	if err != nil || c.url != peer {
		t.Errorf("got %+v, %v", c, err)
	}

	if got := newTestAPI(t, longTimeout).addrs.guessClient(c); got.url != "http://[fe80::1%25lo]:1" {
		t.Errorf("guessed %+v", got)
	}

	s := newTestAPI(t, longTimeout).Look(t.Context(), Where{Registered: []string{peer}})
	if s.Contacts != 2 || len(s.Failures) != 2 {
		t.Fatalf("saw %+v", s)
	}

	for _, f := range s.Failures {
		if f.URL != peer && f.URL != "http://[fe80::1%25lo]:1" {
			t.Errorf("asked %q: %s", f.URL, f.Error)
		}
	}
}

// An answer from an IPv6 address with a zone is accepted.
func TestZoneAnswers(t *testing.T) {
	l, err := net.Listen("tcp", "[::1%lo]:0")
	if err != nil {
		t.Skip("NOT TESTED: no IPv6: ", err)
	}

	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Listener.Close()
	server.Listener = l
	server.Start()
	defer server.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	peer := "http://[::1%25lo]:" + port
	s := newTestAPI(t, longTimeout).Look(t.Context(), Where{Registered: []string{peer}})
	if got := failureOf(s, peer); !strings.Contains(got, "404 Not Found") {
		t.Errorf("saw %+v", s)
	}
}

// TestPlainIsNotAsked: if this host has TLS files, it does not ask an http URL that is known only from a
// discovery registration. Look reports the skipped URL.
func TestPlainIsNotAsked(t *testing.T) {
	ca := TLSFiles{CA: caFile(t)}
	for _, tt := range []struct {
		name    string
		cfg     Config
		spelled bool
		asked   bool
	}{
		{name: "no TLS", asked: true},
		{name: "a CA for clients, and for peers by that", cfg: Config{Client: ca}},
		{name: "a CA for clients, spelled by the admin", cfg: Config{Client: ca}, spelled: true, asked: true},
		{name: "a CA for peers", cfg: Config{Peer: ca}},
		{name: "https peer URL of its own", cfg: Config{Own: []string{"https://127.9.9.9:1"}}},
		{name: "a CA for peers, spelled by the admin", cfg: Config{Peer: ca}, spelled: true, asked: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			f := newFake(t, 1)
			tt.cfg.ClientPort, tt.cfg.ProbeTimeout = 1, longTimeout
			a, err := New(tt.cfg)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(a.Close)

			where := Where{Registered: []string{f.url}}
			if tt.spelled {
				where.Spelled = where.Registered
			}

			s := a.Look(t.Context(), where)
			if asked := f.asked > 0; asked != tt.asked {
				t.Errorf("asked %d times, %+v", f.asked, s)
			}

			if said := strings.Contains(failureOf(s, f.url), "not asked"); said == tt.asked {
				t.Errorf("it says %+v", s.Failures)
			}
		})
	}
}

// caFile returns a CA that signed no server certificate of these tests.
func caFile(t *testing.T) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "ca.pem")
	der := until(t, time.Now().Add(time.Hour)).Certificate[0]
	if err := os.WriteFile(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestMayAskListed: if only the peers use TLS, a plain client URL is asked if a verified
// peer lists it.
func TestMayAskListed(t *testing.T) {
	a, err := New(Config{Peer: TLSFiles{CA: caFile(t)}, ClientPort: 1, ProbeTimeout: longTimeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)

	p := a.newPoll(t.Context(), Where{})
	plain := endpoint{clientPort, "http://10.0.0.2:2379"}
	for from, want := range map[endpoint]bool{
		{peerPort, "https://10.0.0.1:2380"}:  true,
		{peerPort, "http://10.0.0.1:2380"}:   false,
		{clientPort, "http://10.0.0.1:2379"}: false,
	} {
		if got := p.targets.mayAskListed(plain, answer{endpoint: from}); got != want {
			t.Errorf("of %s: %v", from.url, got)
		}
	}
}

// TestLoopbackIsNoMember: a member on another host that advertises localhost is not asked at that address,
// because any local user could answer there. This host's own member is asked there.
func TestLoopbackIsNoMember(t *testing.T) {
	advertises := []string{"http://localhost:2379", "http://127.0.0.1:2379", "http://10.0.0.1:2379"}
	for peer, want := range map[string]int{"http://10.0.0.1:2380": 1, "http://10.0.0.9:2380": 3, "http://127.0.0.1:2380": 3} {
		a := newTestAPI(t, longTimeout)
		a.addrs.ownPeerURLs = []string{"http://10.0.0.9:2380"}
		m := joiner.Member{ID: 1, PeerURLs: []string{peer}, ClientURLs: advertises}
		if got := a.addrs.remoteEndpoints([]joiner.Member{m}); len(got) != want+1 {
			t.Errorf("of the member at %s these are asked: %v", peer, got)
		}
		if got := a.addrs.usableClientURLs(m); len(got) != want {
			t.Errorf("the leader at %s is asked for the progress at %q", peer, got)
		}
	}
}

// TestPlainLeader: if this host has TLS files, it does not ask the leader for the raft progress over plain http.
func TestPlainLeader(t *testing.T) {
	a := newTestAPI(t, longTimeout)
	a.addrs.requiresTLS[clientPort] = true
	m := joiner.Member{ID: 1, PeerURLs: []string{"https://10.0.0.1:2380"}, ClientURLs: []string{"http://10.0.0.1:2378", "https://10.0.0.1:2379"}}
	if got := a.addrs.usableClientURLs(m); len(got) != 1 || got[0] != "https://10.0.0.1:2379" {
		t.Errorf("it is asked at %q", got)
	}
}

// TestPlainPeerProvesNothing: with TLS files, the answer of a plain http peer port does not prove that its
// member is part of the quorum.
func TestPlainPeerProvesNothing(t *testing.T) {
	server := httptest.NewServer(say("c1", "false"))
	defer server.Close()
	b := acceptedList{Cluster: 0xc1, Members: []joiner.Member{{ID: 2, Name: "two", PeerURLs: []string{server.URL}, ClientURLs: []string{"http://127.9.9.2:2"}}}, witnesses: []answer{{}}}
	for _, secured := range []bool{false, true} {
		a := newTestAPI(t, longTimeout)
		a.addrs.requiresTLS[peerPort] = secured
		if l := a.newPoll(t.Context(), Where{}).evidence.readLinearizable(t.Context(), b, true); l.quorumConfirmed[2] == secured {
			t.Errorf("with TLS files: %t; it is proven to take part: %t", secured, l.quorumConfirmed[2])
		}
	}
}

var db1, db2 = joiner.Member{ID: 1, PeerURLs: []string{"http://db1:2380"}, ClientURLs: []string{"http://db1:2379"}},
	joiner.Member{ID: 2, PeerURLs: []string{"http://db2:2380"}}

func apiOf(t *testing.T, own joiner.Member) *API {
	t.Helper()
	a, err := New(Config{Own: own.PeerURLs})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	return a
}

// TestRunningHere: a local listener is used only for the member that runs on this host at its listed URLs.
func TestRunningHere(t *testing.T) {
	known := []joiner.Member{db1, db2}
	for what, c := range map[string]struct {
		where Where
		want  joiner.ID
	}{
		"it runs":                  {Where{Known: known, Self: 1, Running: true}, 1},
		"it is stopped":            {Where{Known: known, Self: 1}, 0},
		"the data of another host": {Where{Known: known, Self: 2, Running: true}, 0},
		"the member of a snapshot": {Where{Known: known, Self: 1, Running: true, Restores: true}, 0},
	} {
		a := apiOf(t, db1)
		a.recordOwn(c.where)
		if got := a.conns.resolved.own.ID; got != c.want {
			t.Errorf("%s: the own member is %s, want %s", what, got, c.want)
		}
	}
}

// TestSurveyOfNamesAtLoopback: if another member's name resolves to loopback, a refused connection does not
// prove that this member is down.
func TestSurveyOfNamesAtLoopback(t *testing.T) {
	a := apiOf(t, db1)
	a.conns.resolved.open = func(context.Context, joiner.Member, string) (net.Conn, error) {
		return nil, &net.OpError{Op: "dial", Addr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, 1)}, Err: syscall.ECONNREFUSED}
	}
	seen := a.Survey(t.Context(), []joiner.Member{db1, db2}, Where{})
	if len(seen) != 1 || seen[0].URL != db2.PeerURLs[0] || !seen[0].Unreached {
		t.Errorf("the survey finds %+v, want db2 as unreached", seen)
	}
}
