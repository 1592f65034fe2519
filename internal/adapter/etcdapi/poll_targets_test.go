package etcdapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestGuess runs an etcd at the client port that is guessed from a peer URL. Its answer is used only if it is known
// to be in the same cluster as the member with that peer URL.
func TestGuess(t *testing.T) {
	const peer = "http://127.0.0.1:3" // no server listens there
	tests := map[string]struct {
		where  Where
		member string // the peer URL of the fake's only member
		counts bool
		named  bool
	}{
		"of a name":          {Where{Peers: []string{peer}}, peer, true, true},
		"of a registration":  {Where{Registered: []string{peer}}, peer, true, false},
		"another etcd":       {Where{Peers: []string{peer}}, "http://127.0.0.1:4", false, false},
		"another, two peers": {Where{Registered: []string{"http://127.0.0.1:5", peer}}, "http://127.0.0.1:4", false, false},
		"of the second peer": {Where{Registered: []string{"http://127.0.0.1:5", peer}}, peer, true, false},
		"of our data":        {Where{Registered: []string{peer}, Data: 0xc1}, "http://127.0.0.1:4", true, false},
		"of our data, named": {Where{Peers: []string{peer}, Data: 0xc1}, "http://127.0.0.1:4", true, false},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := newFake(t, 1)
			f.members = []joiner.Member{{ID: 1, PeerURLs: []string{test.member}, ClientURLs: []string{f.url}}}
			a := newTestAPI(t, longTimeout)
			a.addrs.clientPort = portOf(t, f.url)
			for range 2 { // remembered addresses must not confirm the guess
				s := a.Look(t.Context(), test.where)
				if (len(s.Clusters) == 1) != test.counts || test.counts && s.Clusters[0].Named != test.named {
					t.Errorf("clusters %+v", s.Clusters)
				}
				if ignored := strings.Contains(failureOf(s, f.url), "ignored"); ignored == test.counts {
					t.Errorf("failures %+v", s.Failures)
				}
			}
		})
	}
}

// TestGuessVouchedFor: the peer port from which the client port was guessed answers for
// the same cluster or for another one.
func TestGuessVouchedFor(t *testing.T) {
	for cluster, counts := range map[string]bool{"c1": true, "c2": false} {
		f := newFake(t, 1)
		f.members = []joiner.Member{{ID: 1, PeerURLs: []string{"http://127.9.9.1:4"}, ClientURLs: []string{"http://127.9.9.1:5"}}}
		peer := httptest.NewServer(say(cluster, `[{"id":1,"peerURLs":["http://127.9.9.1:4"]}]`))
		defer peer.Close()
		a := newTestAPI(t, longTimeout)
		a.addrs.clientPort = portOf(t, f.url)
		if s := a.Look(t.Context(), Where{Peers: []string{peer.URL}}); (len(s.Clusters) == 1) != counts {
			t.Errorf("%s: %+v", cluster, s)
		}
	}
}

// TestOwnGuess: status asks the etcd on this host, as etcdctl does.
func TestOwnGuess(t *testing.T) {
	const here, elsewhere = "http://127.0.0.1:3", "http://127.9.9.9:4"
	for _, test := range []struct {
		thorough bool
		own      string
		counts   bool
	}{{true, here, true}, {true, elsewhere, false}, {false, here, false}} {
		f := newFake(t, 1)
		f.members = []joiner.Member{{ID: 1, PeerURLs: []string{"http://127.9.9.1:4"}, ClientURLs: []string{f.url}}}
		a := newTestAPI(t, longTimeout)
		a.addrs.clientPort, a.thorough, a.addrs.ownPeerURLs = portOf(t, f.url), test.thorough, []string{test.own}
		if s := a.Look(t.Context(), Where{Registered: []string{here}}); (len(s.Clusters) == 1) != test.counts {
			t.Errorf("%+v: %+v", test, s)
		}
	}
}

