package etcdapi

import (
	"fmt"
	"net/http"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// TestResumeHardlyWaits: a host whose member is listed by a quorum does not wait for an address that does
// not answer. Any other host waits for it.
func TestResumeHardlyWaits(t *testing.T) {
	for name, c := range map[string]struct {
		learner bool // there is a single voter
		members int  // the last one is this host
		change  func(*farCluster, *Where)
		want    time.Duration
	}{
		"three voters":                         {members: 3, want: resumeTimeout},
		"a single voter":                       {members: 2, learner: true, want: resumeTimeout},
		"a voter that is not in the data":      {members: 2, learner: true, change: func(_ *farCluster, w *Where) { w.Known = w.Known[1:] }, want: defaultProbeTimeout},
		"voters that are not in the data":      {members: 3, change: func(_ *farCluster, w *Where) { w.Known = w.Known[2:] }, want: defaultProbeTimeout},
		"another decision":                     {members: 3, change: func(_ *farCluster, w *Where) { w.Resumes = false }, want: defaultProbeTimeout},
		"not a member any more":                {members: 3, change: func(c *farCluster, _ *Where) { c.members = c.members[:2] }, want: defaultProbeTimeout},
		"a member that moved":                  {members: 3, change: func(c *farCluster, _ *Where) { c.members[2].PeerURLs = []string{"http://10.0.0.8:2380"} }, want: defaultProbeTimeout},
		"a member that follows, but is silent": {members: 5, change: func(c *farCluster, _ *Where) { c.partition(2) }, want: defaultProbeTimeout},
		"a frozen member":                      {members: 5, change: func(c *farCluster, _ *Where) { c.freeze(2, true) }, want: catchUpTime + 6*time.Millisecond},
		"no quorum":                            {members: 2, want: defaultProbeTimeout},
		"this host alone":                      {members: 1, want: defaultProbeTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFarCluster(t, c.members)
				f.net.trip = time.Millisecond
				f.members[c.members-1].IsLearner = c.learner
				a, where := f.resuming(t, uint64(c.members))
				if c.change != nil {
					c.change(f, &where)
				}
				start := time.Now()
				a.Look(t.Context(), where)
				if took := time.Since(start); took != c.want {
					t.Errorf("it takes %s, want %s", took, c.want)
				}
			})
		})
	}
}

func TestThoroughPollWaitsOnceForFormerHost(t *testing.T) {
	for name, c := range map[string]struct {
		change     func(*farCluster, *Where)
		waitsAgain bool
	}{
		"a former host":                {change: func(*farCluster, *Where) {}},
		"a silent member":              {change: func(c *farCluster, _ *Where) { c.partition(2) }, waitsAgain: true},
		"a host whose etcd is stopped": {change: func(_ *farCluster, w *Where) { w.Running, w.Resumes = false, false }, waitsAgain: true},
		"a member that resumes":        {change: func(_ *farCluster, w *Where) { w.Running = false }},
		"the data of another cluster":  {change: func(_ *farCluster, w *Where) { w.Data++ }, waitsAgain: true},
		"a host that the data lists": {change: func(_ *farCluster, w *Where) {
			w.Known = append(w.Known, joiner.Member{ID: 9, PeerURLs: w.Registered[len(w.Registered)-1:]})
		}, waitsAgain: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFarCluster(t, 5)
				f.net.trip = time.Millisecond
				a, where := f.resuming(t, 5)
				a.thorough = true
				where.Running = true
				c.change(f, &where)
				waits := func() bool {
					start := time.Now()
					a.Look(t.Context(), where)
					return time.Since(start) >= defaultProbeTimeout
				}

				if !waits() {
					t.Error("the first poll has not waited for the timeout")
				}

				if got := waits(); got != c.waitsAgain {
					t.Errorf("the second poll waits for the timeout: %t, want %t", got, c.waitsAgain)
				}
			})
		})
	}
}

// partition makes a member unreachable from this host.
func (c *farCluster) partition(id uint64) {
	for _, port := range []string{":2379", ":2380"} {
		c.net.freeze(farHost(id)+port, true)
	}
}

