// Package explain shows earlier decisions of a host, the facts behind them, and whether this version
// would decide the same.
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

// detailed reports whether the evidence is wanted, too.
func (q Query) detailed() bool { return q.Member != "" || len(q.Files) > 0 }

// about reports whether a decision is about the member that is asked for.
func (q Query) about(d Decision) bool { return q.Member == "" || d.Decision().Concerns(q.Member) }

// Find reads the selected decisions, oldest first. If one is about the member, it returns all
// decisions of the same run. Unreadable files of the history are passed to skipped.
func (q Query) Find(skipped func(error)) ([]Decision, error) {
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
			skipped(err)
		case !r.Time.Before(q.Since):
			found = append(found, Decision{File: path, Record: r})
		}
	}
	slices.SortStableFunc(found, func(a, b Decision) int { return a.Time.Compare(b.Time) })
	return slices.Concat(slices.DeleteFunc(runs(found), func(run []Decision) bool { return !slices.ContainsFunc(run, q.about) })...), nil
}

// runs groups decisions by the run that made them.
func runs(found []Decision) [][]Decision {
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
