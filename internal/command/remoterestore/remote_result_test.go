package remoterestore

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	rules "github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRepeatedCommandShowsTheSuccessAndTheReport(t *testing.T) {
	g := newLostGroup(t)
	g.finish(&rules.Report{Notes: []rules.Note{{Text: "auth is off", IsWarning: true}}, Alarms: []string{"NOSPACE"}})
	g.running = []joiner.Cluster{{ID: 2}} // the alarm was cleared since
	if text, err := g.command.Run(t.Context()); err != nil || !strings.Contains(text, "was restored") {
		t.Errorf("got %q, %v", text, err)
	}
	if !regexp.MustCompile(`warning.*n4.*auth is off`).MatchString(g.terminal.String()) {
		t.Errorf("the terminal has:\n%s", &g.terminal)
	}
}

func TestRestoredMeansThatTheClusterHasNoAlarm(t *testing.T) {
	corrupt := []joiner.Cluster{{ID: 2, Alarms: []string{"CORRUPT"}}}
	for want, c := range map[string]struct {
		report  *rules.Report
		running []joiner.Cluster
		fails   bool
	}{
		"is restored":               {&rules.Report{}, nil, false},
		"the alarm NOSPACE":         {&rules.Report{Alarms: []string{"NOSPACE"}}, nil, true},
		"the alarm CORRUPT":         {nil, corrupt, true},
		"whether it accepts writes": {nil, nil, false},
	} {
		g := newLostGroup(t)
		g.finish(c.report)
		g.running = c.running
		text, err := g.command.conclude(t.Context(), rules.CommandPlan{Step: rules.CommandDone, Text: "is restored"}, g.record().Request)
		if (err != nil) != c.fails || !strings.Contains(fmt.Sprint(text, err), want) {
			t.Errorf("got %q, %v, want %q", text, err, want)
		}
	}
}

func TestResultNamesTheState(t *testing.T) {
	g := newLostGroup(t)
	g.finish(&rules.Report{})
	current := g.record().Request
	ofEarlierRelease := current
	ofEarlierRelease.Snapshot.State = format.StoredState{}
	want := "revision 7, from " + time.Date(2026, 1, 1, 0, 7, 0, 0, time.UTC).Local().Format(time.DateTime)
	for _, r := range []rules.Request{current, ofEarlierRelease} {
		if got, err := g.command.conclude(t.Context(), rules.CommandPlan{Step: rules.CommandRepeated}, r); !strings.Contains(got, want) {
			t.Errorf("got %q (%v), want %q", got, err, want)
		}
	}
}
