package joiner

import (
	"context"
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// held3 is a full cluster whose member n3 is dead, and in which this host holds the membership lock.
var held3 = observed(cluster("healthy healthy dead", intent(4), begun(4, 1, 2, 3)))

func on(r Rules, p Policy, o Observation) Decision { return Decision{r, p, o, r.Decide(p, o)} }

// TestAlternatives: each case lists the facts that would change the decision on their own, and the resulting decisions.
func TestAlternatives(t *testing.T) {
	n2, n3 := "member "+describe(member(2, "healthy")), "member "+describe(member(3, "dead"))
	for _, c := range []struct {
		name     string
		decision Decision
		want     string
	}{
		{"a removal", on(RulesJoin, host(4), held3), `
			if ` + n2 + ` had been unreachable and without progress for 1m0s: quorum-at-risk
			if ` + n3 + ` had answered this host: full
			if ` + n3 + ` had been caught up with the leader's log: full
			if --join-strategy had been prepare: not-prepared
			if --join-strategy had been add: full
			if --dead-after had been more than 1m0s: watch-members`},
		{"a full cluster", on(RulesJoin, host(4), observed(cluster("healthy healthy healthy"))), `
			if ` + n2 + ` had been unreachable and without progress for 1m0s: intent-claim
			if ` + n3 + ` had been unreachable and without progress for 1m0s: intent-claim
			if --join-strategy had been prepare: not-prepared
			if --cluster-size had been 4: intent-claim`},
	} {
		var got strings.Builder
		for _, a := range c.decision.Alternatives() {
			got.WriteString("\n\t\t\tif " + a.If + ": " + string(a.Plan.Reason))
		}
		if got.String() != c.want {
			t.Errorf("%s (%s): got%s\nwant%s", c.name, c.decision.Plan.Reason, got.String(), c.want)
		}
	}
}

// TestAlternativesChangeNothing: the decision itself stays as it is.
func TestAlternativesChangeNothing(t *testing.T) {
	d := on(RulesJoin, host(4), held3)
	before := asJSON(t, d)
	d.Alternatives()
	if after := asJSON(t, d); after != before {
		t.Errorf("was %s\nis %s", before, after)
	}
}

func asJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func toEvict(i *Lock) { i.Purpose = ToEvict }

// TestReplay: every decision of a run can be replayed from JSON, even if the run keeps state, as leave does.
func TestReplay(t *testing.T) {
	mine := intent(1, toLeave)
	for name, c := range map[string]struct {
		run   func(context.Context, Policy, World) (Plan, error)
		p     Policy
		world []Observation
		steps string
	}{
		"join":  {Run, host(4), []Observation{claimless, full, roomy, listed}, "claim remove add"},
		"found": {Run, host(1), []Observation{founders2}, ""},
		"leave": {RunLeave, nowhere(1), []Observation{
			serving(1, cluster("healthy healthy healthy", mine, leads(2))),
			hasData(1, cluster("", mine, alsoMember(member(2, "healthy"), member(3, "healthy")))),
			hasData(1, cluster("", alsoMember(member(2, "healthy"), member(3, "healthy")))),
		}, "remove release"},
		"evict": {RunEvict, host(9, func(p *Policy) { p.Evicts = hostName(3) }), []Observation{
			observed(cluster("healthy healthy dead")),
			observed(cluster("healthy healthy dead", intent(9, toEvict))),
			observed(cluster("healthy healthy", intent(9, toEvict))),
			observed(cluster("healthy healthy")),
		}, "claim remove release"},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			w := script{world: c.world}
			if _, err := c.run(ctx, c.p, &w); err != nil || !strings.HasPrefix(strings.Join(w.steps, " "), c.steps) || len(w.decided) == 0 {
				t.Fatalf("%s: %v, steps %v, %d decisions", name, err, w.steps, len(w.decided))
			}

			for _, d := range w.decided {
				var read Decision
				if err := json.Unmarshal([]byte(asJSON(t, d)), &read); err != nil {
					t.Fatal(err)
				}
				if got, want := asJSON(t, read.Replay()), asJSON(t, d.Plan); got != want {
					t.Errorf("%s: decided %s\nreplayed %s", name, want, got)
				}
			}
		})
	}
}

