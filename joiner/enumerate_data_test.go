package joiner

import (
	"fmt"
	"slices"
	"testing"
)

// answersOf calls f with every way in which each of these members differs from the data, agrees with it, or shows
// nothing.
func answersOf(members []Member, keys KeyComparison, f func(KeyComparison)) {
	if len(members) == 0 {
		f(keys)
		return
	}

	differing, agreeing := keys, keys
	differing.Difference, differing.Differing = "a key differs", append(slices.Clip(keys.Differing), members[0].ID)
	agreeing.Agreeing = append(slices.Clip(keys.Agreeing), members[0].ID)
	for _, next := range []KeyComparison{keys, differing, agreeing} {
		answersOf(members[1:], next, f)
	}
}

// A host with data is refused exactly if more than half of the voters contradict it, or if they once did and no such
// majority agrees now. The first member is this host's, and the last one may be a learner.
func TestEveryClusterWithOtherKeys(t *testing.T) {
	for voters := 3; voters <= max(largestCluster(t), 5); voters++ {
		for learners := range 2 {
			c := Cluster{ID: clusterID, Version: Version{3, 6}, Leader: initialMemberID(2), Members: []Member{member(1, "silent")}}
			for n := 2; n <= voters+learners; n++ {
				m := member(n, "healthy")
				m.Learner = n > voters
				c.Members = append(c.Members, m)
				c.Witnesses = append(c.Witnesses, Witness{Member: m.ID, URL: clientURL(n)})
			}

			answersOf(c.Members[1:], KeyComparison{}, func(keys KeyComparison) { checkHistoryRule(t, c, voters, keys) })
		}
	}
}

func checkHistoryRule(t *testing.T, c Cluster, voters int, keys KeyComparison) {
	t.Helper()
	isMajority := func(ids []ID) bool {
		return 2*count(c.Members[:voters], func(m Member) bool { return slices.Contains(ids, m.ID) }) > voters
	}

	for _, recorded := range []string{"", "a key has differed"} {
		o := observed(c)
		o.Disk = Disk{State: DiskData, ClusterID: c.ID, MemberID: initialMemberID(1), Members: c.Members, OtherHistory: recorded}
		o.Keys = keys
		situation := fmt.Sprintf("%d voters of %d members, %+v, record %q", voters, len(c.Members), keys, recorded)

		want := ResumeMember
		if stillHolds := recorded != "" && !isMajority(keys.Agreeing); stillHolds || isMajority(keys.Differing) {
			want = DataForeign
		}
		if got := Decide(host(1), o).Reason; got != want {
			t.Fatalf("%s: the start gives %s, want %s", situation, got, want)
		}

		afterPowerCut := Observation{Disk: o.Disk}
		afterPowerCut.Disk.OtherHistory = o.OtherHistory(host(1))
		if got := Decide(host(1), afterPowerCut).Reason; (got == DataForeign) != (want == DataForeign) {
			t.Fatalf("%s: a start without a quorum gives %s, want it to follow %s", situation, got, want)
		}

		if got := Decide(host(1, func(p *Policy) { p.LenientData = true }), o).Reason; got != ResumeMember {
			t.Fatalf("%s: a lenient start gives %s, want %s", situation, got, ResumeMember)
		}
	}
}

// On a host that has only the settings of a living member, no command takes a step for that member or under its lock.
func TestEveryClusterWithANamesake(t *testing.T) {
	for n := range largestCluster(t) {
		multisets(n, func(others []string) {
			for _, state := range []string{"healthy", "unreached", "stalled"} {
				c := Cluster{ID: clusterID, Version: Version{3, 6}, API: "v3", Leader: initialMemberID(1)}
				for i, s := range append([]string{state}, others...) {
					c.Members = append(c.Members, member(i+1, s))
				}
				checkNamesake(t, c)

				m := c.Members[0]
				for _, purpose := range []Purpose{ToLeave, ToEvict, ToStop} {
					c.Lock = &Lock{Name: m.Name, PeerURLs: m.PeerURLs, Purpose: purpose, Left: Duration(LockTime)}
					if purpose == ToStop {
						c.RestartLock = &Lock{Name: m.Name, PeerURLs: m.PeerURLs, Purpose: purpose, Member: m.ID}
					}
					checkNamesake(t, c)
				}
			}
		})
	}
}

func checkNamesake(t *testing.T, c Cluster) {
	t.Helper()
	commands := map[string]func(Policy, Observation) Plan{
		"start": Decide, "leave": DecideLeave, "power-off": DecidePowerOff, "hold": DecideHold, "restart": DecideRestart,
		"upgrade": DecideUpgrade, "defrag": DecideDefrag, "promote": DecidePromotion, "repair": DecideRepair,
		"evict": DecideEvict,
	}
	o := observed(c)
	o.RunsElsewhere = c.Members[0].ID

	for _, releases := range []bool{false, true} {
		p := host(1, func(p *Policy) { p.Announces, p.Consents, p.Releases = true, true, releases })
		if step := o.cleanupStep(p); step != nil {
			t.Fatalf("%+v: the end of a run has the step %s, want none", c, step.Step)
		}

		for name, decide := range commands {
			p.Defrag = nil
			if name == "defrag" {
				p.Defrag = &Defrag{Now: true}
			}

			plan := decide(p, o)
			takesOwnLock := name == "evict" && c.Lock == nil && plan.Step == StepClaim && plan.Lock.Run != ""
			if plan.Step.Changes() && !takesOwnLock {
				t.Fatalf("%+v: %s has the step %s (%s), want no change", c, name, plan.Step, plan.Text)
			}
		}
	}
}
