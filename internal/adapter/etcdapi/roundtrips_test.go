package etcdapi

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// farAPI returns an API in a farNet.
func farAPI(t *testing.T, c *farCluster) *API {
	t.Helper()
	a, err := New(Config{Endpoints: []string{"10.0.0.1:2379", "10.0.0.2:2379"}})
	if err != nil {
		t.Fatal(err)
	}
	a.conns.resolved.open = c.net.dial
	t.Cleanup(a.Close)
	return a
}

// trips returns how many sequential round trips f takes.
func trips(f func()) int {
	start := time.Now()
	f()
	return int(time.Since(start) / trip)
}

// part is a step of a run, with the maximum number of sequential round trips that it may take. That
// includes the round trips between the members. The number does not depend on the machine.
type part struct {
	what string
	most int
	do   func() error
}

// checkTrips executes the parts, checks their round trips, and logs them as a row for docs/internals/performance.md.
func checkTrips(t *testing.T, what string, parts ...part) {
	t.Helper()
	total := 0
	for _, p := range parts {
		var err error
		n := trips(func() { err = p.do() })
		if total += n; err != nil || n > p.most {
			t.Errorf("%s: %d round trips, want at most %d: %v", p.what, n, p.most, err)
		}
	}
	t.Logf("| %s | %d round trips | | `%s` |", what, total, t.Name())
}

// farLock is the membership lock of a host that joins three members.
var farLock = joiner.Lock{Name: "n4", PeerURLs: []string{"http://10.0.0.4:2380"}, Purpose: joiner.ToJoin, Of: []joiner.ID{1, 2, 3}}

func underFar(i *joiner.Lock, seen ...joiner.ID) Under { return Under{Seen: seen, Lock: i} }

func TestRoundTripsOfReplace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		a := farAPI(t, c)
		c.freeze(3, true)
		var seen joiner.Cluster
		look := func() error { seen = a.Look(t.Context(), Where{}).Clusters[0]; return nil }
		if err := look(); err != nil { // waits for the frozen member
			t.Fatal(err)
		}

		intent := farLock
		checkTrips(t, "replace a dead member, beyond `--dead-after`",
			part{"the look at the end of the window", 4, look},
			part{"acquire the membership lock", 4, func() error { return a.Claim(t.Context(), farID, &intent) }},
			part{"remove the dead member", 4, func() error { return a.Remove(t.Context(), farID, seen.Members[2], underFar(&intent, 1, 2, 3)) }},
			part{"add this host", 4, func() error { return a.Add(t.Context(), farID, intent.PeerURLs, false, underFar(&intent, 1, 2)) }},
			part{"look again", 5, look},
			part{"delete the join record", 2, func() error { return a.Forget(t.Context(), farID, *seen.PendingJoin) }},
		)
		if len(seen.Members) != 3 || seen.Lock == nil || seen.Lock.Left == 0 {
			t.Errorf("at the end: %+v", seen)
		}
	})
}

// TestRoundTripsOfJoin includes the new connections.
func TestRoundTripsOfJoin(t *testing.T) {
	for _, c := range []struct{ members, first, again int }{{1, 8, 4}, {3, 8, 4}, {7, 10, 5}} {
		members := c.members
		t.Run(fmt.Sprint(members), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := farAPI(t, newFarCluster(t, members))
				var seen joiner.Cluster
				look := func() error { seen = a.Look(t.Context(), Where{}).Clusters[0]; return nil }
				intent := farLock
				var ids []joiner.ID
				for id := range members {
					ids = append(ids, joiner.ID(id+1))
				}

				intent.PeerURLs, intent.Of = []string{"http://10.0.0.9:2380"}, ids
				checkTrips(t, fmt.Sprint("join a cluster of ", members),
					part{"the first look", c.first, look},
					part{"acquire the membership lock", 4, func() error { return a.Claim(t.Context(), farID, &intent) }},
					part{"add this host", 4, func() error { return a.Add(t.Context(), farID, intent.PeerURLs, false, underFar(&intent, ids...)) }},
					part{"look again", c.again, look},
					part{"delete the join record", 2, func() error { return a.Forget(t.Context(), farID, *seen.PendingJoin) }},
				)
			})
		})
	}
}

// TestRoundTripsOfStart covers a host that has its data, and needs only one Look.
func TestRoundTripsOfStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		known := farAPI(t, c).Look(t.Context(), Where{}).Clusters[0].Members
		again := farAPI(t, c)
		checkTrips(t, "start a member that has its data", part{"look", 8, func() error { again.Look(t.Context(), Where{Data: farID, Self: 3, Known: known}); return nil }})
	})
}
