package maintain

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/testenv/hosttest"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

// fakeCluster is a cluster of three healthy voters, of which the first leads. The fake of each
// executor adds the requests that this executor sends.
type fakeCluster struct {
	joiner.Cluster
	disk joiner.Disk

	mu    sync.Mutex // protects calls
	calls []string
}

func newCluster() *fakeCluster {
	c := &fakeCluster{ID: 0xc1, API: "v3", Named: true, Leader: 1, disk: joiner.Disk{State: joiner.DiskFresh}}
	for i := range joiner.ID(3) {
		address := fmt.Sprintf("http://n%d.invalid", i+1)
		c.Members = append(c.Members, joiner.Member{
			ID: i + 1, Name: fmt.Sprintf("n%d", i+1), PeerURLs: []string{address + ":2380"}, ClientURLs: []string{address + ":2379"},
			Version: joiner.Version{Major: 3, Minor: 5},
			Health:  joiner.Health{Reached: address + ":2379", Following: true, QuorumConfirmed: true},
			Details: joiner.Details{Version: "3.5.35", DBSize: 95, DBQuota: 100},
		})
	}
	return c
}

// runsHere makes the first member run on this host.
func (c *fakeCluster) runsHere() {
	c.disk = joiner.Disk{State: joiner.DiskData, Running: true, ClusterID: c.ID, MemberID: 1}
}

func (c *fakeCluster) Observe(context.Context) (joiner.Observation, error) {
	seen := c.Cluster
	seen.Members = slices.Clone(c.Members)
	return joiner.Observation{Disk: c.disk, Clusters: []joiner.Cluster{seen}}, nil
}

func (c *fakeCluster) record(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.calls = append(c.calls, fmt.Sprintf(format, args...))
}

// wantCalls checks the recorded calls. Repetitions of a call count as one.
func (c *fakeCluster) wantCalls(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(slices.Compact(slices.Clone(c.calls)), ", "); got != want {
		t.Errorf("the calls are\n%s\nwant\n%s", got, want)
	}
}

// newRun returns a run whose host has no connection.
func newRun() *Run {
	log := logrus.New()
	log.SetOutput(io.Discard)
	h, err := host.New(settings.Settings{}, logging.NewReporter(log), host.Options{Parts: new(host.Parts)})
	if err != nil {
		panic(err)
	}

	h.Close()
	h.Options().Parts.Connections = host.Connections{
		Store:     func(joiner.ID) etcdapi.Store { return listedKeys{} },
		NewProber: h.API().NewProber,
	}
	return &Run{Host: h, tasks: tasks}
}

func partsOf(r *Run) *host.Parts { return r.Host.Options().Parts }

// sharesObservation gives a run the shared observation, but makes a new one each time.
func sharesObservation(ctx context.Context, r *Run) {
	r.observation = func() (joiner.Observation, error) {
		_, o, err := r.observe(ctx)
		return o, err
	}
}

func (c *fakeCluster) observeStatus(ctx context.Context) (joiner.Status, joiner.Observation, error) {
	return hosttest.WithStatus(joiner.Policy{}, c.Observe)(ctx)
}

// listedKeys is a store that lists its keys, and finds none by its name.
type listedKeys struct {
	etcdapi.Store
	keys []etcdapi.Key
}

func (s listedKeys) List(context.Context, string) ([]etcdapi.Key, error) { return s.keys, nil }

func (listedKeys) Get(context.Context, string) (etcdapi.Key, error) { return etcdapi.Key{}, nil }

// wantError checks that err contains a text, or that it is nil if the text is "".
func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}
