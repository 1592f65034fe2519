package etcdapi

import (
	"net/http"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

func TestLocateAtPeerPort(t *testing.T) {
	for name, c := range map[string]struct {
		response streamResponse
		isFound  bool
	}{
		"the member":                        {isReceiver, true},
		"another member behind a balancer":  {isOtherMember, false},
		"a proxy that has cached the list":  {streamResponse{http.StatusBadGateway, "no upstream"}, false},
		"a proxy that knows only its cache": {streamResponse{http.StatusNotFound, "not found"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			peer := peerOfTwo(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.response.text, c.response.status) })
			a := newTestAPI(t, longTimeout)
			m := joiner.Member{ID: 2, PeerURLs: []string{peer}, ClientURLs: []string{"http://127.9.9.2:2"}}
			cluster := a.prober.ask(t.Context(), endpoint{peerPort, peer}).cluster

			if got := a.Locate(t.Context(), cluster, m); (got == peer) != c.isFound {
				t.Errorf("found at %q, want it to be found: %t", got, c.isFound)
			}
			if got := a.Locate(t.Context(), cluster+1, m); got != "" {
				t.Errorf("a stranger with the same member ID is found at %q", got)
			}
		})
	}
}

// A member behind NAT advertises an address at which it does not listen.
func TestListensAt(t *testing.T) {
	for response, want := range map[streamResponse]bool{isReceiver: true, isOtherMember: false} {
		peer := peerOfTwo(t, func(w http.ResponseWriter, _ *http.Request) { http.Error(w, response.text, response.status) })
		m := joiner.Member{ID: 2, PeerURLs: []string{"http://127.9.9.2:2"}}
		addresses := []string{"127.9.9.3:2", strings.TrimPrefix(peer, "http://")}

		if got := newTestAPI(t, longTimeout).ListensAt(t.Context(), 1, m, addresses); got != want {
			t.Errorf("ListensAt() = %t for the response %q, want %t", got, response.text, want)
		}
	}
}
