package etcdapi

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestThawIsNoticed lets a frozen member answer for a moment, at many different times: both during a Look and between
// two Looks. The answer must always be noticed.
func TestThawIsNoticed(t *testing.T) {
	if testing.Short() {
		t.Skip("NOT TESTED with -short: waits for seconds")
	}

	const window, pauses = 6 * time.Second, 900 * time.Millisecond
	for at := 3 * time.Second; at < window; at += 70 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			c := newFarCluster(t, 3)
			a := farAPI(t, c)
			c.freeze(3, true)
			start := time.Now()
			thaw := time.AfterFunc(at, func() { c.freeze(3, false) })
			time.AfterFunc(at+trip, func() { c.freeze(3, true) })
			defer thaw.Stop()
			answered := false
			for time.Since(start) < window {
				answered = answered || farLook(t, a).Members[2].Health.Reached != ""
				time.Sleep(pauses)
			}

			last := farLook(t, a).Members[2].Health
			if answered = answered || last.Reached != ""; !answered || time.Duration(last.Unreachable) > time.Since(start)-at {
				t.Errorf("a thaw after %s: answered %v, unreachable for %s", at, answered, last.Unreachable)
			}
		})
	}
}

// TestUnreachableSinceAsked: the first Look waits for a member that does not answer. The member counts as
// unreachable from the moment at which it was asked. Later Looks do not wait.
func TestUnreachableSinceAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		a := farAPI(t, c)
		c.freeze(3, true)
		start := time.Now()
		first := farLook(t, a).Members[2].Health
		took := time.Since(start)
		if took < defaultProbeTimeout || time.Duration(first.Unreachable) < defaultProbeTimeout || first.Stalled != 0 {
			t.Errorf("the first Look takes %s: %+v", took, first)
		}

		if n := trips(func() { farLook(t, a) }); n > 5 {
			t.Errorf("the second Look takes %d round trips", n)
		}

		if h := farLook(t, a).Members[2].Health; time.Duration(h.Stalled) < took-10*trip || time.Duration(h.Stalled) > time.Since(start) {
			t.Errorf("stalled for %s after %s", h.Stalled, time.Since(start))
		}
	})
}

func farLook(t *testing.T, a *API) joiner.Cluster {
	t.Helper()
	s := a.Look(t.Context(), Where{})
	if len(s.Clusters) != 1 || len(s.Clusters[0].Members) != 3 {
		t.Fatalf("saw %+v", s)
	}
	return s.Clusters[0]
}

// TestAnsweringMemberIsNotRemoved: a dead member answers again after the last Look. It is not removed.
func TestAnsweringMemberIsNotRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		a := farAPI(t, c)
		c.freeze(3, true)
		m := farLook(t, a).Members[2]
		c.freeze(3, false)
		time.Sleep(5 * trip)
		if err := a.Remove(t.Context(), farID, m, Under{}); err == nil {
			t.Error("removed a member that answers")
		}
		farLook(t, a) // it is still there
	})
}

// TestListeningMemberIsNotRemoved: a dead member refused connections in the last Look, and is started right before its
// removal. It is not removed, even if its etcd does not answer yet.
func TestListeningMemberIsNotRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		a := farAPI(t, c)
		up := c.net.close(farHost(3)+":2379", farHost(3)+":2380")
		m := farLook(t, a).Members[2]
		if !m.Health.Refused {
			t.Fatalf("a dead member: %+v", m.Health)
		}

		c.freeze(3, true)
		up()
		intent := farLock
		if err := a.Claim(t.Context(), farID, &intent); err != nil {
			t.Fatal(err)
		}

		if err := a.Remove(t.Context(), farID, m, underFar(&intent, 1, 2, 3)); err == nil {
			t.Error("removed a member that accepts connections")
		}

		c.net.close(farHost(3)+":2379", farHost(3)+":2380")
		m.ClientURLs = append(m.ClientURLs, "http://"+farHost(2)+":2379") // another host's URL, which is not probed for this member
		checkTrips(t, "remove a dead member", part{"remove it", 4, func() error { return a.Remove(t.Context(), farID, m, underFar(&intent, 1, 2, 3)) }})
		if left := len(a.Look(t.Context(), Where{}).Clusters[0].Members); left != 2 {
			t.Errorf("%d members are left", left)
		}
	})
}

// TestReachedBesideCopy: this host runs a copy of a member's data, and its address sorts first. The member is still
// reported as reached on its own host for as long as it answers there.
func TestReachedBesideCopy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const here = "10.0.0.0"
		c := newFarCluster(t, 3)
		c.startAt(t, 2, here)
		a := farAPI(t, c)
		a.addrs.endpoints, a.addrs.ownPeerURLs = append(a.addrs.endpoints, endpoint{clientPort, "http://" + here + ":2379"}), []string{"http://" + here + ":2380"}
		look := func() string {
			return a.Look(t.Context(), Where{Data: farID, Self: 2}).Clusters[0].Members[1].Health.Reached
		}

		if got := look(); host(got) != farHost(2) {
			t.Errorf("reached at %s", got)
		}

		c.freeze(2, true)
		if got := look(); host(got) != here {
			t.Errorf("the member has moved here, and is reached at %q", got)
		}
	})
}
