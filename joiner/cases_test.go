package joiner

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/datadriven"
)

// testCase is a case of testdata.
type testCase struct {
	name   string // the file and the line
	verb   string
	policy Policy
	obs    Observation
}

// verbs are the commands of the cases.
var verbs = map[string]func(Policy, Observation) []Plan{
	"start": nextSteps, "next": only(Decide), "plan": Predict,
	"promote": only(DecidePromotion), "leave": only(DecideLeave), "evict": RulesEvict.predict, "hold": RulesHold.predict, "repair": only(DecideRepair),
	"restore": restoreSteps, "defrag": PredictDefrag, "upgrade": only(DecideUpgrade), "restart": PredictRestart, "after-stop": afterStop,
	"power-off": powerOff, "status": statusResult, "afresh": afresh, "fresh-start": freshStart,
}

// statusResult is what keeps status from reporting success.
func statusResult(p Policy, o Observation) []Plan {
	s, _ := StatusOf(p, o)
	if plan, isBlocked := WhyNoStatus(p, o, s); isBlocked {
		return []Plan{plan}
	}
	return []Plan{*finish(HoldDone, "status is not refused")}
}

// afresh is the check of detach --new.
func afresh(p Policy, o Observation) []Plan {
	if plan, isRefused := RefusedFreshStart(p, o); isRefused {
		return []Plan{plan}
	}
	return []Plan{*finish(HoldDone, "the fresh start is not refused")}
}

// freshStart returns the steps of repair --fresh-start.
func freshStart(p Policy, o Observation) []Plan {
	plan := DecideFreshStart(p, o.Disk)
	if plan.Step != StepRecord {
		return []Plan{plan}
	}
	return []Plan{plan, FreshStartPermitted(p)}
}

// powerOff predicts the steps of RunPowerOff.
func powerOff(p Policy, o Observation) []Plan {
	p.Group, p.PowersOff = true, true
	return RulesPowerOff.predict(p, o)
}

// afterStop is the check before a restart.
func afterStop(p Policy, o Observation) []Plan {
	if plan, refused := RefusedAfterStop(p, o); refused {
		return []Plan{plan}
	}
	return []Plan{*mayStopNow("the next start is not refused")}
}

func only(decide func(Policy, Observation) Plan) func(Policy, Observation) []Plan {
	return func(p Policy, o Observation) []Plan { return []Plan{decide(p, o)} }
}

// restoreSteps returns the next step of a restore, and the final plan if the restore succeeds.
func restoreSteps(p Policy, o Observation) []Plan {
	p.Restore = cmp.Or(p.Restore, aSnapshot())
	if d := o.Discovery; d.Listed() { // see Policy.UsesInitialMembers
		o.Discovery, o.Hints = Discovery{}, append(o.Hints, Hint{Source: d.Source, PeerURLs: d.peerURLs()})
	}

	plan := RulesRestore.Decide(p, o)
	if plan.Step != StepEmit {
		return []Plan{plan}
	}
	return []Plan{plan, Restored(p, o, plan)}
}

// nextSteps returns the next step, and also the following ones if that step takes the lock or completes a join.
func nextSteps(p Policy, o Observation) []Plan {
	plans := []Plan{Decide(p, o)}
	for len(plans) < 5 && slices.Contains([]Step{StepClaim, StepForget}, last(plans).Step) {
		o = o.predictAfter(p, last(plans))
		plans = append(plans, Decide(p, o))
	}
	return plans
}

// TestCases checks that the cases in testdata give the results in their files. After an intended change, run it
// with -rewrite and read the diff.
func TestCases(t *testing.T) {
	for _, file := range caseFiles(t) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			datadriven.RunTest(t, file, func(t *testing.T, d *datadriven.TestData) string {
				c := readCase(t, d)
				for _, plan := range c.plans() {
					if plan.Text == "" || plan.Exit != ExitDone && plan.Hint == "" {
						d.Fatalf(t, "%s (%s) has no text, or ends in %d without a hint", plan.Step, plan.Reason, plan.Exit)
					}
				}
				return c.shown()
			})
		})
	}
}

func caseFiles(t testing.TB) []string {
	t.Helper()
	files, err := filepath.Glob("testdata/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatalf("no cases in testdata: %v", err)
	}
	return files
}

func readCase(t testing.TB, d *datadriven.TestData) testCase {
	t.Helper()
	if verbs[d.Cmd] == nil {
		d.Fatalf(t, "there is no verb %q", d.Cmd)
	}
	c := testCase{name: d.Pos, verb: d.Cmd}
	c.policy, c.obs = readScene(t, d.Input)
	return c
}

// read caches the cases for allCases.
var read struct {
	sync.Once
	cases []testCase
}

// allCases returns all cases, for tests of properties that hold in each of them. Tests may change the fields of a
// case, but not what its pointers and slices refer to.
func allCases(t testing.TB) []testCase {
	t.Helper()
	read.Do(func() {
		for _, file := range caseFiles(t) {
			datadriven.RunTestAny(t, file, func(t testing.TB, d *datadriven.TestData) string {
				read.cases = append(read.cases, readCase(t, d))
				return d.Expected
			})
		}
	})

	if len(read.cases) == 0 {
		t.Fatal("the cases were not read")
	}

	return slices.Clone(read.cases)
}

// startCases returns the cases of a host that is about to start etcd.
func startCases(t testing.TB) []testCase {
	t.Helper()
	return slices.DeleteFunc(allCases(t), func(c testCase) bool { return !slices.Contains([]string{"start", "next", "plan"}, c.verb) })
}

func (c testCase) plans() []Plan { return verbs[c.verb](c.policy, c.obs) }

// shown formats a result as it appears in the files: a line for each step, the text of the last step, and the
// warnings that are logged if etcd starts.
func (c testCase) shown() string {
	var lines []string
	plans := c.plans()
	for _, plan := range plans {
		line := fmt.Sprintf("%s: %s", plan.Step, plan.Reason)
		if plan.Detail != "" {
			line += " detail=" + string(plan.Detail)
		}
		line += subject(plan)
		if plan.Exit != ExitDone {
			line += fmt.Sprintf(" (exit %d)", plan.Exit)
		}
		lines = append(lines, line)
	}

	end := last(plans)
	lines = append(lines, "  "+end.Text)
	if end.Hint != "" {
		lines = append(lines, "  what to do: "+end.Hint)
	}

	if end.Step == StepEmit {
		for _, warning := range Warnings(c.policy, c.obs) {
			lines = append(lines, "  warning: "+warning)
		}
	}

	return strings.Join(lines, "\n")
}

// subject is whom or what a step is about.
func subject(plan Plan) string {
	about := ""
	switch {
	case plan.Config != nil && len(plan.Config.InitialCluster) > 0:
		about = fmt.Sprintf(", %s cluster %s", plan.Config.InitialClusterState, initialCluster(plan.Config.InitialCluster))
	case plan.Member != nil:
		about = ", member " + describe(*plan.Member)
	case plan.Step == StepAdd:
		about = map[bool]string{true: ", as a learner", false: ", as a voter"}[plan.Learner]
		if i := plan.Lock; i != nil && i.Replaces != 0 {
			about += " in place of member " + i.Replaces.String()
		}
	case plan.Lock != nil:
		about = fmt.Sprintf(", %s of %s", plan.Lock.Purpose, plan.Lock.Name)
	}

	if plan.Entry != nil {
		about += ", registration " + plan.Entry.Value
	}

	return about
}
