package joiner

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"
	"testing"
)

// replay is the input of plan --observation.
type replay struct {
	Policy      Policy      `json:"policy"`
	Observation Observation `json:"observation"`
}

// FuzzObservation: every decision terminates, is deterministic, survives a round trip
// through JSON, does not modify its input, and can be executed.
func FuzzObservation(f *testing.F) {
	for i, c := range allCases(f) {
		if sampled(i) {
			f.Add(printed(f, replay{c.policy, c.obs}))
		}
	}
	for _, text := range hostileObservations {
		f.Add([]byte(text))
	}
	f.Fuzz(checkReplay)
}

// sampled reports whether "go test -short" uses seed i, too.
func sampled(i int) bool { return !testing.Short() || i%25 == 0 }

func checkReplay(t *testing.T, text []byte) {
	var r replay
	if json.Unmarshal(text, &r) != nil {
		return
	}

	before := printed(t, r)
	first := decisions(t, r)
	if after := printed(t, r); !bytes.Equal(after, before) {
		t.Errorf("a decision has changed %s to %s", before, after)
	}

	r = replay{}
	if err := json.Unmarshal(before, &r); err != nil {
		t.Fatalf("%s is not read again: %v", before, err)
	}

	if again := decisions(t, r); !bytes.Equal(first, again) {
		t.Errorf("%s decides %s, then %s", before, first, again)
	}
}

// hostileObservations contain values that no case has.
var hostileObservations = []string{
	`{}`, `null`, `{"observation":{"clusters":[{}]}}`, `{"observation":{"clusters":[null,null],"views":[null],"failures":[null],"disputes":[null],"hints":[null]}}`,
	`{"policy":{"name":"n1","peer_urls":["http://10.0.0.1:2380"],"size":-9223372036854775808,"dead_after":"-1h"},"observation":{"disk":{"state":"data"},"clusters":[{"id":"0","members":[{"id":"0"},{"id":"0","peer_urls":["http://10.0.0.1:2380"]}]}]}}`,
	`{"policy":{"name":"n1","peer_urls":["http://10.0.0.1:2380"],"strategy":"prune","size":9223372036854775807},"observation":{"disk":{"state":"fresh"},"discovery":{"kind":"v2","size":99,"entries":[{"key":"1","value":"n1=http://10.0.0.1:2380"},{},{}]},` +
		`"clusters":[{"id":"1","leader":"2","members":[{"id":"2","peer_urls":["http://10.0.0.1:2380"],"client_urls":["x"],"health":{"silent":"2540400h","stalled":"-2540400h","match":18446744073709551615,"following":true}}],` +
		`"intent":{"name":"\u001b[2J","peer_urls":null,"purpose":"\n","left":"2540400h","of":[],"size":-1},"begun":{"of":["1","2","3"],"size":9223372036854775807,"purpose":"join"}}]}}`,
	`{"policy":{"name":"n1","peer_urls":["http://10.0.0.1:2380"],"dead_after":"1m"},"observation":{"disk":{"state":"data","member_id":"1","cluster_id":"c","members":[]},"views":[{"from":"http://10.0.0.2:2380","cluster_id":"c","members":[{"id":"2","peer_urls":["http://10.0.0.2:2380"],"client_urls":["http://10.0.0.2:2379"]}]}]}}`,
	`{"policy":{"name":"","own":["http://10.0.0.1:2380"]},"observation":{"disk":{"state":"damaged"},"elapsed":"-2562047h47m16.854775808s","contacts":-1,"named":-1}}`,
}

func printed(t testing.TB, v any) []byte {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// decisions returns all decisions on an observation as JSON.
func decisions(t *testing.T, r replay) []byte {
	t.Helper()
	p, o := r.Policy, r.Observation
	foreseen := Predict(p, o)
	for i, plan := range foreseen {
		if last := i == len(foreseen)-1; !last && !plan.Step.Changes() {
			t.Errorf("step %d of %d is %s", i+1, len(foreseen), plan.Step)
		}
	}

	all := append([]Plan{Decide(p, o), DecideLeave(p, o), DecidePromotion(p, o), WhyNot(p, o), DecideRepair(p, o), DecideEvict(p, o), DecideHold(p, o), DecideUpgrade(p, o)}, append(RepairSteps(p, o), foreseen...)...)
	if len(all) == 0 || len(foreseen) > 64 {
		t.Errorf("%d steps are predicted", len(foreseen))
	}

	for i, plan := range all {
		checkPlan(t, o, plan, i < 6)
	}

	all = append(all, alternatives(p, o)...)
	s, ok := StatusOf(p, o)
	if ok && (s.Healthy < 0 || s.Healthy > s.Voters || s.Voters > len(s.Cluster.Members) || s.Tolerance >= max(s.Voters, 1) || s.Quorum && len(o.Clusters) == 0) {
		t.Errorf("%d of %d voters are healthy, %d may fail, of %d members", s.Healthy, s.Voters, s.Tolerance, len(s.Cluster.Members))
	}

	return printed(t, map[string]any{"plans": all, "status": s, "alarms": strings.Join(s.Alarms(), " "), "clear": s.Clear(), "warnings": strings.Join(Warnings(p, o), "\n")})
}

// alternatives returns the alternative plans that explain shows for a decision.
func alternatives(p Policy, o Observation) []Plan {
	var plans []Plan
	for _, rules := range []Rules{RulesJoin, RulesPromote, RulesLeave, RulesEvict, RulesHold, RulesRepair} {
		for _, a := range on(rules, p, o).Alternatives() {
			plans = append(plans, a.Plan)
		}
	}
	return plans
}

// checkPlan checks that a plan can be executed. A first plan must concern an observed cluster, unless it recovers the
// cluster of this host's data.
func checkPlan(t *testing.T, o Observation, plan Plan, first bool) {
	t.Helper()
	noBar := slices.ContainsFunc(o.Clusters, func(c Cluster) bool { return c.Denied != nil && c.Denied.Reason == "" }) // the plan takes its reason from the denial
	if plan.Reason == "" && !noBar || strings.TrimSpace(plan.Text) == "" {
		t.Errorf("a %s without a reason: %+v", plan.Step, plan)
	}

	missing := ""
	switch plan.Step {
	case StepRecord, StepRegister:
		missing = map[bool]string{true: "an entry"}[plan.Entry == nil]
	case StepClaim, StepRelease, StepForget:
		missing = map[bool]string{true: "an intent"}[plan.Lock == nil]
	case StepSnapshot, StepRemove, StepPromote, StepMoveLeader, StepUpdate:
		missing = map[bool]string{true: "a member"}[plan.Member == nil]
	case StepEmit:
		missing = map[bool]string{true: "a configuration"}[plan.Config == nil]
	case StepWait, StepRefuse:
		missing = map[bool]string{true: "an exit code"}[plan.Exit == ExitDone]
	case StepArchive, StepRecover, StepAdd, StepWatch, StepDone:
	default:
		missing = "a step that there is"
	}

	if missing != "" {
		t.Errorf("%s (%s) lacks %s: %+v", plan.Step, plan.Reason, missing, plan)
	}

	if _, seen := o.cluster(plan.Cluster); first && plan.Cluster != 0 && !seen && plan.Step != StepRecover {
		t.Errorf("%s (%s) is about cluster %s, which was not seen", plan.Step, plan.Reason, plan.Cluster)
	}
}
