package scenario

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// probeTimeout is the time that a frozen member adds to a Look.
const probeTimeout = time.Second

func NewAPI(t *testing.T, config etcdapi.Config) *etcdapi.API {
	t.Helper()
	config.ProbeTimeout = probeTimeout
	api, err := etcdapi.New(config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(api.Close)
	return api
}

// Observer observes a cluster through one of its peer URLs.
type Observer struct {
	T    *testing.T
	Lab  *cluster.Lab
	API  *etcdapi.API
	Peer string
}

func (w Observer) Observe() etcdapi.Snapshot {
	w.T.Helper()
	start := time.Now()
	s := w.API.Look(w.T.Context(), etcdapi.Where{Registered: []string{w.Peer}})
	w.T.Logf("Look took %v", time.Since(start).Round(time.Millisecond))
	return s
}

// Cluster returns the only cluster with a quorum.
func (w Observer) Cluster() joiner.Cluster {
	w.T.Helper()
	return w.WaitFor("a cluster", func(joiner.Cluster) error { return nil })
}

// WaitFor looks until the only cluster with a quorum is as wanted. A single look may fail
// because of an election or a busy disk.
func (w Observer) WaitFor(what string, wanted func(joiner.Cluster) error) (c joiner.Cluster) {
	w.T.Helper()
	w.Lab.WaitFor(what, func(context.Context) error {
		s := w.Observe()
		if len(s.Clusters) != 1 {
			return fmt.Errorf("%d clusters with a quorum in %+v", len(s.Clusters), s)
		}
		if c = s.Clusters[0]; c.ProgressUnknown != "" {
			return fmt.Errorf("the progress of the leader is unknown: %s", c.ProgressUnknown)
		}
		return wanted(c)
	})
	return c
}

// EtcdAnswers maps texts from etcd's answers to verdicts: messages for v3, status codes for
// RequestV2.
var EtcdAnswers = []struct{ Words, Verdict string }{
	{"unhealthy cluster", "unhealthy"},
	{"not enough started members", "few"},
	{"too many learner members", "many"},
	{"in sync with leader", "notready"},
	{"can only promote a learner", "voter"},
	{"Peer URLs already exists", "exists"},
	{"409 Conflict", "exists"},
	{"member not found", "notfound"},
	{"404 Not Found", "notfound"},
	{"410 Gone", "removed"},
	{"context deadline exceeded", "timeout"},
	{"request timed out", "timeout"},
	{"no leader", "timeout"},
}

// RequestV2 sends a request of the API RequestV2, such as "PUT keys/a?value=1". A JSON body may follow.
func (s *Scenario) RequestV2(h *cluster.Host, request string) {
	s.Helper()
	words := append(strings.SplitN(request, " ", 3), "")
	s.Lab.WaitFor(request, func(ctx context.Context) error {
		r, err := http.NewRequestWithContext(ctx, words[0], h.ClientURL()+"/v2/"+words[1], strings.NewReader(words[2]))
		if err != nil {
			return err
		}
		res, err := http.DefaultClient.Do(r)
		if err != nil {
			return err
		}
		if res.Body.Close(); res.StatusCode >= 300 {
			return fmt.Errorf("status %s", res.Status)
		}
		return nil
	})
}
