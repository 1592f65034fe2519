package slots

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/sttts/elastic-etcd/e2e/harness/repo"
)

// Cost is what a test, or each of its parallel subtests, needs.
type Cost struct {
	Seconds int // of the longest subtest
	Load    int // processor time per elapsed time, in percent
}

// usualCost applies to a test that is new, or too short to be recorded.
var usualCost = Cost{Seconds: 10, Load: 12}

// minLoad limits the number of tests that only wait, because they still need memory.
const minLoad = 5

// Costs maps a suite and a top-level test, such as "membership TestEvict", to its cost.
type Costs map[string]Cost

const costsHeader = `# What the longer end-to-end tests need: suite, test, seconds, and percent of one processor. The queue of harness/slots
# orders and weighs them by it. To update it, copy lines from bin/costs.txt after ".ci/run all".
`

// String returns the costs in the format of suite/costs.txt.
func (costs Costs) String() string {
	var text strings.Builder
	text.WriteString(costsHeader)
	for _, test := range slices.Sorted(maps.Keys(costs)) {
		if c := costs[test]; c.Seconds > usualCost.Seconds {
			fmt.Fprintf(&text, "%-72s %4d %3d\n", test, c.Seconds, c.Load)
		}
	}
	return text.String()
}

func parseCosts(text string) (Costs, error) {
	costs := Costs{}
	for line := range strings.Lines(text) {
		if strings.HasPrefix(line, "#") {
			continue
		}

		var suite, test string
		var c Cost
		if _, err := fmt.Sscan(line, &suite, &test, &c.Seconds, &c.Load); err != nil {
			return nil, fmt.Errorf("line %q: %w", line, err)
		}
		c.Load = max(c.Load, minLoad)
		costs[suite+" "+test] = c
	}

	return costs, nil
}

var recordedCosts = sync.OnceValues(func() (Costs, error) {
	text, err := os.ReadFile(repo.Path("e2e/suite/costs.txt"))
	if err != nil {
		return nil, err
	}
	return parseCosts(string(text))
})

// costOf returns the cost of a test in the suite of this process, which runs in the suite's directory.
func costOf(test string) (Cost, error) {
	dir, err := os.Getwd()
	if err != nil {
		return Cost{}, err
	}
	suite, err := filepath.Rel(repo.Path("e2e/suite"), dir)
	if err != nil {
		return Cost{}, err
	}

	costs, err := recordedCosts()
	topLevel, _, _ := strings.Cut(test, "/")
	return cmp.Or(costs[suite+" "+topLevel], usualCost), err
}
