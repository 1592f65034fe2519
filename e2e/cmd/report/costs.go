package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/slots"
)

// usage is what tests have used while they held a slot, in seconds.
type usage struct{ held, longest, processor float64 }

func (u usage) plus(other usage) usage {
	return usage{u.held + other.held, max(u.longest, other.longest), u.processor + other.processor}
}

// usageIn returns what an event reports, which is nothing unless it is an attribute of package slots.
func usageIn(e event) usage {
	seconds, _ := strconv.ParseFloat(e.Value, 64)
	switch e.Key {
	case slots.HeldAttr:
		return usage{held: seconds, longest: seconds}
	case slots.ProcessorAttr:
		return usage{processor: seconds}
	}
	return usage{}
}

// usageBy adds up the end-to-end tests that have the same key.
func (r *results) usageBy(key func(*test) string) map[string]usage {
	sums := map[string]usage{}
	for _, t := range r.where(func(t *test) bool { return t.isEndToEnd() && t.usage.held > 0 }) {
		sums[key(t)] = sums[key(t)].plus(t.usage)
	}
	return sums
}

const suiteDir = "e2e/suite/"

func (t *test) isEndToEnd() bool { return strings.HasPrefix(t.pkg, suiteDir) }

func (t *test) suite() string { return strings.TrimPrefix(t.pkg, suiteDir) }

func (t *test) suiteAndTopLevel() string {
	topLevel, _, _ := strings.Cut(t.name, "/")
	return t.suite() + " " + topLevel
}

// costs returns what the queue needs to know about each test.
func (r *results) costs() slots.Costs {
	costs := slots.Costs{}
	for name, u := range r.usageBy((*test).suiteAndTopLevel) {
		costs[name] = slots.Cost{Seconds: int(math.Round(u.longest)), Load: int(math.Round(100 * u.processor / u.held))}
	}
	return costs
}

// writeCosts lists all suites and the ten most expensive tests.
func (r *results) writeCosts(w io.Writer) {
	suites := r.usageBy((*test).suite)
	writeUsage(w, "suite", suites, len(suites))
	writeUsage(w, "test", r.usageBy((*test).suiteAndTopLevel), 10)
}

func writeUsage(w io.Writer, title string, sums map[string]usage, limit int) {
	names := slices.Sorted(maps.Keys(sums))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(sums[b].processor, sums[a].processor) })

	fmt.Fprintf(w, "\nprocessor  in slots  longest  %s\n", title)
	for _, name := range names[:min(limit, len(names))] {
		u := sums[name]
		fmt.Fprintf(w, "%8.0fs %8.0fs %7.0fs  %s\n", u.processor, u.held, u.longest, name)
	}
}
