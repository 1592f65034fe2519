package host

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/etcdapi"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestAwaitStatus: status probes again only if that may yield more information, and only for a short time.
func TestAwaitStatus(t *testing.T) {
	cluster := func(h joiner.Health) joiner.Observation {
		c := statusCluster()
		c.Members = c.Members[:2]
		c.Members[1].Health = h
		return joiner.Observation{Clusters: []joiner.Cluster{c}}
	}

	follows, lags, stands := cluster(joiner.Health{Following: true}), cluster(joiner.Health{Match: 60}), cluster(joiner.Health{Match: 60, Stalled: second})
	c := statusCluster()
	view := joiner.Observation{Views: []joiner.View{{From: c.From, ClusterID: c.ID, Members: c.Members}}}
	locked := view
	locked.Failures = []joiner.Failure{{URL: c.From, Error: "who are you", Denied: joiner.AuthRequired}}
	broken := errors.New("no data dir")
	for _, c := range []struct {
		name   string
		probes []joiner.Observation // the last one repeats
		p      joiner.Policy
		want   int
		err    error
	}{
		{"all follow", []joiner.Observation{follows}, joiner.Policy{}, 1, nil},
		{"one comes in a moment", []joiner.Observation{lags, follows}, joiner.Policy{}, 2, nil},
		{"one stands still", []joiner.Observation{lags, stands}, joiner.Policy{}, 2, nil},
		{"one is slow for ever", []joiner.Observation{lags}, joiner.Policy{}, 8, nil},
		{"an election", []joiner.Observation{view, view, follows}, joiner.Policy{Endpoints: true}, 3, nil},
		{"no quorum", []joiner.Observation{view}, joiner.Policy{Endpoints: true}, 8, nil},
		{"no answer", []joiner.Observation{{}}, joiner.Policy{Endpoints: true}, 8, nil},
		{"nothing is configured", []joiner.Observation{{}}, joiner.Policy{}, 1, nil},
		{"not let in", []joiner.Observation{locked}, joiner.Policy{Endpoints: true}, 1, nil},
		{"nothing can be looked at", []joiner.Observation{follows}, joiner.Policy{}, 1, broken},
	} {
		synctest.Test(t, func(t *testing.T) {
			probes := 0
			start := time.Now()
			_, _, err := AwaitStatus(t.Context(), c.p, withStatus(c.p, func(context.Context) (joiner.Observation, error) {
				probes++
				return c.probes[min(probes, len(c.probes))-1], c.err
			}))
			if probes != c.want || !errors.Is(err, c.err) || time.Since(start) > StatusTimeout+RetryPause {
				t.Errorf("%s: probed %d times in %s, want %d: %v", c.name, probes, time.Since(start), c.want, err)
			}
		})
	}
}

// TestAwaitStatusStopsOnASignal: a signal stops the probing.
func TestAwaitStatusStopsOnASignal(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	probes := 0
	_, _, err := AwaitStatus(ctx, joiner.Policy{Endpoints: true}, withStatus(joiner.Policy{Endpoints: true}, func(context.Context) (joiner.Observation, error) {
		probes++
		cancel()
		return joiner.Observation{}, nil
	}))
	if probes != 1 || err != nil {
		t.Errorf("probed %d times: %v", probes, err)
	}
}

func TestStatusExit(t *testing.T) {
	foreign := func(_ *joiner.Cluster, o *joiner.Observation) {
		o.Disk = joiner.Disk{State: joiner.DiskData, ClusterID: 0xc2, MemberID: 1}
	}

	both := func(c *joiner.Cluster, o *joiner.Observation) { voters(3, 3)(c, o); foreign(c, o) }
	for _, c := range []struct {
		name       string
		p          joiner.Policy
		o          joiner.Observation
		s          joiner.Status
		code, stop int
	}{
		{"three", joiner.Policy{}, joiner.Observation{}, statusOf(voters(3, 3)), 0, 0},
		{"two of three", joiner.Policy{}, joiner.Observation{}, statusOf(voters(3, 2)), 3, 3},
		{"one", joiner.Policy{}, joiner.Observation{}, statusOf(voters(1, 1)), 3, 3},
		{"one, and this host is no member", joiner.Policy{}, joiner.Observation{}, withoutSelf(statusOf(voters(1, 1))), 3, 0},
		{"foreign data", joiner.Policy{}, joiner.Observation{}, statusOf(both), 78, 78},
		{"no member answers", joiner.Policy{Endpoints: true}, joiner.Observation{}, joiner.Status{}, 75, 75},
		{"not configured", joiner.Policy{}, joiner.Observation{}, joiner.Status{}, 6, 6},
	} {
		for i, ends := range [2]func(joiner.Status) error{ExitIfFragile, ExitUnlessCanStop} {
			code, want := 0, [2]int{c.code, c.stop}[i]
			if err, failed := cmp.Or(RequireQuorum(c.p, c.o, c.s), ends(c.s)).(*exit.Error); failed {
				code = err.Code
			}
			if code != want {
				t.Errorf("%s: got %d, want %d", c.name, code, want)
			}
		}
	}
}

