package snapcatalog

import (
	"testing"
	"time"
)

// A restore on new hosts cannot tell that it has replaced the cluster, so the choice between both timelines is unclear.
func TestSuccessor(t *testing.T) {
	head := func(id TimelineID, revision, minute int64, earlier ...Position) Entry {
		return Entry{Timeline: Timeline{ID: id, Cluster: 1, Earlier: earlier}, Revision: revision, Time: time.Unix(60*minute, 0)}
	}
	fork := Position{Timeline: "first", Cluster: 1, Revision: 24}

	for name, c := range map[string]struct {
		heads []Entry
		want  TimelineID
	}{
		"nothing is known":             {nil, "first"},
		"a restore on new hosts":       {[]Entry{head("first", 24, 1), head("second", 30, 2, fork)}, "second"},
		"two such restores":            {[]Entry{head("first", 24, 1), head("second", 30, 2, fork), head("third", 40, 3, fork)}, "third"},
		"a drill beside the original":  {[]Entry{head("first", 25, 1), head("drill", 30, 2, fork)}, "first"},
		"a timeline of another origin": {[]Entry{head("first", 24, 1), head("other", 30, 2)}, "first"},
	} {
		if got := (Choice{Candidates: c.heads}).Successor("first"); got != c.want {
			t.Errorf("%s: the successor is %s, want %s", name, got, c.want)
		}
	}
}
