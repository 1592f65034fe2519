package etcdapi

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestChanges(t *testing.T) {
	seen := joiner.Member{ID: 2, PeerURLs: []string{"http://127.9.9.2:1"}}
	moved := joiner.Member{ID: 2, PeerURLs: []string{"http://127.9.9.3:1"}}
	gone := joiner.Member{ID: 5, PeerURLs: []string{"http://127.9.9.5:1"}}
	two := []string{"http://127.9.9.4:1", "http://127.9.9.4:2"}
	add := func(cluster joiner.ID, urls ...string) func(*API) error {
		return func(a *API) error { return a.Add(t.Context(), cluster, urls, false, Under{}) }
	}

	remove := func(m joiner.Member) func(*API) error {
		return func(a *API) error { return a.Remove(t.Context(), 0xc1, m, Under{}) }
	}

	update := func(m joiner.Member, urls ...string) func(*API) error {
		return func(a *API) error { return a.Update(t.Context(), 0xc1, m, urls, Under{}) }
	}

	mine, others := joiner.Lock{Name: "n1", Purpose: joiner.ToJoin}, joiner.Lock{Name: "n9", Purpose: joiner.ToJoin}
	under := func(u Under) func(*API) error {
		return func(a *API) error { return a.Add(t.Context(), 0xc1, two, false, u) }
	}

	tests := []struct {
		name                             string
		do                               func(*API) error
		requested                        []string
		rejectsChanges, failsAfterChange bool
		err                              string
	}{
		{name: "under our intent", do: under(Under{Lock: &mine}), requested: []string{"PUT the intent", "POST /v2/members"}},
		{name: "another host has the intent now", do: under(Under{Lock: &others}), requested: []string{"PUT the intent"}, err: errLockLost.Error()},
		{name: "the same members as in the decision", do: under(Under{Seen: []joiner.ID{companion, 2, 1}}), requested: []string{"POST /v2/members"}},
		{name: "a member was added since the decision", do: under(Under{Seen: []joiner.ID{1, 2}}), err: "the members have changed"},
		{name: "a member was removed since the decision", do: under(Under{Seen: []joiner.ID{1, 2, companion, 4}}), err: "the members have changed"},
		{name: "add", do: add(0xc1, two...), requested: []string{"POST /v2/members"}},
		{name: "add an existing member", do: add(0xc1, seen.PeerURLs...)},
		{name: "add to another cluster", do: add(0xc2, two...), err: "no client URL is known"},
		{name: "add, refused", do: add(0xc1, two...), requested: []string{"POST /v2/members"}, rejectsChanges: true, err: "500 Internal Server Error"},
		{name: "add, done and refused", do: add(0xc1, two...), requested: []string{"POST /v2/members"}, failsAfterChange: true},
		{name: "remove", do: remove(seen), requested: []string{"DELETE /v2/members/2"}},
		{name: "remove a member that moved", do: remove(moved), err: "its peer URLs are"},
		{name: "remove an absent member", do: remove(gone)},
		{name: "remove, refused", do: remove(seen), requested: []string{"DELETE /v2/members/2"}, rejectsChanges: true, err: "500"},
		{name: "remove, done and refused", do: remove(seen), requested: []string{"DELETE /v2/members/2"}, failsAfterChange: true},
		{name: "update", do: update(seen, two...), requested: []string{"PUT /v2/members/2"}},
		{name: "update a member to its current URLs", do: update(moved, seen.PeerURLs...)},
		{name: "update a member that moved", do: update(moved, two...), err: "its peer URLs are"},
		{name: "update an absent member", do: update(gone, two...), err: "not a member any more"},
		{name: "update, done and refused", do: update(seen, two...), requested: []string{"PUT /v2/members/2"}, failsAfterChange: true},
	}
	for name, c := range map[string]struct {
		slept time.Duration
		do    func(*API) error
	}{"a removal": {removalWindow, remove(seen)}, "an addition": {changeWindow, add(0xc1, two...)}} {
		t.Run("the machine slept before "+name, func(t *testing.T) {
			f := pair(t, seen.PeerURLs, nil)
			a := newTestAPI(t, longTimeout, f.url)
			lookAt(t, a)
			a.cache.wallClock = func() time.Time { return time.Now().Add(c.slept) }
			if err := c.do(a); err == nil || !strings.Contains(err.Error(), "since the members were seen") || len(f.requested()) > 0 {
				t.Errorf("changes %q: %v", f.requested(), err)
			}
			lookAt(t, a)
			if err := c.do(a); err != nil {
				t.Errorf("after another Look: %v", err)
			}
		})
	}

	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			f := pair(t, seen.PeerURLs, nil)
			f.rejectsChanges, f.failsAfterChange, f.membershipLock = test.rejectsChanges, test.failsAfterChange, lockValue(mine)
			a := newTestAPI(t, longTimeout, f.url)
			lookAt(t, a)
			err := test.do(a)
			if test.err == "" && err != nil || test.err != "" && (err == nil || !strings.Contains(err.Error(), test.err)) {
				t.Errorf("error is %v, want %q", err, test.err)
			}
			if requested := f.requested(); !slices.Equal(requested, test.requested) {
				t.Errorf("changes %q, want %q", requested, test.requested)
			}
		})
	}
}

