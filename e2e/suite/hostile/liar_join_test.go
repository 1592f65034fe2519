package hostile

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
	"github.com/sttts/elastic-etcd/e2e/harness/scenario"
	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// TestLiarAtJoin joins a cluster that has a free slot. The new host must plan and execute the same steps as without a
// liar.
func TestLiarAtJoin(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		room := []string{"claim intent-claim", "add room", "forget join-over", "emit join-listed"}
		fresh := st.Lab.Host("3.6")
		lies := slices.Concat(allLies(st, st.Leader), claims(st, fresh), slices.Repeat(impersonations(st, st.Leader), 4))
		st.WantSameMembers(st.Hosts[0], func() { eachPlansFor(st, fresh, lies, room, "-cluster-size=5") })
		eachJoins(st, st.Hosts, some(st, st.Leader, "others unstarted", "auth of all", "CORRUPT", "an endless intent"), "-cluster-size=5")
	})
}

// TestLiarAtLateInitialMember runs the third initial member after the other two have started. The liar claims that this
// member has run before, or that its slot is taken.
func TestLiarAtLateInitialMember(t *testing.T) {
	slots.Parallel(t)
	for name, secure := range security {
		t.Run(name, func(t *testing.T) {
			slots.Parallel(t)
			st := scenario.NewLiarStage(t, cluster.New(t), secure, 3, "3.6")
			late := st.Hosts[2]
			bootstrapWithout(st, late)
			lies := slices.Concat(allLies(st, st.MemberID(late)), claims(st, late), slices.Repeat(impersonations(st, st.MemberID(late)), 4))
			each(st, lies, func() cluster.Result {
				return st.Elastic(late, with(st)...)
			}, func(t *testing.T, r cluster.Result) {
				wantNoLiar(st, t, r.Stdout)
				wantResult(t, r, 0, scenario.BootstrapReasons)
			})
		})
	}
}

// bootstrapWithout bootstraps a cluster with all hosts, but does not start etcd on the host late.
func bootstrapWithout(st *scenario.LiarStage, late *cluster.Host) {
	st.Helper()
	var runs []*cluster.Running
	for _, h := range st.Hosts {
		runs = append(runs, st.Start(h, st.Access...))
	}

	for i, h := range st.Hosts {
		r := runs[i].Wait()
		st.Want(r, 0, scenario.BootstrapReasons)
		if h != late {
			h.StartWith(r.Stdout)
		}
	}

	finishBootstrap(st, scenario.Without(st.Hosts, late)...)
}

// TestLiarAtReplace replaces a dead member. The new host must not remove a healthy
// member instead.
func TestLiarAtReplace(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		dead, rest := st.Hosts[2], st.Hosts[:2]
		dead.Kill()
		st.RecordState(rest...)
		healthy := st.MemberID(rest[0])
		replace := []string{"claim intent-claim", "remove full-dead", "add room", "forget join-over", "emit join-listed"}
		prune := slices.Clone(replace)
		prune[1] = "remove prune-dead"
		st.WantSameMembers(rest[0], func() {
			eachPlans(st, some(st, healthy, "no liar", "itself", "without this host", "others unstarted", "others as learners", "three on one host"), replace)
			eachPlans(st, some(st, healthy, "only the term", "another leader", "progress", "CORRUPT", "auth of keys", "auth of all", "an endless intent", "never"), replace)
			eachPlans(st, some(st, healthy, "with strangers", "progress", "an intent"), prune, "-join-strategy=prune")
		})

		fresh := st.Lab.Host("3.6")
		joins(st, fresh, some(st, healthy, "progress")[0])
		st.Lab.WaitHealthy(3, rest[0], rest[1], fresh)
	})
}

// eachPlans checks that a new host plans these steps with each lie.
func eachPlans(st *scenario.LiarStage, lies []lie, want []string, more ...string) {
	st.Helper()
	eachPlansFor(st, st.Lab.Host("3.6"), lies, want, more...)
}

