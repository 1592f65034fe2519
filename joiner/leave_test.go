package joiner

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// leads makes host n the leader.
func leads(n int) func(*Cluster) { return func(c *Cluster) { c.Leader = initialMemberID(n) } }

var toLeave = func(i *Lock) { i.Purpose = ToLeave }

// TestSuccessor: the next leader is the voter with the most complete log. It is never a learner, an unhealthy
// voter, or the member that leaves.
func TestSuccessor(t *testing.T) {
	learner := asLearner(member(9, "healthy"))
	learner.Health.Match = 1000
	c := cluster("healthy healthy healthy stalled", alsoMember(learner))
	c.Members[0].Health.Match, c.Members[2].Health.Match, c.Members[3].Health.Match = 500, 101, 600
	if next, found := c.nextLeader(c.Members[0]); !found || next.ID != initialMemberID(3) {
		t.Errorf("%v, %+v", found, next)
	}
	alone := cluster("healthy", alsoMember(learner))
	if next, found := alone.nextLeader(alone.Members[0]); found {
		t.Errorf("%+v is to lead", next)
	}
}

// A leader that leaves transfers the leadership, is removed, and leaves no lock behind. It leaves none behind
// either if it is not allowed to leave.
func TestRunLeave(t *testing.T) {
	mine := intent(1, toLeave)
	for _, c := range []struct {
		p     Policy
		world []Observation
		steps string
		exit  int
	}{
		{host(1), []Observation{
			serving(1, cluster("healthy healthy healthy")),
			serving(1, cluster("healthy healthy healthy", mine)),
			serving(1, cluster("healthy healthy healthy", mine, leads(2))),
			hasData(1, cluster("", mine, alsoMember(member(2, "healthy"), member(3, "healthy")))),
			hasData(1, cluster("", alsoMember(member(2, "healthy"), member(3, "healthy")))),
		}, "claim move-leader remove release", 0},
		{nowhere(1), []Observation{
			serving(1, cluster("healthy healthy healthy", mine, leads(2))),
			hasData(1, cluster("", mine, alsoMember(member(2, "healthy"), member(3, "healthy")))),
			hasData(1, cluster("", alsoMember(member(2, "healthy"), member(3, "healthy")))),
		}, "remove release", 0},
		{host(1), []Observation{serving(1, cluster("healthy healthy dead", mine))}, "release", 75},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			w := &script{world: c.world}
			plan, err := RunLeave(ctx, c.p, w)
			if err != nil || plan.Exit != c.exit || strings.Join(w.steps, " ") != c.steps {
				t.Errorf("got %s %s %v after %q", plan.Step, plan.Reason, err, w.steps)
			}
		})
	}
}
