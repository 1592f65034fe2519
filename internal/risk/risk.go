// Package risk finds what endangers a cluster today. Gather reads the facts, and Find is a pure function of them.
package risk

import (
	"slices"

	"github.com/sttts/elastic-etcd/internal/incident"
)

// Urgency orders risks. Its values are in JSON and in metrics.
type Urgency string

// The urgencies, the highest first.
const (
	Now    Urgency = "now"    // clients are hurt, or the next fault hurts them
	Soon   Urgency = "soon"   // something to do
	Advice Urgency = "advice" // worth knowing, but it may be wanted: it does not change the exit code of doctor
)

// Code names a kind of risk. Its values are in JSON and in metrics.
type Code string

// Risk is one finding. Its texts contain names from the cluster, so they are untrusted.
type Risk struct {
	Code    Code
	Urgency Urgency
	Members []incident.Member // empty if it is about the whole cluster
	Text    string
	Remedy  string
}

// rules are in the order in which risks of the same urgency are listed.
var rules = []func(Facts) []Risk{
	evenSize,
}

// Find returns the risks, the most urgent first.
func Find(f Facts) (all []Risk) {
	for _, rule := range rules {
		all = append(all, rule(f)...)
	}
	rank := func(r Risk) int { return slices.Index([]Urgency{Now, Soon, Advice}, r.Urgency) }
	slices.SortStableFunc(all, func(a, b Risk) int { return rank(a) - rank(b) })
	return all
}