func withoutSelf(s joiner.Status) joiner.Status {
	s.Self = 0
	return s
}

// TestWatch: the watch probes at most twelve times a minute. After a signal, it exits with the status of the last
// complete probe.
func TestWatch(t *testing.T) {
	see := func(healthy int) joiner.Observation {
		c := statusCluster()
		voters(3, healthy)(&c, nil)
		return joiner.Observation{Clusters: []joiner.Cluster{c}}
	}

	for _, c := range []struct {
		name   string
		probes []joiner.Observation // the last one repeats
		cut    int                  // the probe that the signal interrupts
		shown  int
		code   int
	}{
		{"a voter is missing", []joiner.Observation{see(2)}, 0, 12, exit.CodeFragile},
		{"all are healthy", []joiner.Observation{see(3)}, 0, 6, 0},
		{"a voter fails", []joiner.Observation{see(3), see(3), see(2)}, 4, 3, exit.CodeFragile},
		{"during the first probe", []joiner.Observation{see(3)}, 1, 0, joiner.ExitNotNow},
		{"during the second probe", []joiner.Observation{see(2), {}}, 2, 1, exit.CodeFragile},
		{"nothing is configured", []joiner.Observation{{}}, 0, 1, joiner.ExitNotConfigured},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute-1)
			defer cancel()
			probes, shown := 0, 0
			err := Watch(ctx, joiner.Policy{}, withStatus(joiner.Policy{}, func(context.Context) (joiner.Observation, error) {
				if probes++; probes == c.cut {
					cancel()
				}
				return c.probes[min(probes, len(c.probes))-1], nil
			}), ExitIfFragile, func(joiner.Status, error) error { shown++; return nil })
			if shown != c.shown || exit.Code(err) != c.code {
				t.Errorf("%s: shown %d times, want %d; exit code %d, want %d", c.name, shown, c.shown, exit.Code(err), c.code)
			}
		})
	}
}

const second = joiner.Duration(time.Second)

// statusCluster has one member of each kind.
func statusCluster() joiner.Cluster {
	url := func(n string) []string { return []string{"http://10.0.0." + n + ":2380"} }
	client := func(n string) []string { return []string{"http://10.0.0." + n + ":2379"} }
	return joiner.Cluster{ID: 0xc1, Named: true, From: "http://10.0.0.1:2379", API: "v3", Version: joiner.Version{Major: 3, Minor: 6}, Leader: 1, Term: 7, Members: []joiner.Member{
		{ID: 1, Name: "n1", PeerURLs: url("1"), ClientURLs: client("1"), Version: joiner.Version{Major: 3, Minor: 6},
			Details: joiner.Details{Version: "3.6.11", DBSize: 25_300_000, DBInUse: 10_100_000, Committed: 110, Applied: 110},
			Health:  joiner.Health{Reached: "http://10.0.0.1:2379", Match: 100, Following: true}},
		{ID: 2, Name: "n2\x1b[31m\u009b", PeerURLs: url("2"), ClientURLs: client("2"), Alarms: []string{"NOSPACE"},
			Health: joiner.Health{Match: 60, Unreachable: 2 * second, Stalled: 2 * second}},
		{ID: 3, PeerURLs: url("3"), Learner: true},
	}}
}

// statusOf returns the status of a cluster for host 1, which has no data.
func statusOf(change func(*joiner.Cluster, *joiner.Observation)) joiner.Status {
	c, o := statusCluster(), joiner.Observation{}
	if change != nil {
		change(&c, &o)
	}
	if c.ID != 0 {
		o.Clusters = []joiner.Cluster{c}
	}
	s, _ := joiner.StatusOf(joiner.Policy{PeerURLs: []string{"http://10.0.0.1:2380"}, Announces: true}, o)
	return s
}

// voters makes a cluster of n voters, with some of them healthy.
func voters(n, healthy int) func(*joiner.Cluster, *joiner.Observation) {
	return func(c *joiner.Cluster, _ *joiner.Observation) {
		one := c.Members[0]
		c.Members = nil
		for i := range n {
			one.ID, one.Health.Following = joiner.ID(i+1), i < healthy
			c.Members = append(c.Members, one)
		}
	}
}

func TestClocksOfOtherMembersThatAnswer(t *testing.T) {
	up := joiner.Health{Reached: laterPeer}
	s := joiner.Status{Self: 1}
	s.Cluster.Members = []joiner.Member{{ID: 1, Health: up}, {ID: 2, Health: up}, {ID: 3}, {ID: 4, Health: up}}
	vitals := func(_ context.Context, m joiner.Member) (etcdapi.HealthSample, error) {
		if m.ID == 4 {
			return etcdapi.HealthSample{}, errors.New("injected")
		}
		return etcdapi.HealthSample{ClockAhead: time.Second}, nil
	}

	if got, want := Clocks(t.Context(), vitals, s), (map[joiner.ID]time.Duration{2: time.Second}); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
