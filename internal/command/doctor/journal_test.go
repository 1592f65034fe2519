package doctor

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestSummarizeJournal(t *testing.T) {
	start := time.Date(2027, 1, 4, 3, 0, 0, 0, time.UTC)
	at := func(second int, topic incident.Topic, took time.Duration) incident.Line {
		return incident.Line{Topic: topic, Time: start.Add(time.Duration(second) * time.Second), Took: joiner.Duration(took)}
	}
	lost := func(second int) incident.Line { return at(second, incident.LoggedNoLeader, 0) }
	elected := func(second int) incident.Line { return at(second, incident.LoggedLeader, 0) }

	for name, c := range map[string]struct {
		lines []incident.Line
		want  []string
	}{
		"an ordinary election": {[]incident.Line{lost(0), elected(1)}, nil},
		"two waits":            {[]incident.Line{lost(0), elected(20), lost(30), elected(35)}, []string{"no-leader 2 20s"}},
		"a wait until a stop":  {[]incident.Line{lost(0), at(9, incident.LoggedStop, 0), elected(50)}, []string{"no-leader 1 9s"}},
		"a wait until now":     {[]incident.Line{lost(40)}, []string{"no-leader 1 1m0s"}},
		"a line for each peer": {
			[]incident.Line{at(1, incident.LoggedHeartbeat, time.Second), at(1, incident.LoggedHeartbeat, 2*time.Second), at(5, incident.LoggedOOM, 0)},
			[]string{"oom 1 0s", "heartbeat 1 2s"},
		},
	} {
		var got []string
		for _, l := range summarizeJournal(c.lines, start.Add(100*time.Second)) {
			got = append(got, fmt.Sprint(l.Topic, " ", l.Count, " ", l.Longest))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the summary is %q, want %q", name, got, c.want)
		}
	}
}
