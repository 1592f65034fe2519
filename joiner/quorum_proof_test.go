package joiner

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestQuorumProofs lets a solver check the claims about the quorum for clusters of any
// size. The solver compares each answer with the expected one in the file. The definitions
// there must agree with the decision.
func TestQuorumProofs(t *testing.T) {
	if _, err := exec.LookPath("z3"); err != nil {
		t.Skip("NOT TESTED: needs z3, a package of Debian and Fedora (.ci/run installs it)")
	}

	proofs, err := os.ReadFile("testdata/quorum.smt2")
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.Command("z3", "-in", "-smt2")
	cmd.Stdin = strings.NewReader(string(proofs) + differences())
	out, err := cmd.CombinedOutput()
	if err != nil || strings.Count(string(out), "sat\n") != strings.Count(string(proofs), "(check-sat)")+1 {
		t.Errorf("z3: %v\n%s", err, out)
	}
}

// differences returns a solver query for a cluster of up to nine voters in which a definition in the file disagrees
// with the decision code.
func differences() string {
	var some strings.Builder
	for voters := 1; voters <= 9; voters++ {
		fmt.Fprintf(&some, "(not (= (quorum %d) %d))\n", voters, quorum(voters))
		for healthy := 1; healthy <= voters; healthy++ {
			for name, takes := range stepsIn(healthy, voters) {
				fmt.Fprintf(&some, "(not (= (%s %d %d) %t))\n", name, healthy, voters, takes)
			}
		}
	}
	return "(assert (or " + some.String() + "))\n(set-info :status unsat)\n(check-sat)\n"
}

// stepsIn returns whether hosts take each step of quorum.smt2. The voters that are not healthy are
// dead. The new host is n0.
func stepsIn(healthy, voters int) map[string]bool {
	states := strings.Repeat("healthy ", healthy) + strings.Repeat("dead ", voters-healthy)
	c := cluster(states, addsWhileDown, refusing)
	beside := cluster(states, alsoMember(asLearner(member(0, "healthy"))))
	replacing := firstChange(RulesJoin, host(0, size(voters), promotes), observed(c))
	asVoter := func(p *Policy) { p.Learner = LearnerNever }
	status, _ := StatusOf(host(1), serving(1, c))
	stops, _ := status.MayStop()
	return map[string]bool{
		"adds":          firstChange(RulesJoin, host(0, size(0), strategy(Add), asVoter), observed(c)).Step == StepAdd,
		"promotes":      firstChange(RulesPromote, host(0, size(0)), serving(0, beside)).Step == StepPromote,
		"evicts":        firstChange(RulesEvict, host(1), serving(1, c)).Step == StepRemove,
		"leaves":        slices.Contains([]Step{StepRemove, StepMoveLeader}, firstChange(RulesLeave, host(1), serving(1, c)).Step),
		"stops":         stops,
		"removes-first": firstChange(RulesJoin, host(0, size(voters), asVoter), observed(c)).Step == StepRemove,
		"adds-first":    replacing.Step == StepAdd && replacing.Learner,
	}
}

// firstChange returns the first plan that changes the members or their leader, if there is one.
func firstChange(r Rules, p Policy, o Observation) Plan {
	for _, plan := range r.predict(p, o) {
		if plan.Step.Lasting() {
			return plan
		}
	}
	return Plan{}
}

// refusing lets the dead members refuse connections.
func refusing(c *Cluster) {
	for i := range c.Members {
		c.Members[i].Health.Refused = c.Members[i].Health.Reached == ""
	}
}
