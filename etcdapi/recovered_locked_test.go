package etcdapi

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestLockedOut has a peer port of cluster c1 that lists member 1 alone. TestLeftBehindLocked of e2e
// has real servers.
func TestLockedOut(t *testing.T) {
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set(clusterHeader, "c1")
		fmt.Fprintf(w, `[{"id":1,"peerURLs":["http://%s"]}]`, r.Host)
	}))
	defer peer.Close()
	client := endpoint{clientPort, "http://127.0.0.1:1"}
	known := []joiner.Member{{ID: 1, PeerURLs: []string{peer.URL}, ClientURLs: []string{client.url}}}
	for name, c := range map[string]struct {
		data, self joiner.ID
		err        error
		unread     bool
	}{
		"no user":                  {0xc1, 7, errWantsUser, true},
		"the password is not sent": {0xc1, 7, errUntrusted, true},
		"it has just started":      {0xc1, 7, errors.New("no complete answer"), false},
		"it lists this host":       {0xc1, 1, errWantsUser, false},
		"another cluster":          {0xc2, 7, errWantsUser, false},
	} {
		l := newProbe(t.Context(), newTestAPI(t, patient), Where{Data: c.data, Self: c.self, Known: known})
		got := l.lockedOut(t.Context(), []answer{{endpoint: client, err: c.err}})
		if len(got) > 0 != c.unread || c.unread && (got[0].From.URL != peer.URL || got[0].From.Member != 1 || got[0].Unread != c.err.Error()) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
