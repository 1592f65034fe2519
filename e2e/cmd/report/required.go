package main

import (
	"os"
	"path"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// readList reads a list of end-to-end tests in the format of suite/mainpaths.txt.
func readList(file string) (tests []*test, err error) {
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if words := strings.Fields(line); len(words) == 2 {
			tests = append(tests, &test{pkg: "e2e/suite/" + words[0], name: words[1]})
		}
	}
	return tests, err
}

// absent returns the required tests that neither ran nor were skipped. go test accepts a -run that matches nothing, so
// a renamed test would otherwise drop out unnoticed.
func (r *results) absent(required []*test) []*test {
	return filter.Drop(required, func(want *test) bool {
		return slices.ContainsFunc(r.tests, func(t *test) bool {
			isSkippedParent := t.name != "" && t.state == skipped && t.contains(want)
			return want.contains(t) || isSkippedParent
		})
	})
}

// skippedExcept returns the skipped tests that match none of the patterns, which have the syntax of path.Match.
func (r *results) skippedExcept(patterns []*test) []*test {
	return slices.DeleteFunc(r.ended(skipped), func(t *test) bool {
		return slices.ContainsFunc(patterns, func(pattern *test) bool {
			matches, _ := path.Match(pattern.name, t.name) // a malformed pattern matches nothing
			return matches && pattern.pkg == t.pkg
		})
	})
}
