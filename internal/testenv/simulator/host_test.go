package simulator

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

var v36 = Version{3, 6, 16}

func lockOf(n int) joiner.Lock {
	return joiner.Lock{Name: Name(n), PeerURLs: []string{URL(n)}, Purpose: joiner.ToJoin}
}

func want(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) || want == nil && got != nil {
		t.Errorf("%s: %v, want %v", what, got, want)
	}
}

// The cluster has one membership lock at a time. It is created, replaced by revision, renewed by lease, and expires.
func TestLock(t *testing.T) {
	c := New(v36, 3)
	want(t, "claim", c.Claim(lockOf(4)), nil)
	want(t, "claim again", c.Claim(lockOf(5)), ErrLockLost)
	first := *c.Lock()
	c.Pass(time.Minute)
	if left := c.Lock().Left; left != joiner.Duration(time.Minute) || first.Left != lockTime {
		t.Errorf("left: %s and %s", left, first.Left)
	}

	want(t, "renew", c.Renew(first), nil)
	other := lockOf(5)
	other.Revision = first.Revision
	want(t, "take over", c.Claim(other), nil)
	want(t, "renew a replaced intent", c.Renew(first), ErrLockLost)
	want(t, "release a replaced intent", c.Release(first), nil)
	if i := c.Lock(); i == nil || i.Name != "n5" || i.Left != lockTime {
		t.Fatalf("membership lock: %+v", i)
	}

	c.Kill(2)
	c.Kill(3)
	c.Pass(Horizon)
	want(t, "renew without a quorum", c.Renew(*c.Lock()), ErrTimeout)
	c.Start(3)
	c.Pass(Horizon)
	if c.Lock() != nil {
		t.Errorf("it did not expire: %+v", c.Lock())
	}
}

// Do accepts a step that is already done. It rejects a step whose conditions no longer
// hold.
func TestDo(t *testing.T) {
	add := joiner.Plan{Step: joiner.StepAdd, Seen: []joiner.ID{1, 2, 3}}
	gone := joiner.Member{ID: 3, PeerURLs: []string{URL(3)}, ClientURLs: []string{"http://10.0.0.3:2379"}}
	entry := joiner.Member{ID: 4, PeerURLs: []string{URL(4)}}
	for _, d := range []struct {
		name   string
		before func(*Cluster, *Host)
		plan   joiner.Plan
		err    error
		member int
	}{
		{"add", nil, add, nil, 4},
		{"add again", func(c *Cluster, _ *Host) { _, _ = c.AddVoter(0, URL(4)) }, add, nil, 4},
		{"add to others", func(c *Cluster, _ *Host) { _, _ = c.AddVoter(0, URL(5)) }, add, ErrChanged, 4},
		{"add without an intent of ours", nil, joiner.Plan{Step: joiner.StepAdd, Lock: &joiner.Lock{Lease: 7}}, ErrLockLost, 3},
		{"add, and no member answers", func(_ *Cluster, h *Host) { h.Unreached = []joiner.ID{1, 2, 3} }, add, ErrUnreachable, 3},
		{"add without a quorum", func(c *Cluster, _ *Host) { c.Kill(2); c.Kill(3) }, add, ErrUnreachable, 3},
		{"add while one is dead", func(c *Cluster, _ *Host) { c.Kill(3) }, add, ErrUnhealthy, 3},
		{"remove", nil, joiner.Plan{Step: joiner.StepRemove, Member: &gone}, nil, 2},
		{"remove again", func(c *Cluster, _ *Host) { _ = c.Remove(0, 3) }, joiner.Plan{Step: joiner.StepRemove, Member: &gone}, nil, 2},
		{"remove one that moved", func(c *Cluster, _ *Host) { _ = c.Update(0, 3, URL(9)) }, joiner.Plan{Step: joiner.StepRemove, Member: &gone}, ErrChanged, 3},
		{"remove an entry that has started since", func(c *Cluster, _ *Host) { _, _ = c.AddVoter(0, URL(4)); c.Start(4) }, joiner.Plan{Step: joiner.StepRemove, Member: &entry}, ErrChanged, 4},
		{"pass the leadership on", nil, joiner.Plan{Step: joiner.StepMoveLeader, Member: &gone}, nil, 3},
		{"pass it on to a dead one", func(c *Cluster, _ *Host) { c.Kill(3) }, joiner.Plan{Step: joiner.StepMoveLeader, Member: &gone}, ErrTimeout, 3},
		{"pass it on to a learner", func(c *Cluster, _ *Host) { _, _ = c.AddLearner(0, URL(4)) }, joiner.Plan{Step: joiner.StepMoveLeader, Member: &entry}, ErrBadLeader, 4},
		{"promote a voter", nil, joiner.Plan{Step: joiner.StepPromote, Member: &gone}, nil, 3},
		{"update", nil, joiner.Plan{Step: joiner.StepUpdate, Member: &gone}, nil, 3},
		{"update one that is gone", func(c *Cluster, _ *Host) { _ = c.Remove(0, 3) }, joiner.Plan{Step: joiner.StepUpdate, Member: &gone}, ErrChanged, 2},
		{"register", nil, joiner.Plan{Step: joiner.StepRegister}, ErrNotSimulated, 3},
	} {
		t.Run(d.name, func(t *testing.T) {
			c := New(v36, 3)
			h := c.NewHost(4, joiner.Policy{})
			if d.before != nil {
				d.before(c, h)
			}
			want(t, d.name, c.Do(d.plan, h), d.err)
			if len(c.Members) != d.member {
				t.Errorf("%d members, want %d", len(c.Members), d.member)
			}
		})
	}
}