// TestDiscreet: the history does not contain the token, and replaying a bootstrap decision requires it.
func TestDiscreet(t *testing.T) {
	d := on(RulesJoin, host(1), beforeBootstrap(1, "unspent", founder(1), founder(2), founder(3)))
	if d.Plan.Reason != Found {
		t.Fatalf("reason %s", d.Plan.Reason)
	}

	shown := d.Discreet()
	if text := asJSON(t, shown); strings.Contains(text, "0123456789abcdef") {
		t.Errorf("the token is in %s", text)
	}

	if again := shown.Discreet(); !reflect.DeepEqual(again, shown) {
		t.Errorf("a second time it is %s", asJSON(t, again))
	}

	if !shown.LacksToken() || d.LacksToken() {
		t.Errorf("lacks the token: %v, with it %v", shown.LacksToken(), d.LacksToken())
	}

	if shown.Replay().SameAs(d.Plan) {
		t.Error("the token does not matter here: this test proves nothing")
	}

	if back := shown.WithToken(token); !reflect.DeepEqual(back, d) {
		t.Errorf("with the token: %s\nwant %s", asJSON(t, back), asJSON(t, d))
	}
}

func TestSameAs(t *testing.T) {
	was := Plan{Step: StepArchive, Reason: Repair, Text: "a", RecordRun: true, Member: &Member{ID: 1}}
	for text, c := range map[string]struct {
		change func(*Plan)
		want   bool
	}{
		"another text":   {func(p *Plan) { p.Text = "b" }, true},
		"another reason": {func(p *Plan) { p.Reason = DataRemoved }, false},
		"no record":      {func(p *Plan) { p.RecordRun = false }, false},
		"no member":      {func(p *Plan) { p.Member = nil }, false},
	} {
		now := was
		if c.change(&now); was.SameAs(now) != c.want {
			t.Errorf("%s: %v", text, !c.want)
		}
	}
}

func TestConcerns(t *testing.T) {
	d := on(RulesJoin, host(4), held3) // n4 removes n3
	for who, want := range map[string]bool{"n3": true, initialMemberID(3).String(): true, "n4": true, "n1": false, initialMemberID(1).String(): false, "0": false} {
		if got := d.Concerns(who); got != want {
			t.Errorf("%s: %v", who, got)
		}
	}
}

// again returns a value after a round trip through JSON.
func again[T any](t *testing.T, v T) (kept T) {
	t.Helper()
	b, err := json.Marshal(v)
	if err == nil {
		err = json.Unmarshal(b, &kept)
	}
	if err != nil {
		t.Fatal(err)
	}
	return kept
}

// TestLeaveReplays: the first policy and the observations of a leave are enough to replay every step, even after
// the member is gone.
func TestLeaveReplays(t *testing.T) {
	others := alsoMember(member(2, "healthy"), member(3, "healthy"))
	p, steps := nowhere(1), []string{}
	for _, o := range []Observation{
		serving(1, cluster("healthy healthy healthy")),
		serving(1, cluster("healthy healthy healthy", intent(1, toLeave))),
		serving(1, cluster("healthy healthy healthy", intent(1, toLeave), leads(2))),
		hasData(1, cluster("", intent(1, toLeave), others)),
		hasData(1, cluster("", others)),
	} {
		o = again(t, o)
		p = again(t, p.SettleLeave(o))
		steps = append(steps, string(DecideLeave(p, o).Step))
	}

	if got := strings.Join(steps, " "); got != "claim move-leader remove release done" {
		t.Errorf("the steps are %s", got)
	}
}