// TestMemberToRemoveIsNotAsked removes the leader. The request is sent to the other member, and goes to the leader
// itself only if no other member answers.
func TestMemberToRemoveIsNotAsked(t *testing.T) {
	other := newFake(t, 2)
	victim := pair(t, []string{"http://127.9.9.2:1"}, []string{other.url})
	victim.second = ""
	other.members, other.leader = slices.Clone(victim.members), 1
	a, late := newTestAPI(t, longTimeout, victim.url, other.url), newTestAPI(t, longTimeout, victim.url)
	lookAt(t, a)
	lookAt(t, late)
	for range 3 { // the order of the answers must not matter
		if err := a.Remove(t.Context(), 0xc1, victim.members[0], Under{}); err != nil {
			t.Fatal(err)
		}
	}

	if len(victim.requested()) != 0 || len(other.requested()) != 1 {
		t.Errorf("changes %q, and at the removed member %q", other.requested(), victim.requested())
	}

	other.leader = 0 // it lost its quorum
	if err := late.Remove(t.Context(), 0xc1, victim.members[0], Under{}); err != nil || len(victim.requested()) != 1 {
		t.Errorf("changes %q: %v", victim.requested(), err)
	}
}

// TestDisconnectedLeader: a leader that wrongly considers healthy peers disconnected rejects changes. They are
// then sent to another member, which may reject them too.
func TestDisconnectedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 2)
		a := farAPI(t, c)
		a.Look(t.Context(), Where{})
		add := func(id uint64) error {
			return a.Add(t.Context(), farID, []string{"http://" + farHost(id) + ":2380"}, false, Under{})
		}

		c.lonely[c.leader] = true
		if err := add(8); err != nil {
			t.Error(err)
		}

		c.lonely[2] = true
		if err := add(9); !errors.Is(err, rpctypes.ErrUnhealthy) {
			t.Errorf("both refuse, and the error is %v", err)
		}
	})
}

func TestNoEndpoint(t *testing.T) {
	err := newTestAPI(t, longTimeout).Add(t.Context(), 0xc1, []string{"http://127.9.9.2:1"}, false, Under{})
	if err == nil || !strings.Contains(err.Error(), "add member") || !strings.Contains(err.Error(), "cluster c1 with a quorum answers: no client URL is known") {
		t.Errorf("error is %v", err)
	}
}

// TestSuspendedDuringLook suspends the machine right after the leader was asked for its progress. The
// dead member may have come back since then, although the Look has only just returned.
func TestSuspendedDuringLook(t *testing.T) {
	dead := joiner.Member{ID: 2, PeerURLs: []string{"http://127.9.9.2:1"}}
	f := pair(t, dead.PeerURLs, nil)
	a := newTestAPI(t, longTimeout, f.url)
	a.cache.wallClock = f.minuteLaterOncePolled
	lookAt(t, a)
	err := a.Remove(t.Context(), 0xc1, dead, Under{})
	if err == nil || !strings.Contains(err.Error(), "since the members were seen") || len(f.requested()) > 0 {
		t.Errorf("changes %q: %v", f.requested(), err)
	}
}

