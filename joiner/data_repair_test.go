package joiner

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func consents(p *Policy) { p.Consents = true }

// broken is a host whose data would crash etcd. The data belongs to host n, or is too damaged to identify if n is
// 0.
func broken(n int, cs ...Cluster) Observation {
	o := observed(cs...)
	o.Disk = Disk{State: DiskDamaged, Detail: `"member/snap/db" is empty`}
	if n > 0 {
		o.Disk.MemberID, o.Disk.ClusterID = initialMemberID(n), clusterID
	}
	return o
}

// twoOthers is the cluster after host 1 was removed.
func twoOthers() Cluster {
	return cluster("", alsoMember(member(2, "healthy"), member(3, "healthy")))
}

// learnerBroken is a learner whose data is damaged.
func learnerBroken() Observation {
	o := broken(4, cluster("healthy healthy healthy", alsoMember(asLearner(member(4, "dead")))))
	o.Disk.MemberID = initialMemberID(4)
	return o
}

// A repair never begins something that the following start cannot finish, and archives nothing while the host's
// former member may be running. The steps that it predicts obey the rules of any join.
func TestRepairRejoins(t *testing.T) {
	for _, c := range allCases(t) {
		c.policy.Consents = true
		plan, steps := DecideRepair(c.policy, c.obs), RepairSteps(c.policy, c.obs)
		if onlyStarts := plan.Reason == RepairDone && c.policy.StopsEtcd; onlyStarts { // as any host without data does
			continue
		}
		if plan.Step.Changes() && plan.Step != StepArchive || (plan.Step == StepArchive) != (steps != nil) {
			t.Errorf("%s: %s, and then %d steps", c.name, plan.Step, len(steps))
		}
		if steps == nil {
			continue
		}
		end, first := last(steps), steps[0]
		if end.Reason != JoinListed || first.Reason != Repair || len(first.Witnesses) == 0 {
			t.Errorf("%s: begins with %s with the witnesses %v, and ends with %s: %s", c.name, first.Reason, first.Witnesses, end.Reason, end.Text)
		}
		for _, step := range steps {
			if step.Reason == JoinListed && strings.Contains(step.Text, c.obs.Disk.MemberID.String()) {
				t.Errorf("%s: starts as the member that ran: %s", c.name, step.Text)
			}
			if m := step.Member; step.Step == StepRemove && (m.Health.Reached != "" || m.Health.Following) {
				t.Errorf("%s: removes %s, which is alive", c.name, m.Name)
			}
		}
		c.policy.Consents = false
		if plan := DecideRepair(c.policy, c.obs); plan.Reason != RepairUnasked {
			t.Errorf("%s: without a yes: %s", c.name, plan.Reason)
		}
	}
}

// The data is archived once, and the run ends there: the next start of etcd does the rest. A run that is repeated
// after a crash finds a host without data, and is done.
func TestRunRepair(t *testing.T) {
	before, half, after := broken(3, cluster("healthy healthy dead")), broken(3, cluster("healthy healthy dead")), observed(cluster("healthy healthy dead"))
	half.Disk.Detail = "member/ is archived, and the WAL dir is not"
	after.Disk.Archives = []string{"data/member.removed-20260101T000000Z"}
	for name, c := range map[string]struct {
		p      Policy
		world  []Observation
		steps  string
		reason Reason
		exit   int
	}{
		"at once":            {host(3, consents), []Observation{before, after}, "archive", RepairDone, 0},
		"after a window":     {host(3, consents), []Observation{broken(3, cluster("healthy healthy silent")), before, after}, "archive", RepairDone, 0},
		"in two halves":      {host(3, consents), []Observation{before, half, after}, "archive archive", RepairDone, 0},
		"again":              {host(3, consents), []Observation{after}, "", RepairDone, 0},
		"without a yes":      {host(3), []Observation{before}, "", RepairUnasked, 78},
		"without the others": {host(3, consents), []Observation{broken(3)}, "", ClusterUnreachable, 75},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			w := &script{world: c.world}
			plan, err := RunRepair(ctx, c.p, w)
			if err != nil || plan.Reason != c.reason || plan.Exit != c.exit || strings.Join(w.steps, " ") != c.steps {
				t.Errorf("%s: got %s %s %v after %q", name, plan.Step, plan.Reason, err, w.steps)
			}
			if c.exit == 0 && !strings.Contains(plan.Text, "data/member.removed-20260101T000000Z") {
				t.Errorf("%s: %q does not say where the data is", name, plan.Text)
			}
		})
	}
}

// The start after a repair follows the rules for a lost disk, for all kinds of hosts, even if the other members
// fail meanwhile.
func TestStartAfterRepair(t *testing.T) {
	for name, c := range map[string]struct {
		p      Policy
		o      Observation
		reason Reason
	}{
		"one of three":                    {host(3), broken(3, cluster("healthy healthy dead", intent(3), begun(3, 1, 2, 3))), FormerSelf},
		"a learner":                       {host(4, promotes, size(4)), learnerBroken(), LockClaim},
		"removed before":                  {host(1), hasData(1, twoOthers()), LockClaim},
		"it never published itself":       {host(4, size(4)), hasData(4, cluster("healthy healthy healthy", alsoMember(member(4, "abandoned")), intent(4), begun(4, 1, 2, 3))), FormerSelf},
		"the others fail":                 {host(3), broken(3), InitialMemberLostDisk},
		"the others fail, with a list":    {host(3), with(listBy(3, "none"), func(o *Observation) { o.Disk = broken(3).Disk }), InitialMemberHasPast},
		"the others of a list do not own": {host(3), with(listBy(3, "none", late()), func(o *Observation) { o.Disk = broken(3).Disk }), WatchMembers},
	} {
		c.o.Disk = c.o.Disk.archivedAs(c.o.Discovery.Token)
		if plan := Decide(c.p, c.o); plan.Reason != c.reason {
			t.Errorf("%s: %s: %s; want %s", name, plan.Reason, plan.Text, c.reason)
		}
	}
}

func TestRepairStopsEtcdFirst(t *testing.T) {
	steps := DecideRepair(Policy{Unit: "etcd.service"}, Observation{Disk: Disk{Running: true}}).Steps
	if len(steps) != 2 || steps[0].Command != "systemctl stop etcd" || steps[1].Command != "elastic-etcd repair" {
		t.Errorf("the steps are %+v, want the stop and then the repair", steps)
	}
}