func listOf(c *Cluster) joiner.EtcdConfig {
	config := joiner.EtcdConfig{Name: "n4"}
	for _, m := range c.Members {
		config.InitialCluster = append(config.InitialCluster, joiner.Peer{Name: m.ID.String(), URLs: m.PeerURLs})
	}
	return config
}

// TestJoin covers how the start of a joining etcd can end.
func TestJoin(t *testing.T) {
	for _, j := range []struct {
		name    string
		version Version
		happen  func(*Cluster, *joiner.EtcdConfig)
		err     error
	}{
		{"as it should", v36, nil, nil},
		{"a dead member is listed", v36, func(c *Cluster, _ *joiner.EtcdConfig) { c.Kill(3) }, nil},
		{"a frozen member is listed", v36, func(c *Cluster, _ *joiner.EtcdConfig) { c.Freeze(3) }, nil},
		{"a frozen member is listed, 3.5", Version{3, 5, 35}, func(c *Cluster, _ *joiner.EtcdConfig) { c.Freeze(3) }, ErrHangs},
		{"one is left out", v36, func(_ *Cluster, e *joiner.EtcdConfig) { e.InitialCluster = e.InitialCluster[1:] }, ErrWrongList},
		{"two entries with one name", v36, func(_ *Cluster, e *joiner.EtcdConfig) { e.InitialCluster[0].Name = e.InitialCluster[1].Name }, ErrWrongList},
		{"a member was added since", v36, func(c *Cluster, _ *joiner.EtcdConfig) { c.Pass(HealthInterval); _, _ = c.AddVoter(0, URL(5)) }, ErrWrongList},
		{"it ran before", v36, func(c *Cluster, _ *joiner.EtcdConfig) { c.Start(4); c.Kill(4) }, ErrLostLog},
		{"no member answers", v36, func(c *Cluster, _ *joiner.EtcdConfig) { c.Kill(1); c.Kill(2); c.Kill(3) }, ErrUnreachable},
	} {
		t.Run(j.name, func(t *testing.T) {
			c := New(j.version, 3)
			_, _ = c.AddVoter(0, URL(4))
			h, config := c.NewHost(4, joiner.Policy{}), listOf(c)
			if j.happen != nil {
				j.happen(c, &config)
			}
			want(t, j.name, c.Join(h, config), j.err)
			if joined := h.Disk.MemberID == 4 && c.Member(4).Published; joined != (j.err == nil) {
				t.Errorf("joined: %v", joined)
			}
		})
	}
}

// A change to a clone does not affect the original.
func TestClone(t *testing.T) {
	c := New(v36, 3)
	_ = c.Claim(lockOf(4))
	key := c.Key()
	d := c.Clone()
	d.Kill(3)
	d.Pass(Horizon)
	_ = d.Remove(0, 3)
	_, _ = d.AddVoter(0, URL(4))
	_ = d.Update(0, 2, URL(7))
	if c.Key() != key || d.Key() == key {
		t.Errorf("%s\n%s\n%s", key, c.Key(), d.Key())
	}
}

