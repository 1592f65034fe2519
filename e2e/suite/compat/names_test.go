package compat

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// names holds the names that scripts and other programs rely on, grouped by kind, such as "exit codes" or "flags of
// elastic-etcd status".
type names map[string][]string

func namesOf(t *testing.T, product []*packages.Package) names {
	t.Helper()
	n := names{}
	n.addCommand("elastic-etcd", rootCommand(t))
	n.add("shells of elastic-etcd completion", shells(t)...)
	n.addService(t)
	for _, p := range product {
		n.addConstants(p)
		n.addLiterals(p)
		n.addHostMetrics(p)
	}
	n.addJSON(product)
	return n
}

func (n names) add(group string, words ...string) { n[group] = append(n[group], words...) }

// String returns each group as a line, with its names indented below it.
func (n names) String() string {
	const width = 120
	var lines []string
	for _, group := range slices.Sorted(maps.Keys(n)) {
		for i, word := range slices.Compact(slices.Sorted(slices.Values(n[group]))) {
			switch last := len(lines) - 1; {
			case i == 0:
				lines = append(lines, group, "\t"+word)
			case len(lines[last])+len(word) < width:
				lines[last] += " " + word
			default:
				lines = append(lines, "\t"+word)
			}
		}
	}

	return strings.Join(lines, "\n") + "\n"
}

func parseNames(text string) names {
	n, group := names{}, ""
	for line := range strings.Lines(text) {
		if line[0] == '\t' {
			n.add(group, strings.Fields(line)...)
		} else {
			group = strings.TrimSpace(line)
		}
	}
	return n
}

// lostIn returns the names that are missing from today, each as "GROUP: NAME".
func (n names) lostIn(today names) []string {
	var lost []string
	for _, group := range slices.Sorted(maps.Keys(n)) {
		now := today[group]
		if strings.HasPrefix(group, jsonKeys) {
			now = today.successor(group, n[group])
		}
		for _, word := range without(n[group], now) {
			lost = append(lost, group+": "+word)
		}
	}
	return lost
}

func without(words, others []string) []string {
	return filter.Drop(words, func(word string) bool { return slices.Contains(others, word) })
}