// TestOwnGuessDeniesNothing: a failure at a guessed port of this host is not reported as denied access,
// because an unrelated program may run there.
func TestOwnGuessDeniesNothing(t *testing.T) {
	const here, elsewhere = "http://127.0.0.1:3", "http://127.9.9.9:4"
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	at := strings.Replace(server.URL, "https", "http", 1)
	for _, test := range []struct {
		own       string
		endpoints []string
		bar       joiner.Reason
	}{{here, nil, ""}, {elsewhere, nil, joiner.TLSFailed}, {here, []string{at}, joiner.TLSFailed}} {
		a := newTestAPI(t, longTimeout, test.endpoints...)
		a.addrs.clientPort, a.addrs.ownPeerURLs = portOf(t, at), []string{test.own}
		if s := a.Look(t.Context(), Where{Registered: []string{here}}); denialOf(s) != test.bar {
			t.Errorf("%+v: %+v", test, s.Failures)
		}
	}
}

// TestFailureOf checks which clusters and sources a failed address belongs to.
func TestFailureOf(t *testing.T) {
	const member, stale = "http://127.9.9.2:2", "http://127.9.9.7:2"
	f := pair(t, []string{stale}, []string{member})
	peer := httptest.NewServer(say("c1", fmt.Sprintf(`[{"id":2,"peerURLs":["http://127.9.9.2:1"],"clientURLs":[%q]}]`, member)))
	defer peer.Close()
	for name, test := range map[string]struct {
		where Where
		url   string
		want  joiner.Failure
	}{
		"registered":                    {Where{Registered: []string{stale}}, stale, joiner.Failure{}},
		"guessed of it":                 {Where{Registered: []string{stale}}, "http://127.9.9.7:1", joiner.Failure{For: stale}},
		"named":                         {Where{Peers: []string{stale}}, stale, joiner.Failure{Named: true}},
		"guessed of that":               {Where{Peers: []string{stale}}, "http://127.9.9.7:1", joiner.Failure{Named: true, For: stale}},
		"listed only by a stranger":     {Where{Registered: []string{peer.URL}}, member, joiner.Failure{}},
		"of a member that our data has": {Where{Registered: []string{peer.URL}, Data: 0xc1, Known: []joiner.Member{{ID: 2, ClientURLs: []string{member}}}}, member, joiner.Failure{Of: []joiner.ID{0xc1}}},
		"of a member that a name leads": {Where{Clients: []string{f.url}}, member, joiner.Failure{Named: true, Of: []joiner.ID{0xc1}}},
	} {
		s := newTestAPI(t, longTimeout).Look(t.Context(), test.where)
		i := slices.IndexFunc(s.Failures, func(f joiner.Failure) bool { return f.URL == test.url })
		if i < 0 {
			t.Fatalf("%s: %+v", name, s.Failures)
		}
		got := s.Failures[i]
		if !got.Request.Refused || !strings.HasPrefix(got.Request.Cause, test.url) {
			t.Errorf("%s: a closed port is reported as %+v", name, got.Request)
		}
		got.URL, got.Error, got.Request = "", "", joiner.FailedRequest{}
		if !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: %+v, want %+v", name, got, test.want)
		}
	}
}

func portOf(t *testing.T, raw string) int {
	t.Helper()
	u, err := url.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	port, err := strconv.Atoi(u.Port())
	if err != nil {
		t.Fatal(err)
	}
	return port
}

// busyTimeout is the probe timeout of tests in which one server must answer in time, even on a busy machine, and another
// never answers. Such a test takes that long.
const busyTimeout = 15 * time.Second

