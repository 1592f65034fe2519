package etcdapi

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestDisplayVersion(t *testing.T) {
	for s, want := range map[string]string{
		"3.6.16": "3.6.16", "v3.7.0-rc.1": "3.7.0-rc.1", " 2.3.8\n": "2.3.8", "3.6": "", "": "", "3.6.1-" + strings.Repeat("x", 40): "",
	} {
		if got := displayVersion(s); got != want {
			t.Errorf("%q: got %q, want %q", s, got, want)
		}
	}
}

// TestDetails: the client port and the peer port of a member may answer in any order.
func TestDetails(t *testing.T) {
	own := detailsOf(&pb.StatusResponse{DbSize: 20, DbSizeInUse: 10, RaftIndex: 7, RaftAppliedIndex: 6})
	client := answer{status: own, serverText: "3.6.16"}
	peer := answer{serverText: "3.6.16"}
	want := joiner.Details{Version: "3.6.16", DBSize: 20, DBInUse: 10, Committed: 7, Applied: 6}
	for name, order := range map[string][]answer{"client first": {client, peer}, "peer first": {peer, client}} {
		var got joiner.Details
		for _, ans := range order {
			got = ans.mergeDetails(got)
		}
		if got != want {
			t.Errorf("%s: got %+v, want %+v", name, got, want)
		}
	}

	if got := (answer{status: own}).mergeDetails(joiner.Details{Version: "3.6.16"}); got != want {
		t.Errorf("without a version of its own: got %+v, want %+v", got, want)
	}
}

// TestAwaited: at boot, a host does not wait for its own member.
func TestAwaited(t *testing.T) {
	list := []joiner.Member{
		{ID: 1, PeerURLs: []string{"http://own:2380"}, ClientURLs: []string{"x"}},
		{ID: 2, PeerURLs: []string{"http://other:2380"}, ClientURLs: []string{"x"}},
		{ID: 3, PeerURLs: []string{"http://learner:2380"}, ClientURLs: []string{"x"}, Learner: true},
		{ID: 4, PeerURLs: []string{"http://unstarted:2380"}},
	}
	for thorough, want := range map[bool][]joiner.ID{false: {2, 3}, true: {1, 2, 3}} {
		var got []joiner.ID
		for _, m := range (&progressReader{addrs: &addressRules{ownPeerURLs: []string{"http://own:2380"}}, thorough: thorough}).membersToAwait(list) {
			got = append(got, m.ID)
		}
		if !slices.Equal(got, want) {
			t.Errorf("thorough %v: got %s, want %s", thorough, got, want)
		}
	}
}

// TestViewWithoutQuorum: without a quorum, Look still reports which members answer.
func TestViewWithoutQuorum(t *testing.T) {
	f := pair(t, []string{"http://127.9.9.2:1"}, []string{"http://127.9.9.2:2"})
	f.leader, f.second = 0, ""
	s := newTestAPI(t, longTimeout, f.url).Look(t.Context(), Where{})
	if len(s.Views) != 1 || len(s.Views[0].Members) != 2 {
		t.Fatalf("saw %+v", s)
	}
	one, two := s.Views[0].Members[0], s.Views[0].Members[1]
	if one.Health.Reached != f.url || one.Details.Version != "2.3.8" || two.Health.Reached != "" || !two.Health.Refused {
		t.Errorf("got %+v and %+v", one, two)
	}
}

// TestCertificateExpiry: over TLS, a member's details include the expiry time of its certificate.
func TestCertificateExpiry(t *testing.T) {
	f := &fake{self: 1, cluster: 0xc1, leader: 1}
	server := httptest.NewTLSServer(f.mux(1))
	t.Cleanup(server.Close)
	f.members = []joiner.Member{{ID: 1, Name: "one", PeerURLs: []string{"https://127.9.9.1:1"}, ClientURLs: []string{server.URL}}}
	s := lookAs(t, TLSFiles{}, server, clientPort)
	if len(s.Clusters) != 1 || !s.Clusters[0].Members[0].Details.CertificateEnds.Equal(server.Certificate().NotAfter) {
		t.Errorf("want %s: %+v", server.Certificate().NotAfter, s)
	}
}

func TestEarliest(t *testing.T) {
	one, two := time.Unix(1, 0), time.Unix(2, 0)
	for _, c := range [][3]time.Time{{one, two, one}, {two, one, one}, {{}, two, two}, {two, {}, two}, {}} {
		if got := earliest(c[0], c[1]); got != c[2] {
			t.Errorf("%v: got %s", c, got)
		}
	}
}
