package etcdapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"syscall"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestLockedOut: the recovery marker cannot be read from the client port, and the peer port, which is in cluster c1,
// lists only member 1. The end-to-end test TestLeftBehindLocked covers the same with real servers.
func TestLockedOut(t *testing.T) {
	peer := peerListing(t, 1)
	client := endpoint{clientPort, "http://127.0.0.1:1"}
	known := []joiner.Member{{ID: 1, PeerURLs: []string{peer}, ClientURLs: []string{client.url}}}
	for name, c := range map[string]struct {
		data, self joiner.ID
		err        error
		unread     bool
	}{
		"no user":                  {0xc1, 7, errUserRequired, true},
		"the password is not sent": {0xc1, 7, errUntrusted, true},
		"it has no quorum":         {0xc1, 7, errors.New("no complete answer"), true},
		"it lists this host":       {0xc1, 1, errUserRequired, false},
		"another cluster":          {0xc2, 7, errUserRequired, true},
		"TLS fails":                {0xc2, 7, tlsError{errors.New("unknown authority")}, true},
		"the port is closed":       {0xc2, 7, syscall.ECONNREFUSED, true},
	} {
		p := newTestAPI(t, longTimeout).newPoll(t.Context(), Where{Data: c.data, Self: c.self, Known: known})
		_, got := p.markerSearch().unreadableMarkers(t.Context(), []answer{{endpoint: client, err: c.err}, p.prober.ask(t.Context(), endpoint{peerPort, peer})})
		if len(got) > 0 != c.unread || c.unread && (got[0].From.URL != peer || got[0].From.Member != 1 || got[0].Unread != c.err.Error() || (got[0].Restored != 0) != (c.data != 0xc1)) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// peerListing returns the URL of a peer port of cluster c1 that lists one member.
func peerListing(t *testing.T, id int) string {
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(clusterHeader, "c1")
		fmt.Fprintf(w, `[{"id":%d,"peerURLs":["http://%s"],"clientURLs":["http://127.0.0.1:1"]}]`, id, r.Host)
	}))
	t.Cleanup(peer.Close)
	return peer.URL
}

// TestLockedOutBesideQuorum: one server does not list member 7, which is this host. That is reported as an
// unreadable marker, unless a quorum of the other voters lists the member.
func TestLockedOutBesideQuorum(t *testing.T) {
	for _, c := range []struct {
		lists  []int // what the other voters list
		unread int
	}{
		{[]int{1, 7}, 1},
		{[]int{1, 7, 7}, 1},
		{[]int{1, 7, 7, 7}, 0},
	} {
		known, answers := []joiner.Member{{ID: 7}}, []answer{}
		for i, id := range c.lists {
			client := endpoint{clientPort, fmt.Sprintf("http://127.0.0.1:%d", i+1)}
			known = append(known, joiner.Member{ID: joiner.ID(i + 1), PeerURLs: []string{peerListing(t, id)}, ClientURLs: []string{client.url}})
			answers = append(answers, answer{endpoint: client, err: errUserRequired})
		}
		p := newTestAPI(t, longTimeout).newPoll(t.Context(), Where{Data: 0xc1, Self: 7, Known: known})
		if _, got := p.markerSearch().unreadableMarkers(t.Context(), answers); len(got) != c.unread {
			t.Errorf("%v: %+v", c.lists, got)
		}
	}
}

// TestNotLockedOut uses lists that lack this host, but do not indicate a recovery or a restore.
func TestNotLockedOut(t *testing.T) {
	peer, other := endpoint{peerPort, "http://127.0.0.1:1"}, endpoint{peerPort, "http://127.0.0.1:2"}
	client := endpoint{clientPort, "http://127.0.0.1:3"}
	at := func(c endpoint) []joiner.Member { return []joiner.Member{{ID: 1, PeerURLs: []string{c.url}}} }
	for name, answers := range map[string][]answer{
		"it replays its log":          {{endpoint: peer, cluster: 0xc1, list: at(other)}},
		"its client port has no mark": {{endpoint: peer, cluster: 0xc1, list: at(peer)}, {endpoint: client, cluster: 0xc1, list: at(peer)}},
		"nor has another cluster":     {{endpoint: peer, cluster: 0xc2, list: at(peer)}, {endpoint: client, cluster: 0xc2, list: at(peer)}},
		"only a registration leads":   {{endpoint: other, cluster: 0xc2, list: at(other)}},
	} {
		p := newTestAPI(t, longTimeout).newPoll(t.Context(), Where{Data: 0xc1, Self: 7, Known: at(peer)})
		if _, got := p.markerSearch().unreadableMarkers(t.Context(), answers); len(got) > 0 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
