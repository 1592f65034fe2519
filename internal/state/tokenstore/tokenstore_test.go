package tokenstore

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/buckettoken"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// newToken creates a token of three, and returns its objects.
func newToken(t *testing.T, s3 *fakes3.Server) *bucket.Store {
	t.Helper()
	at, err := Create(t.Context(), s3.Store(t, "etcd"), 3)
	if err != nil {
		t.Fatal(err)
	}
	return s3.Store(t, at.Prefix)
}

func open(t *testing.T, store *bucket.Store) *Source {
	t.Helper()
	source, err := Open(store)
	if err != nil {
		t.Fatal(err)
	}
	return source
}

// emptyHost is a host without data, in a network in which no etcd has started yet.
type emptyHost struct {
	*Source
	record *joiner.BootstrapRecord
	stop   context.CancelFunc
}

func (h *emptyHost) Observe(ctx context.Context) (joiner.Observation, error) {
	return joiner.Observation{Disk: joiner.Disk{State: joiner.DiskFresh, Record: h.record}, Discovery: h.Look(ctx)}, nil
}

func (h *emptyHost) Do(ctx context.Context, plan joiner.Plan) error {
	if plan.Step == joiner.StepRegister {
		err := h.Register(ctx, *plan.Entry)
		h.record.Registered = h.record.Registered || err == nil
		return err
	}
	id, err := joiner.ParseID(plan.Entry.Key)
	h.record = &joiner.BootstrapRecord{Token: h.ref.URL, MemberID: id}
	return err
}

func (h *emptyHost) Decided(joiner.Decision) {}

// Report ends the run of a host that waits for the cluster of the others.
func (h *emptyHost) Report(plan joiner.Plan) {
	if strings.Contains(plan.Text, "this host is not one of them") {
		h.stop()
	}
}

func (h *emptyHost) Wait(ctx context.Context, d time.Duration) bool { return sleep.For(ctx, d) }

// unreliable denies the first requests, as a new role does, and then lets every fifth one fail.
func unreliable() fakes3.Fault {
	var requests atomic.Int64
	return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		switch n := rand.N(15); {
		case requests.Add(1) < 25:
			fakes3.Status(http.StatusForbidden, "AccessDenied")(w, r, server)
		case n == 0:
			fakes3.LoseReply(w, r, server)
		case n == 1:
			fakes3.Status(http.StatusConflict, "ConditionalRequestConflict")(w, r, server)
		case n == 2:
			fakes3.Status(http.StatusServiceUnavailable, "SlowDown")(w, r, server)
		default:
			server.ServeHTTP(w, r)
		}
	}
}

// TestRace lets twenty hosts race for a token of three. The rounds mostly wait, so ten run at a time.
func TestRace(t *testing.T) {
	rounds := 50
	if testing.Short() {
		rounds = 3
	}

	var all sync.WaitGroup
	running := make(chan struct{}, 10)
	for round := range rounds {
		running <- struct{}{}
		all.Go(func() {
			defer func() { <-running }()
			t.Run(fmt.Sprint(round), raceForToken)
		})
	}

	all.Wait()
}

func raceForToken(t *testing.T) {
	s3 := fakes3.Start(t)
	store := newToken(t, s3)
	s3.SetFault(unreliable())
	plans := make([]joiner.Plan, 20)
	var hosts sync.WaitGroup
	for i := range plans {
		ctx, stop := context.WithCancel(t.Context())
		h := &emptyHost{Source: open(t, store), stop: stop}
		p := joiner.Policy{
			Name: fmt.Sprint("n", i), PeerURLs: []string{fmt.Sprintf("http://10.0.0.%d:2380", i+1)}, DataDir: "data",
			Strategy: joiner.Prune, Group: true, Size: joiner.SizeOfDiscovery, Announces: true,
		}
		hosts.Go(func() {
			defer stop()
			plans[i], _ = joiner.Run(ctx, p, h)
		})
	}

	hosts.Wait()
	var started, lists []string
	for _, plan := range plans {
		switch {
		case plan.Config != nil:
			started, lists = append(started, plan.Config.Name), append(lists, fmt.Sprint(plan.Config.InitialCluster))
		case plan.Exit != joiner.ExitNotNow:
			t.Errorf("a host does not wait: %s", plan.Text)
		}
	}

	if len(started) != 3 || len(slices.Compact(lists)) != 1 {
		t.Errorf("the hosts %q bootstrap %q", started, lists)
	}
}

func TestCreateTestsTheStore(t *testing.T) {
	ignore := func(header string) fakes3.Fault {
		return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			r.Header.Del(header)
			server.ServeHTTP(w, r)
		}
	}

	onWrites := func(fault fakes3.Fault) fakes3.Fault {
		return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			if r.Method == http.MethodPut {
				fault(w, r, server)
			} else {
				server.ServeHTTP(w, r)
			}
		}
	}

	for name, c := range map[string]struct {
		fault fakes3.Fault
		want  string
	}{
		"ignores If-None-Match": {ignore("If-None-Match"), "If-None-Match: more than one"},
		"ignores If-Match":      {ignore("If-Match"), "If-Match: more than one"},
		"rejects conditions":    {onWrites(fakes3.Status(http.StatusNotImplemented, "NotImplemented")), "none of 8"},
		"fails all conditions":  {onWrites(fakes3.Status(http.StatusPreconditionFailed, "PreconditionFailed")), "none of 8"},
		"is read-only":          {onWrites(fakes3.Status(http.StatusForbidden, "AccessDenied")), "AccessDenied"},
		"retries a lost reply": {onWrites(func(w http.ResponseWriter, r *http.Request, server http.Handler) {
			server.ServeHTTP(httptest.NewRecorder(), r)
			fakes3.Status(http.StatusPreconditionFailed, "PreconditionFailed")(w, r, server)
		}), "<nil>"},
	} {
		s3 := fakes3.Start(t)
		s3.SetFault(c.fault)
		_, err := Create(t.Context(), s3.Store(t, "etcd"), 3)
		if !strings.Contains(fmt.Sprint(err), c.want) || errors.Is(err, ErrUnsafeStore) != strings.Contains(c.want, "one") {
			t.Errorf("a store that %s: %v", name, err)
		}
	}
}

// TestOnlySnapshotsAreLeft sets the token back, and keeps only the snapshots. A member must not take a slot then.
func TestOnlySnapshotsAreLeft(t *testing.T) {
	store := newToken(t, fakes3.Start(t))
	source := open(t, store)
	put := func(name, content string) {
		t.Helper()
		if err := store.Put(t.Context(), name, []byte(content)); err != nil {
			t.Fatal(err)
		}
	}

	put("snapshots/a.db.age", "encrypted")
	if d := source.Look(t.Context()); d.Error == "" {
		t.Errorf("the token looks unused: %+v", d)
	}

	put("snapshots/a.db.age.json", `{"payload":"{\"cluster\":\"9\",\"origin\":\"7\"}"}`)
	put(buckettoken.TokenObject, "garbage")
	if d := source.Look(t.Context()); d.Error != "" || d.Origin() != 7 {
		t.Errorf("the token does not lead to the origin of the snapshot: %+v", d)
	}

	member := joiner.Registration("a", []string{"https://a:2380"}, source.ref.URL)
	if err := source.Register(t.Context(), member); err != nil {
		t.Fatal(err)
	}

	state, err := source.Read(t.Context())
	if err != nil || state.NeedsRepair(7) || state.Discovery().Entries[3] != member {
		t.Errorf("after a registration: %+v, %v", state.Token, err)
	}
}
