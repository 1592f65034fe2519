package scenario

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/joiner"
)

// probeTimeout is the time by which a frozen member delays an observation.
const probeTimeout = time.Second

// NewAPI returns an etcdapi.API whose probe timeout is short by default. It is closed at the end of the test.
func NewAPI(t *testing.T, config etcdapi.Config) *etcdapi.API {
	t.Helper()
	config.ProbeTimeout = cmp.Or(config.ProbeTimeout, probeTimeout)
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

// Observe observes the cluster once, and logs how long that took.
func (w Observer) Observe() etcdapi.Snapshot {
	w.T.Helper()
	start := time.Now()
	s := w.API.Look(w.T.Context(), etcdapi.Where{Registered: []string{w.Peer}})
	w.T.Logf("the observation took %v", time.Since(start).Round(time.Millisecond))
	return s
}

// Cluster waits until exactly one cluster has a quorum, and returns it.
func (w Observer) Cluster() joiner.Cluster {
	w.T.Helper()
	return w.WaitFor("a cluster", func(joiner.Cluster) error { return nil })
}

// WaitFor observes until exactly one cluster has a quorum and wanted accepts it. A single observation can
// fail because of an election or a busy disk.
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

// EtcdAnswers maps etcd's errors to the simulator's names for them. Words is part of the error message in the
// v3 API, or the HTTP status in the v2 API.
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

// RequestV2 sends a request to etcd's v2 API, such as "PUT keys/a?value=1", and retries until it succeeds. A
// JSON body can follow after another space.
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
