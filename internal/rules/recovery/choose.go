package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Options holds what the operator declares about the hosts.
type Options struct {
	// Lost names the members whose data is permanently lost, by name or ID. Every member without a survivor file must
	// be listed, because a member that was merely forgotten could have the newest data.
	Lost []string
	// Learner allows the cluster to be rebuilt from a learner.
	Learner bool
}

// Choose picks the survivor from which the cluster is rebuilt. The error is a *Refusal.
//
// It picks the survivor with the greatest last term and index, which is also the rule of a raft election. That
// survivor's log contains every entry that any survivor knows to be committed. The commit index is no substitute,
// because followers learn it late, and neither is etcd's revision.
func Choose(survivors []Survivor, o Options) (Plan, error) {
	return input{survivors: newestFirst(survivors), Options: o}.choose()
}

// ChooseSole is Choose for a recovery that runs on the only survivor. It fills in the survivor's Hash itself. Its
// refusals do not refer to survivor files, because the operator has collected none.
func ChooseSole(s Survivor, o Options) (Plan, error) {
	return input{survivors: []Survivor{s.Sealed()}, Options: o, isSole: true}.choose()
}

func (i input) choose() (Plan, error) {
	for _, rule := range rules {
		if refused := rule(i); refused != nil {
			return Plan{}, refused
		}
	}
	chosen := i.survivors[0]
	p := Plan{Format: Format, Cluster: chosen.Cluster, Chosen: chosen, Survivors: i.survivors, Barred: i.excludedMembers()}
	p.ID = p.computeID()
	return p, nil
}

// input holds everything that Choose bases its decision on. The survivors are sorted with the newest data first.
type input struct {
	survivors []Survivor
	Options
	isSole bool // see ChooseSole
}

// newestFirst sorts the survivors by their data. Among survivors with equally new data, it prefers a member that has
// not left the cluster, then a voter, then the lower ID, so that the plan does not depend on the order of the files.
// It drops a file that was given twice.
func newestFirst(survivors []Survivor) []Survivor {
	sorted := slices.SortedFunc(slices.Values(survivors), func(a, b Survivor) int {
		return cmp.Or(b.compareData(a), filter.FalseFirst(a.Left != nil, b.Left != nil),
			filter.FalseFirst(a.isLearner(), b.isLearner()), cmp.Compare(a.Member, b.Member), cmp.Compare(a.Hash, b.Hash))
	})
	return slices.CompactFunc(sorted, func(a, b Survivor) bool { return a.Hash == b.Hash })
}

// compareData compares the ends of two logs as raft does in an election.
func (s Survivor) compareData(other Survivor) int {
	return cmp.Or(cmp.Compare(s.LastTerm, other.LastTerm), cmp.Compare(s.LastIndex, other.LastIndex))
}

// excludedMembers returns all members that any survivor lists, except the chosen one. This includes members from older
// lists, because they could form a quorum of such a list.
func (i input) excludedMembers() []Member {
	var lists [][]Member
	for _, s := range i.survivors {
		lists = append(lists, s.allMembers(), []Member{s.member()})
	}
	return filter.Drop(union(lists...), func(m Member) bool { return m.ID == i.survivors[0].Member })
}

// survivingMembers returns the members of a list that have a survivor file, and have not left the cluster.
func (i input) survivingMembers(list []Member) []Member {
	return filter.Keep(list, func(m Member) bool { return i.canVote(m) })
}

func (i input) hasFile(id joiner.ID) bool {
	return slices.ContainsFunc(i.survivors, func(s Survivor) bool { return s.Member == id })
}

func refusef(reason Reason, hint advice.Advice, format string, args ...any) *Refusal {
	return Refusal{Reason: reason, Text: fmt.Sprintf(format, args...)}.WithHint(hint)
}
