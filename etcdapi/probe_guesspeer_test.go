package etcdapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// TestGuessPeer: an etcd that starts without a quorum answers only on its peer port, so a thorough Look
// asks that port too. Answers of another etcd on the same host are ignored, and a port that does not answer
// is not reported as a failure.
func TestGuessPeer(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for half a second")
	}
	t.Parallel()
	silent := httptest.NewServer(neverAnswers(t))
	t.Cleanup(silent.Close)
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
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var list string
			peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { say("c1", list)(w, r) }))
			defer peer.Close()
			list = fmt.Sprintf(`[{"id":1,"name":"one","peerURLs":[%q],"clientURLs":[%q]}]`, strings.Replace(c.peer, "PEER", peer.URL, 1), c.client)
			a := newTestAPI(t, 500*time.Millisecond, silent.URL)
			a.thorough, a.peerPort = c.thorough, portOf(t, peer.URL)
			s := a.Look(t.Context(), Where{})
			if seen := len(s.Views) == 1 && s.Views[0].From == peer.URL; seen != c.seen || len(s.Clusters) != 0 {
				t.Errorf("views %+v, clusters %+v", s.Views, s.Clusters)
			}
		})
	}
	t.Run("nothing", func(t *testing.T) {
		t.Parallel()
		a := newTestAPI(t, 500*time.Millisecond, silent.URL)
		a.thorough, a.peerPort = true, 1
		if s := a.Look(t.Context(), Where{}); len(s.Failures) != 1 || s.Failures[0].URL != silent.URL {
			t.Errorf("failures %+v", s.Failures)
		}
	})
}
