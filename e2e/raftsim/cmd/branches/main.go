// Branches checks that the tests cover every branch of the decision rules. A branch is a block of "go test -cover"
// in a function of package joiner whose name starts with Decide, or in a function that these call. The arguments are
// cover profiles, as NAME=FILE. Run it in the directory e2e/raftsim. It exits with status 1 if there is a branch that
// no profile covers.
package main

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

const joinerDir = "../../joiner"

func main() {
	flag.Parse()
	if err := run(flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "branches:", err)
		os.Exit(1)
	}
}

func run(profiles []string) error {
	s, err := readSource(joinerDir)
	if err != nil {
		return err
	}

	decision := s.decisionFunctions()
	all := branches{}
	for _, p := range profiles {
		name, file, _ := strings.Cut(p, "=")
		some, err := readProfile(file, decision)
		if err != nil {
			return err
		}
		fmt.Printf("%d of %d branches of the decision are run by the %s\n", len(some)-len(some.missed()), len(some), name)
		for b, ran := range some {
			all[b] = all[b] || ran
		}
	}

	return all.report()
}

// branch identifies a branch by the position at which it begins.
type branch struct {
	file         string
	line, column int
}

// branches says for each branch whether it has run.
type branches map[branch]bool

// readProfile reads a cover profile, and returns the branches that are within the given line ranges.
func readProfile(file string, within []lineRange) (branches, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}

	all := branches{}
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		name, rest, _ := strings.Cut(line, ":")
		b := branch{file: path.Base(name)}
		end := ""
		statements := 0
		runs := 0
		if _, err := fmt.Sscanf(rest, "%d.%d,%s %d %d", &b.line, &b.column, &end, &statements, &runs); err != nil {
			return nil, fmt.Errorf("%s: %q: %w", file, line, err)
		}
		if slices.ContainsFunc(within, b.isIn) {
			all[b] = all[b] || runs > 0
		}
	}

	return all, nil
}

func (b branch) isIn(l lineRange) bool { return b.file == l.file && l.from <= b.line && b.line <= l.to }

func (all branches) missed() []branch {
	missed := slices.DeleteFunc(slices.Collect(maps.Keys(all)), func(b branch) bool { return all[b] })
	slices.SortFunc(missed, func(a, b branch) int {
		return cmp.Or(cmp.Compare(a.file, b.file), a.line-b.line, a.column-b.column)
	})
	return missed
}

func (all branches) report() error {
	missed := all.missed()
	for _, b := range missed {
		fmt.Printf("joiner/%s:%d:%d: not run\n", b.file, b.line, b.column)
	}
	if len(missed) > 0 || len(all) == 0 {
		return fmt.Errorf("%d of %d branches are not run: add a case to joiner/testdata for each, or delete it", len(missed), len(all))
	}
	fmt.Printf("all %d branches are run\n", len(all))
	return nil
}
