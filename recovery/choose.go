package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/joiner"
)

// Options are what a human says about the hosts.
type Options struct {
	// Lost names the members whose data is lost for good, by name or ID. Each member
	// without a file has to be among them: a forgotten one could have the newest data.
	Lost []string
	// Learner permits that a learner becomes the cluster.
	Learner bool
}

// Choose finds the survivor that becomes the cluster. The error is a *Refusal.
//
// That is the one with the greatest last term and index, by which raft elects, too: its
// log has each entry that any survivor knows to be committed. The commit index does not
// show that, as followers learn of it late, and neither does etcd's revision.
func Choose(survivors []Survivor, o Options) (Plan, error) {
	g := given{newestFirst(survivors), o}
	for _, rule := range rules {
		if refused := rule(g); refused != nil {
			return Plan{}, refused
		}
	}
	chosen := g.survivors[0]
	p := Plan{Format: Format, Cluster: chosen.Cluster, Chosen: chosen, Survivors: g.survivors, Barred: g.others()}
	p.ID = p.identity()
	return p, nil
}

// given is what a choice rests on, the newest data first.
type given struct {
	survivors []Survivor
	Options
}

// newestFirst sorts by the data. Of equal ones a member that has not left is better, then a voter,
// then the lower ID, so that each order of the files leads to the same plan.
// A file that was given twice counts once.
func newestFirst(survivors []Survivor) []Survivor {
	sorted := slices.SortedFunc(slices.Values(survivors), func(a, b Survivor) int {
		return cmp.Or(b.compareData(a), compareBools(a.Left != nil, b.Left != nil), compareBools(a.isLearner(), b.isLearner()),
			cmp.Compare(a.Member, b.Member), cmp.Compare(a.Hash, b.Hash))
	})
	return slices.CompactFunc(sorted, func(a, b Survivor) bool { return a.Hash == b.Hash })
}

// compareData compares the ends of two logs as raft does in an election.
func (s Survivor) compareData(other Survivor) int {
	return cmp.Or(cmp.Compare(s.LastTerm, other.LastTerm), cmp.Compare(s.LastIndex, other.LastIndex))
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// others are all members that any survivor lists, and that are not the chosen one. Those
// of an older list are among them, as they could be a quorum of that list.
func (g given) others() []Member {
	var lists [][]Member
	for _, s := range g.survivors {
		lists = append(lists, s.all(), []Member{s.member()})
	}
	return without(union(lists...), func(m Member) bool { return m.ID == g.survivors[0].Member })
}

// here are the members of a list that have a file, and have not left.
func (g given) here(list []Member) []Member {
	return without(list, func(m Member) bool { return !g.canVote(m) })
}

func (g given) isHere(id joiner.ID) bool {
	return slices.ContainsFunc(g.survivors, func(s Survivor) bool { return s.Member == id })
}

func refusef(reason Reason, hint string, format string, args ...any) *Refusal {
	return &Refusal{Reason: reason, Text: fmt.Sprintf(format, args...), Hint: hint}
}