// TestProgressBesideLeader: the leader's advertised client URL may lead to no server, to a different server for each
// client, or to another member. The raft progress is then still read from the guessed client port on the host of the
// leader's peer URL.
func TestProgressBesideLeader(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	const following = `{"raft.status":{"id":"3","lead":"1","progress":{}}}`
	balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, following) }))
	t.Cleanup(balancer.Close)
	swallows := httptest.NewServer(neverAnswers(t))
	t.Cleanup(swallows.Close)
	for name, advertised := range map[string]string{
		"localhost":             "http://localhost:1",
		"unspecified":           "http://0.0.0.0:1",
		"an address of nothing": "http://127.9.9.1:1",
		"a name of nothing":     "http://nowhere.invalid:2379",
		"a port of nothing":     "https://127.0.0.1:1",
		"a balancer that leads to another member": balancer.URL,
		"one that swallows all":                   swallows.URL,
		"garbage":                                 "http://",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			leader, two, three := newFake(t, 1), newFake(t, 2), newFake(t, 3)
			leader.vars = []string{vars(1, 10, map[joiner.ID]uint64{1: 10, 2: 10, 3: 9})}
			for _, follower := range []*fake{two, three} {
				follower.leader, follower.vars = 1, []string{following}
				follower.members = []joiner.Member{
					{ID: 1, Name: "one", PeerURLs: []string{"http://127.0.0.1:3"}, ClientURLs: []string{advertised}},
					{ID: 2, Name: "two", PeerURLs: []string{"http://127.9.9.2:3"}, ClientURLs: []string{two.url}},
					{ID: 3, Name: "three", PeerURLs: []string{"http://127.9.9.3:3"}, ClientURLs: []string{three.url}},
				}
			}

			a := newTestAPI(t, busyTimeout, two.url, three.url)
			a.addrs.clientPort = portOf(t, leader.url)
			c, _ := lookAt(t, a)
			if c.ProgressUnknown != "" || !c.Members[1].Health.Following || c.Members[2].Health.Following {
				t.Errorf("saw %+v", c)
			}
		})
	}
}

// TestGuessPeer: an etcd that starts without a quorum answers only on its peer port, so a thorough Look
// asks that port too. Answers of another etcd on the same host are ignored, and a port that does not answer
// is not reported as a failure.
func TestGuessPeer(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	t.Parallel()
	silent := httptest.NewServer(neverAnswers(t))
	t.Cleanup(silent.Close)
	var cases sync.WaitGroup // unlike parallel subtests, all wait at once
	defer cases.Wait()
	for name, c := range map[string]struct {
		thorough bool
		peer     string // of the member, PEER for the guessed address
		client   string
		seen     bool
	}{
		"the member with that client URL":           {true, "PEER", silent.URL, true},
		"the same, which has other peer URLs":       {true, "http://10.0.0.1:2380", silent.URL, true},
		"it advertises localhost to clients":        {true, "PEER", "http://localhost:2379", true},
		"it advertises the name of a balancer":      {true, "PEER", "http://etcd.example:2379", true},
		"another etcd on that host":                 {true, "PEER", "http://127.0.0.1:1", false},
		"another etcd, that has nothing to do here": {true, "http://10.0.0.1:2380", "http://10.0.0.1:2379", false},
		"not a thorough Look":                       {false, "PEER", silent.URL, false},
	} {
		cases.Go(func() {
			var list string
			peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { say("c1", list)(w, r) }))
			defer peer.Close()
			list = fmt.Sprintf(`[{"id":1,"name":"one","peerURLs":[%q],"clientURLs":[%q]}]`, strings.Replace(c.peer, "PEER", peer.URL, 1), c.client)
			a := newTestAPI(t, busyTimeout, silent.URL)
			a.thorough, a.addrs.peerPort = c.thorough, portOf(t, peer.URL)
			s := a.Look(t.Context(), Where{})
			if seen := len(s.Views) == 1 && s.Views[0].From == peer.URL; seen != c.seen || len(s.Clusters) != 0 {
				t.Errorf("%s: views %+v, clusters %+v", name, s.Views, s.Clusters)
			}
		})
	}

	t.Run("nothing", func(t *testing.T) {
		t.Parallel()
		a := newTestAPI(t, 500*time.Millisecond, silent.URL)
		a.thorough, a.addrs.peerPort = true, 1
		if s := a.Look(t.Context(), Where{}); len(s.Failures) != 1 || s.Failures[0].URL != silent.URL {
			t.Errorf("failures %+v", s.Failures)
		}
	})
}
