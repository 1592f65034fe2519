package joiner

import (
	"slices"
	"strings"
	"testing"
)

// TestIsBack: a host may reboot again once its member has caught up, or if it has no member.
func TestIsBack(t *testing.T) {
	for input, want := range map[string]bool{
		"host n3\ndata of=n3 running\ncluster n1=healthy n2=healthy n3=healthy":              true,
		"host n3\ndata of=n3\ncluster n1=healthy n2=healthy n3=silent":                       false,
		"host n3\ndata of=n3 running\nanswer n1 n1=healthy n2=dead n3=dead":                  false,
		"host n3 data-dir-of-unit\nfresh":                                                    true,
		"host n3\nfresh":                                                                     false,
		"host n4 data-dir-of-unit\nfresh\ncluster n1=healthy n2=healthy n3=healthy":          true,
		"host n3 data-dir-of-unit announces\nfresh\ncluster n1=healthy n2=healthy n3=silent": false,
		"host n3 data-dir-of-unit\ndata of=n3 running\nanswer n1 n1=dead n2=dead n3=healthy": false,
	} {
		p, o := readScene(t, input)
		if back, why := IsBack(p, o); back != want || !back && why.Text == "" {
			t.Errorf("%s\n%v: %s", input, back, why.Text)
		}
	}
}

// TestOwnerOfRestartLock: the lock names a process only while nobody else relies on it, and a restart
// releases no lock but its own.
func TestOwnerOfRestartLock(t *testing.T) {
	const hold = 0 // the command, which records no process
	as := func(pid int) Policy {
		p := host(1)
		if pid != hold {
			p.Restart = &Restart{PID: pid}
		}
		return p
	}

	for name, c := range map[string]struct {
		takers []int
		owner  int
	}{
		"a restart":                  {[]int{100}, 100},
		"a restart after a dead one": {[]int{100, 200}, 200},
		"hold after a dead restart":  {[]int{100, hold}, hold},
		"a restart after hold":       {[]int{hold, 100}, hold},
	} {
		cl := cluster("healthy healthy healthy")
		self := cl.Members[0]
		for _, pid := range c.takers {
			if plan := cl.takeRestartLock(as(pid), self); plan != nil {
				cl = cl.predictAfter(as(pid), *plan)
			}
			if again := cl.takeRestartLock(as(pid), self); again != nil {
				t.Errorf("%s: process %d does not have the lock: %s", name, pid, again.Text)
			}
		}
		if cl.RestartLock.PID != c.owner {
			t.Errorf("%s: the lock names process %d, want %d", name, cl.RestartLock.PID, c.owner)
		}
		for _, pid := range []int{hold, 100, 200} {
			if releases := cl.releaseRestartLock(as(pid), self.ID) != nil; releases != (pid == hold || pid == c.owner) {
				t.Errorf("%s: process %d releases the lock: %v", name, pid, releases)
			}
		}
	}
}

// TestOwnMemberUnreached: a command never allows more because this host gets no answer from its own running member.
// If it allows the same, it still takes the lock.
func TestOwnMemberUnreached(t *testing.T) {
	claims := func(plans []Plan) bool {
		return slices.ContainsFunc(plans, func(p Plan) bool { return p.Step == StepClaim })
	}

	allows := func(plans []Plan) bool {
		return slices.ContainsFunc(plans, func(p Plan) bool {
			letsStop := p.Reason == UpgradeReady || (p.Reason == HoldDone && p.Step == StepDone)
			return letsStop || slices.Contains([]Step{StepRemove, StepPromote, StepUpdate, StepArchive, StepDefragment}, p.Step)
		})
	}

	compared := 0
	for _, c := range allCases(t) {
		if c.obs.Disk.State != DiskData || !slices.Contains([]string{"hold", "leave", "evict", "upgrade", "promote", "defrag"}, c.verb) {
			continue
		}
		c.obs.Disk.Running = true
		unreached := c
		unreached.obs = withoutOwnAnswer(c.obs)
		before, after := c.plans(), unreached.plans()
		if c.verb == "defrag" && last(after).Step == StepDone { // nothing is known to be due
			continue
		}
		compared++
		if allows(after) && (!allows(before) || (claims(before) && !claims(after))) {
			t.Errorf("%s:\n%s\nbut without an answer of its own member:\n%s", c.name, c.shown(), unreached.shown())
		}
	}

	if compared == 0 {
		t.Error("no case was compared")
	}
}

// withoutOwnAnswer returns the observation of a host that cannot reach its own member. If that member is the
// leader, the host does not learn who is caught up.
func withoutOwnAnswer(o Observation) Observation {
	o.Clusters = slices.Clone(o.Clusters)
	for i := range o.Clusters {
		c := &o.Clusters[i]
		c.Members = slices.Clone(c.Members)
		for j := range c.Members {
			m := &c.Members[j]
			if m.ID == o.Disk.MemberID {
				m.Health.Reached, m.Health.QuorumConfirmed, m.Version, m.Details = "", false, Version{}, Details{}
			}
			if c.Leader == o.Disk.MemberID {
				c.ProgressUnknown = "the leader does not answer"
				m.Health.Following, m.Health.Match, m.Health.Stalled = false, 0, 0
			}
		}
	}

	return o
}

func TestFormOfAnotherHostsRestartLock(t *testing.T) {
	for want, lock := range map[string]Lock{
		"has run elastic-etcd hold": {},
		"A restart has begun":       {PID: 100},
		"has announced a reboot":    {FleetLock: true},
	} {
		cl := cluster("healthy healthy healthy")
		cl = cl.predictAfter(host(1), *cl.takeRestartLock(host(1), cl.Members[0]))
		cl.RestartLock.PID, cl.RestartLock.FleetLock = lock.PID, lock.FleetLock

		form := cl.awaitRestartLock(cl.Members[1]).Form()
		if form == nil || !strings.Contains(form.Cause, want) || !strings.Contains(form.Steps[1].String(), "on n1: ") {
			t.Errorf("the form is %+v, want the cause %q, and the release on n1 as its second step", form, want)
		}
	}
}
