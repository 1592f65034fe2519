package joiner

import "testing"

// TestBlocksRejoin: a member that resumes anyway learns why it could not join again.
func TestBlocksRejoin(t *testing.T) {
	p, o := readScene(t, "host n1\ndata of=n1 running\ncluster n1=healthy n2=healthy n3=healthy")
	if plan, blocked := BlocksRejoin(p, o, o.Clusters[0]); blocked {
		t.Errorf("a host without faults is blocked: %s", plan.Text)
	}
	o.Preflight = Preflight{Undeliverable: "docker passes no variable", UndeliverableForGood: true}
	if plan, blocked := BlocksRejoin(p, o, o.Clusters[0]); !blocked || plan.Reason != AnswerUndeliverable {
		t.Errorf("%v, %+v", blocked, plan)
	}
}