func eachPlansFor(st *scenario.LiarStage, h *cluster.Host, lies []lie, want []string, more ...string) {
	st.Helper()
	each(st, lies, func() cluster.Result {
		return st.Command("plan", h, with(st, append(more, "-o=json")...)...).Wait()
	}, func(t *testing.T, r cluster.Result) {
		if got := steps(st, t, r); !slices.Equal(got, want) || r.Code != 0 {
			t.Errorf("want %q, exit code 0; got %q, exit code %d: %s", want, got, r.Code, r)
		}
	})
}

// steps returns the steps of a plan.
func steps(st *scenario.LiarStage, t *testing.T, r cluster.Result) (list []string) {
	t.Helper()
	var out struct {
		Plans []struct {
			Step, Reason   string
			Config, Member json.RawMessage
		}
	}
	if err := json.Unmarshal([]byte(r.Stdout), &out); err != nil {
		t.Fatalf("plan: %v: %s", err, r)
	}

	for _, p := range out.Plans {
		list = append(list, p.Step+" "+p.Reason)
		wantNoLiar(st, t, string(p.Config)+string(p.Member))
	}

	return list
}

// joins boots a new host while a liar is running.
func joins(st *scenario.LiarStage, h *cluster.Host, of lie, more ...string) {
	st.Helper()
	liars := startLiars(st, of)
	defer liars.end()
	r := st.Elastic(h, with(st, more...)...)
	if !liars.wantNoPart(st.T) {
		st.Fatalf("%s joined with a liar (%s): %s", h.Name, of.name, r)
	}
	wantNoLiar(st, st.T, r.Stdout)
	st.Want(r, 0, "join-listed")
	h.StartWith(r.Stdout)
}

// eachJoins joins a host for each lie and removes it again.
func eachJoins(st *scenario.LiarStage, hosts []*cluster.Host, lies []lie, more ...string) {
	st.Helper()
	for i, of := range sample(lies) {
		if i > 0 {
			st.ExpireMembershipLock(hosts[0]) // the previous host was removed during its join
		}
		fresh := st.Lab.Host(st.Hosts[0].Version)
		joins(st, fresh, of, more...)
		st.Lab.WaitHealthy(len(hosts)+1, append(slices.Clone(hosts), fresh)...)
		m, _ := hosts[0].Membership().Of(fresh)
		hosts[0].Remove(m.ID)
		fresh.Kill()
		st.Lab.WaitHealthy(len(hosts), hosts...)
	}
}

// TestLiarAtStatus checks that status shows the real members, their health and their
// alarms, and nothing from the liar.
func TestLiarAtStatus(t *testing.T) {
	onStages(t, 3, "3.6", func(st *scenario.LiarStage) {
		h := st.Hosts[0]
		want := st.WaitStatus(h, 0, 3, 1, st.Access...)
		each(st, allLies(st, st.Leader), func() cluster.Result {
			return st.RunStatus(h, "json", with(st)...)
		}, func(t *testing.T, r cluster.Result) {
			var got scenario.Status
			if err := json.Unmarshal([]byte(r.Stdout), &got); err != nil {
				t.Fatalf("status: %v: %s", err, r)
			}
			if r.Code != 0 || essence(got) != essence(want) {
				t.Errorf("want exit code 0 and\n%s, got\n%s: %s", essence(want), essence(got), r)
			}
		})
	})
}

// essence returns the parts of a status that a liar could falsify.
func essence(s scenario.Status) string {
	var lines []string
	for _, m := range s.Members {
		line, _ := json.Marshal([]any{m.ID, m.Name, m.Role, m.Healthy, m.Stalled, m.Version, m.Alarms})
		lines = append(lines, string(line))
	}
	head, _ := json.Marshal([]any{s.Quorum, s.Voters, s.Healthy, s.Tolerance, s.Leader, s.Self})
	return string(head) + "\n" + strings.Join(lines, "\n")
}
