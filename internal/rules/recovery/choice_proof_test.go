package recovery

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/joiner"
)

// TestChoiceProofs lets a solver check the claims of testdata/choice.smt2, and that Choose agrees
// with the definitions there for up to nine voters.
func TestChoiceProofs(t *testing.T) {
	if _, err := exec.LookPath("z3"); err != nil {
		t.Skip("NOT TESTED: needs z3, a package of Debian and Fedora (.ci/run installs it)")
	}

	claims, err := os.ReadFile("testdata/choice.smt2")
	if err != nil {
		t.Fatal(err)
	}

	all := fmt.Sprintf("%s(assert (not (and %s%s)))\n(set-info :status unsat)\n(check-sat)\n", claims, recoveries(), choices(t))
	z3 := exec.Command("z3", "-in", "-smt2")
	z3.Stdin = strings.NewReader(all)
	if out, err := z3.CombinedOutput(); err != nil || strings.Count(string(out), "sat\n") != strings.Count(all, "(check-sat)") {
		t.Errorf("z3: %v\n%s", err, out)
	}
}

// logEnd is the last entry of a survivor.
type logEnd struct{ term, index uint64 }

// recoveries says for which numbers of survivors and voters there is a plan.
func recoveries() (facts string) {
	for voters := 1; voters <= 9; voters++ {
		var ends []logEnd
		for len(ends) < voters {
			ends = append(ends, logEnd{2, 5})
			_, err := chooseAmong(voters, ends...)
			facts += fmt.Sprintf("(= (recovers %d %d) %t)\n", len(ends), voters, err == nil)
		}
	}
	return facts
}

// choices says when the second of two survivors is chosen. If both are equal, the first is chosen.
func choices(t *testing.T) (facts string) {
	ends := []logEnd{{2, 4}, {2, 5}, {2, 6}, {3, 4}, {3, 5}, {3, 6}, {4, 4}, {4, 5}, {4, 6}}
	for _, one := range ends {
		for _, two := range ends {
			plan, err := chooseAmong(5, one, two)
			if err != nil {
				t.Fatal(err)
			}
			facts += fmt.Sprintf("(= (newer %d %d %d %d) %t)\n", two.term, two.index, one.term, one.index, plan.Chosen.Member == 2)
		}
	}
	return facts
}

// chooseAmong chooses among the first voters of a cluster. The others are lost.
func chooseAmong(voters int, ends ...logEnd) (Plan, error) {
	var members []Member
	var survivors []Survivor
	var o Options
	for id := range joiner.ID(voters) {
		members = append(members, Member{ID: id + 1, Name: fmt.Sprint("n", id+1)})
	}

	for i, m := range members {
		if i >= len(ends) {
			o.Lost = append(o.Lost, m.Name)
			continue
		}
		s := Survivor{Format: Format, Host: m.Name, Cluster: 1, Member: m.ID, Name: m.Name, Members: members, LastTerm: ends[i].term, LastIndex: ends[i].index, Commit: 3}
		survivors = append(survivors, s.Sealed())
	}

	return Choose(survivors, o)
}
