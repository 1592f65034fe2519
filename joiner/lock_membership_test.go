package joiner

import (
	"strings"
	"testing"
	"time"
)

// A lock whose lease is longer than any that elastic-etcd creates is left to an operator.
func TestMembershipLockWithLongLease(t *testing.T) {
	for left, byHand := range map[time.Duration]bool{
		time.Minute: false, LockTime + 3*time.Second: false, 24 * time.Hour: true,
	} {
		plan := Decide(host(4), observed(cluster("healthy healthy dead", intent(5, func(i *Lock) { i.Left = Duration(left) }))))
		if plan.Reason != JoinInFlight || strings.Contains(plan.Hint, LockKey) != byHand {
			t.Errorf("%v left: %s: %s", left, plan.Reason, plan.Hint)
		}
	}
}

// TestGivesUpBesideLearner: a host gives up before its first change. The cluster lists both the learner of an
// abandoned join and the dead member, so only the join record has the right size.
func TestGivesUpBesideLearner(t *testing.T) {
	beside := alsoMember(asLearner(member(5, "abandoned")))
	for size, forgets := range map[int]bool{4: false, 5: true} {
		o := observed(cluster("healthy healthy healthy dead", beside, begun(6, 1, 2, 3, 4, 5)))
		o.Clusters[0].PendingJoin.Size = size
		if plan := o.cleanupStep(host(6)); (plan != nil) != forgets {
			t.Errorf("size %d: %+v", size, plan)
		}
	}
}