func (f *fake) minuteLaterOncePolled() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.polled {
		return time.Now().Add(time.Minute)
	}
	return time.Now()
}

// newcomer is a host without data that boots while a farCluster is running. It makes the same decisions as
// elastic-etcd.
type newcomer struct {
	*API
	peerURLs []string
	removing time.Time // when it first tried to remove a member
}

func (h *newcomer) Observe(ctx context.Context) (joiner.Observation, error) {
	s := h.Look(ctx, Where{})
	return joiner.Observation{
		Disk: joiner.Disk{State: joiner.DiskFresh}, EtcdVersion: joiner.Version{Major: 3, Minor: 6},
		Clusters: s.Clusters, Views: s.Views, Failures: s.Failures, Contacts: s.Contacts, Named: s.Named,
	}, ctx.Err()
}

func (h *newcomer) Do(ctx context.Context, plan joiner.Plan) error {
	under := Under{Seen: plan.Seen, Lock: plan.Lock}
	switch plan.Step {
	case joiner.StepClaim:
		return h.Claim(ctx, plan.Cluster, plan.Lock)
	case joiner.StepRelease:
		return h.Release(ctx, plan.Cluster, *plan.Lock)
	case joiner.StepForget:
		return h.Forget(ctx, plan.Cluster, *plan.Lock)
	case joiner.StepAdd:
		return h.Add(ctx, plan.Cluster, h.peerURLs, plan.Learner, under)
	case joiner.StepRemove:
		if h.removing.IsZero() {
			h.removing = time.Now()
		}
		return h.Remove(ctx, plan.Cluster, *plan.Member, under)
	}

	return fmt.Errorf("unexpected step %s", plan.Step)
}

func (h *newcomer) Wait(ctx context.Context, d time.Duration) bool { return sleep.For(ctx, d) }
func (h *newcomer) Decided(joiner.Decision)                        {}
func (h *newcomer) Report(joiner.Plan)                             {}

// replaceFrozen boots a host while a member is frozen, and thaws that member after a delay. It returns the
// result of the run, when the host tried to remove the member, and whether the member is still in the
// cluster.
func replaceFrozen(t *testing.T, thaw time.Duration) (end joiner.Reason, removing time.Duration, kept bool) {
	synctest.Test(t, func(t *testing.T) {
		c := newFarCluster(t, 3)
		c.freeze(3, true)
		defer time.AfterFunc(thaw, func() { c.freeze(3, false) }).Stop()
		h, start := &newcomer{API: farAPI(t, c), peerURLs: farLock.PeerURLs}, time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		p := joiner.Policy{Name: "n4", PeerURLs: h.peerURLs, Strategy: joiner.Replace, Size: 3, DeadAfter: joiner.Duration(5 * time.Second)}
		plan, err := joiner.Run(ctx, p, h)
		if err != nil {
			t.Fatal(err)
		}

		_, kept = memberOf(farLook(t, h.API).Members, 3)
		end, removing = plan.Reason, h.removing.Sub(start)
	})

	return end, removing, kept
}

// TestThaws: a frozen member thaws while a new host is waiting to replace it. The host must not remove it,
// even if it thaws after the removal has begun.
func TestThaws(t *testing.T) {
	thaws := time.Duration(100)
	if testing.Short() {
		thaws = 3
	}

	end, window, kept := replaceFrozen(t, time.Hour)
	if kept || end != joiner.JoinListed {
		t.Fatalf("a member that never thaws: the run ended with %s, the member was kept: %v", end, kept)
	}

	for i := range thaws {
		after := window * (i + 1) / thaws
		if end, _, kept := replaceFrozen(t, after); !kept || end != joiner.ClusterFull {
			t.Errorf("a thaw after %s of %s: the run ended with %s, the member was kept: %v", after, window, end, kept)
		}
	}
}
