package simulator

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestBoundaries checks the patch releases before and after each change of a rule.
func TestBoundaries(t *testing.T) {
	for _, b := range []struct {
		version                                            string
		strict, learners, whileDown, notices, hangs, steps bool
	}{
		{"2.3.8", false, false, false, true, true, false},
		{"3.0.17", false, false, false, true, true, true},
		{"3.1.0", true, false, false, true, true, true},
		{"3.3.27", true, false, false, true, true, true},
		{"3.4.0", true, true, false, true, true, true},
		{"3.4.45", true, true, false, true, true, true},
		{"3.5.0", true, true, false, false, true, true},
		{"3.5.29", true, true, false, false, true, true},
		{"3.5.30", true, true, true, false, true, true},
		{"3.6.0", true, true, false, false, false, true},
		{"3.6.10", true, true, false, false, false, true},
		{"3.6.11", true, true, true, false, false, true},
		{"3.7.0", true, true, true, false, false, true},
		{"3.5.36", true, true, true, false, true, true},
		{"3.5.37", true, true, true, true, true, true},
		{"3.6.17", true, true, true, false, false, true},
		{"3.6.18", true, true, true, true, false, true},
		{"3.7.4", true, true, true, false, false, true},
		{"3.7.5", true, true, true, true, false, true},
	} {
		v, err := ParseVersion(b.version)
		if err != nil {
			t.Fatal(err)
		}
		got := []bool{v.Strict(), v.hasLearners(), v.addsWhileDown(), v.noticesHangs(), v.joinHangs(), v.stepsDown()}
		for i, want := range []bool{b.strict, b.learners, b.whileDown, b.notices, b.hangs, b.steps} {
			if got[i] != want {
				t.Errorf("etcd %s, rule %d: %v, want %v", b.version, i, got[i], want)
			}
		}
	}
}

// A pending change is made only by the leader that knows it.
func TestPendingChange(t *testing.T) {
	c := New(v36, 3)
	c.Elect(2)
	c.Kill(3)
	c.Kill(1)
	want(t, "remove", c.Remove(2, 3), ErrTimeout)
	want(t, "remove another", c.Remove(2, 1), ErrTimeout)
	c.Start(1)
	if c.Leader != 2 || c.Member(3) != nil || c.Member(1) == nil {
		t.Errorf("leader %s of %+v", c.Leader, c.Members)
	}
}

// A member that never ran only counts as unreachable from the time that the membership lock for it is gone.
func TestCovered(t *testing.T) {
	c := New(v36, 3)
	h := c.NewHost(5, joiner.Policy{})
	_ = c.Claim(lockOf(4))
	_, _ = c.AddVoter(0, URL(4))
	for _, s := range []struct {
		pass   time.Duration
		silent time.Duration
	}{{time.Minute, 0}, {time.Minute, 0}, {30 * time.Second, 30 * time.Second}} {
		c.Watch(s.pass, h)
		if got := c.Observe(h).Clusters[0].Members[3].Health.Unreachable; got != joiner.Duration(s.silent) {
			t.Errorf("unreachable for %s, want %s; membership lock %+v", got, s.silent, c.Lock())
		}
	}
}