// Keys differ if and only if the clusters behave differently.
func TestKey(t *testing.T) {
	same := map[string]func(*Cluster){
		"nothing":                func(*Cluster) {},
		"long ago":               func(c *Cluster) { c.Pass(3 * Horizon) },
		"one was started again":  func(c *Cluster) { c.Kill(3); c.Start(3); c.Pass(HealthInterval) },
		"an ID more was given":   func(c *Cluster) { _, _ = c.AddVoter(0, URL(4)); _ = c.Remove(0, 4) },
		"an intent that is gone": func(c *Cluster) { _ = c.Claim(lockOf(4)); _ = c.Forget(*c.Lock()); _ = c.Release(*c.Lock()) },
	}
	other := map[string]func(*Cluster){
		"frozen": func(c *Cluster) { c.Freeze(3) }, "killed": func(c *Cluster) { c.Kill(3) },
		"cut off": func(c *Cluster) { c.CutOff(3) }, "another leader": func(c *Cluster) { c.Elect(2); c.Pass(Horizon) },
		"a learner": func(c *Cluster) { _, _ = c.AddLearner(0, URL(4)) }, "a voter": func(c *Cluster) { _, _ = c.AddVoter(0, URL(4)) },
		"an intent": func(c *Cluster) { _ = c.Claim(lockOf(4)) }, "another intent": func(c *Cluster) { _ = c.Claim(lockOf(5)) },
		"not strict": func(c *Cluster) { c.Strict = false }, "lost": func(c *Cluster) { c.Kill(2); c.Kill(3); c.Pass(Horizon) },
		"lost and owing": func(c *Cluster) { c.Kill(3); c.Kill(2); _ = c.Remove(0, 3); c.Pass(Horizon) },
		"moved":          func(c *Cluster) { _ = c.Update(0, 3, URL(7)) }, "removed": func(c *Cluster) { _ = c.Remove(0, 3) },
	}
	seen := map[string]string{}
	for name, f := range same {
		if k := keyAfter(f); seen[k] != "" || len(seen) == 0 {
			seen[k] = "the same"
		} else {
			t.Errorf("%s: another key %s", name, k)
		}
	}

	for name, f := range other {
		k := keyAfter(f)
		if seen[k] != "" {
			t.Errorf("%s: the key of %s", name, seen[k])
		}
		seen[k] = name
	}
}

func keyAfter(f func(*Cluster)) string {
	c := New(v36, 3)
	f(c)
	return c.Key()
}

// The key of a plan changes when the conditions of the plan no longer hold.
func TestPlanKey(t *testing.T) {
	c := New(v36, 3)
	_ = c.Claim(lockOf(4))
	plan := joiner.Plan{Step: joiner.StepAdd, Seen: []joiner.ID{1, 2, 3}, Lock: c.Lock()}
	keys := []string{c.PlanKey(plan)}
	taken := lockOf(5)
	taken.Revision = c.Lock().Revision
	_ = c.Claim(taken)
	keys = append(keys, c.PlanKey(plan))
	_ = c.Remove(0, 3)
	keys = append(keys, c.PlanKey(plan))
	plan.Lock = &joiner.Lock{Lease: plan.Lock.Lease, Of: []joiner.ID{1, 2}} // it would be recorded
	if keys = append(keys, c.PlanKey(plan)); len(slices.Compact(keys)) != 4 {
		t.Errorf("%q", keys)
	}
}

func BenchmarkStep(b *testing.B) {
	c := New(v36, 3)
	c.Kill(3)
	c.Pass(Horizon)
	h := c.NewHost(4, joiner.Policy{Strategy: joiner.Replace, Size: 3})
	h.Watched = Horizon
	for b.Loop() {
		d := c.Clone()
		plan := joiner.Decide(h.Policy, d.Observe(h))
		_ = d.Do(plan, h)
		_ = d.Key()
	}
}

func TestProgressUnknown(t *testing.T) {
	c := New(Version{3, 6, 16}, 3)
	h := c.NewHost(4, joiner.Policy{})
	key := h.Key(c)
	h.ProgressUnknown = "403"
	if got := c.Observe(h).Clusters[0].ProgressUnknown; got != "403" || h.Key(c) == key {
		t.Errorf("the progress is unknown because of %q, and the key is %q", got, h.Key(c))
	}
}
