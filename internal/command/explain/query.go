// Package explain implements elastic-etcd explain. It shows the decisions that a host has made, such as the removal of
// a member, and the facts on which they were based. It also replays each decision, to show whether this version would
// decide the same.
//
// Package joiner makes the decisions, and package decisionlog records them. A run is one invocation of elastic-etcd,
// which may make several decisions. A record has the host's settings (Policy), what it saw (Observation), and what it
// decided (Plans[0]). Rules names the procedure that decided, such as a join or a leave. If Rules is empty, the file is
// the JSON output of elastic-etcd plan, and Plans has all the steps that it predicted. A plan's Witnesses lists its
// witnesses: the servers that have confirmed the member list.
package explain

import (
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// Query selects decisions.
type Query struct {
	Member string // a name or an ID; if empty, all decisions
	Since  time.Time
	Files  []string // if empty, the files of the history in Dir
	Dir    string
}

// wantsEvidence reports whether the output should include the evidence.
func (q Query) wantsEvidence() bool { return q.Member != "" || len(q.Files) > 0 }

// matches reports whether a decision concerns the member of the query.
func (q Query) matches(d Decision) bool { return q.Member == "" || d.Decision().Concerns(q.Member) }

// Find reads the selected decisions, oldest first. If any decision of a run concerns the member, the result includes
// all decisions of that run. If a file in Dir cannot be read, Find calls onSkipped with the error, and continues.
func (q Query) Find(onSkipped func(error)) ([]Decision, error) {
	paths := q.Files
	if len(paths) == 0 {
		var err error
		if paths, err = decisionlog.Files(q.Dir); err != nil {
			return nil, err
		}
	}

	var found []Decision
	for _, path := range paths {
		r, err := decisionlog.Read(path)
		switch {
		case err != nil && len(q.Files) > 0:
			return nil, exit.Usagef("%w", err)
		case err != nil:
			onSkipped(err)
		case !r.Time.Before(q.Since):
			found = append(found, Decision{File: path, Record: r})
		}
	}

	slices.SortStableFunc(found, func(a, b Decision) int { return a.Time.Compare(b.Time) })
	return slices.Concat(slices.DeleteFunc(groupByRun(found), func(run []Decision) bool { return !slices.ContainsFunc(run, q.matches) })...), nil
}

// groupByRun groups decisions by the run that made them.
func groupByRun(found []Decision) [][]Decision {
	var groups [][]Decision
	for i, d := range found {
		if i == 0 || !d.Run.Equal(found[i-1].Run) || d.Policy.Name != found[i-1].Policy.Name {
			groups = append(groups, nil)
		}
		last := &groups[len(groups)-1]
		*last = append(*last, d)
	}
	return groups
}

// notFoundText says that no decision was found, and where else to look.
func (q Query) notFoundText() string {
	text := "no matching decision was found in " + q.Dir
	if q.Member != "" {
		text += ": run this on the host that joined or left at the time when the member was removed"
	}
	return text
}