// resuming stops the etcd of a member, and returns the API and the Where that its host would use for Look. One of the
// registered addresses does not answer.
func (c *farCluster) resuming(t *testing.T, id uint64) (*API, Where) {
	t.Helper()
	own := farMember(id).PeerURLs
	a, err := New(Config{Own: own})
	if err != nil {
		t.Fatal(err)
	}

	a.conns.resolved.open = c.net.dial
	t.Cleanup(a.Close)
	where := Where{Data: farID, Self: joiner.ID(id), Resumes: true}
	for _, m := range c.members {
		where.Registered = append(where.Registered, m.PeerURLs...)
		where.Known = append(where.Known, joiner.Member{ID: joiner.ID(m.ID), PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs})
	}

	c.dead[id], c.stopped = true, c.index
	delete(c.net.listeners, farHost(id)+":2379")
	delete(c.net.listeners, farHost(id)+":2380")
	const gone = "10.0.9.9"
	for _, port := range []string{":2379", ":2380"} {
		c.net.serve(t, gone+port, http.NotFoundHandler(), nil)
		c.net.freeze(gone+port, true)
	}

	where.Registered = append(where.Registered, "http://"+gone+":2380")
	return a, where
}

func TestOperationDoesNotWaitForFormerHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarCluster(t, 5)
		f.net.trip = time.Millisecond
		a, where := f.resuming(t, 5)
		a.thorough = true
		where.Running = true
		where.OnlyMembers = true

		start := time.Now()
		a.Look(t.Context(), where)
		if took := time.Since(start); took >= defaultProbeTimeout {
			t.Errorf("the poll has taken %s", took)
		}
	})
}

func TestSlowMembersGetMoreTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarCluster(t, 3)
		f.net.trip = defaultProbeTimeout * 3 / 5
		a, where := f.resuming(t, 3)
		where.SlowTimeout = 5 * defaultProbeTimeout

		if s := a.Look(t.Context(), where); len(s.Clusters) != 1 {
			t.Errorf("no quorum was found: %v", s.Failures)
		}
		if got := a.conns.timeout(); got != where.SlowTimeout {
			t.Errorf("later requests get %s, want %s", got, where.SlowTimeout)
		}
	})
}

func TestMemberThatHasDisconnectedIsNotMissing(t *testing.T) {
	m := joiner.Member{ID: 1, ClientURLs: []string{"http://10.0.0.1:2379"}}
	port := parseEndpoints(clientPort, m.ClientURLs)[0]
	failed := answer{endpoint: port, err: fmt.Errorf("status: %w", status.Error(codes.Unavailable, "connection error"))}

	for dialed, want := range map[string]bool{"10.0.0.1": true, "": false} {
		resolved := &dialedIPs{ipOf: map[string]string{port.address(): dialed}}
		f := findings{answers: []answer{failed}, targets: &targets{resolved: resolved}}
		if got := f.hasHeardFromHostOf(m); got != want {
			t.Errorf("after a connection to %q: got %t, want %t", dialed, got, want)
		}
	}
}

func TestFrozenMemberBesideAPromptQuorumGetsNoMoreTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFarCluster(t, 5)
		f.net.trip = time.Millisecond
		a, where := f.resuming(t, 5)
		a.thorough = true
		f.partition(2)
		a.Look(t.Context(), where)

		where.SlowTimeout = 5 * defaultProbeTimeout
		a.Look(t.Context(), where)

		if got := a.conns.timeout(); got != defaultProbeTimeout {
			t.Errorf("later requests get %s, want %s", got, defaultProbeTimeout)
		}
	})
}

func TestMemberWithABacklogCountsAsSlow(t *testing.T) {
	for _, sent := range []error{rpctypes.ErrTooManyRequests, rpctypes.ErrGRPCRequestTooManyRequests} {
		var ans answer
		ans.quorumErr = alarmResult{err: sent}.addTo(t.Context(), &ans)
		if !ans.ranOutOfTime() {
			t.Errorf("%v does not count as slow", ans.quorumErr)
		}
	}

	if full := (answer{quorumErr: rpctypes.ErrGRPCNoSpace}); full.ranOutOfTime() {
		t.Error("a full database, which has the same status code, counts as slow")
	}
}

func TestRequestOnADroppedConnectionCountsAsSlow(t *testing.T) {
	closed := fmt.Errorf("status: %w", status.Error(codes.Canceled, "grpc: the client connection is closing"))
	for name, c := range map[string]struct {
		answer answer
		want   bool
	}{
		"during the status":       {answer{err: closed}, true},
		"during the confirmation": {answer{quorumErr: closed}, true},
		"refused":                 {answer{err: syscall.ECONNREFUSED}, false},
		"no leader":               {answer{quorumErr: errNoLeader}, false},
	} {
		if got := c.answer.ranOutOfTime(); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
