package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

// withPatroni returns healthy facts with a Patroni cluster that promoted node2 at the given seconds after 03:00.
func withPatroni(promotions ...int) Facts {
	c := patroni.Cluster{
		Dir: "/service/pg1", Scope: "pg1", Local: patroni.Local{File: "/p.yml"}, Nodes: []patroni.Node{{Version: patroni.Version{4, 1, 4}}},
		Timeouts: patroni.Timeouts{TTL: 30 * time.Second, LoopWait: 10 * time.Second, Retry: 10 * time.Second},
	}
	for _, second := range promotions {
		c.Promotions = append(c.Promotions, patroni.Promotion{Time: at(second), Node: "node2"})
	}
	f := healthy()
	f.Present.Patroni = []patroni.Cluster{c}
	return f
}

func alone(i incident.Incident) incident.Analysis {
	return incident.Analysis{Incidents: []incident.Incident{i}}
}

func TestPatroniLines(t *testing.T) {
	const tooLong, helps = "pg1: the outage lasted longer than the retry_timeout of 10s", "failsafe_mode would have kept"
	stall := event(1, incident.SlowDisk, 0, 20)
	manySyncs, deposed := stall, stall
	manySyncs.Longest, deposed.Election = time.Second, true
	ongoing := outage(0, 5, 5, stall)
	ongoing.Outages[0].Ongoing = true
	for name, c := range map[string]struct {
		incident.Analysis
		change func(*Facts)
		want   []string // a part of each line about the first incident
	}{
		"a brief stall":    {Analysis: alone(event(1, incident.SlowDisk, 0, 2))},
		"many short syncs": {Analysis: alone(manySyncs)},
		"a full database":  {Analysis: alone(event(1, incident.FullDatabase, 0, 20))},
		"a short stall":    {Analysis: alone(event(1, incident.SlowDisk, 0, 6)), want: []string{"10.0.0.1 was unavailable for about 6s, which is less than"}},
		"one of three":     {Analysis: alone(stall), want: []string{"only 10.0.0.1 is known to have failed"}},
		"a long outage":    {Analysis: outage(0, 60, 10, stall), want: []string{tooLong, "run: patronictl -c /p.yml edit-config --force --quiet --set failsafe_mode=true pg1"}},
		"no space":         {Analysis: outage(0, 60, 60, event(1, incident.FullDatabase, 0, 60)), want: []string{"could keep its primary"}},
		"a short outage":   {Analysis: outage(0, 9, 2, stall), want: []string{"was shorter than the retry_timeout"}},
		"wide bounds":      {Analysis: outage(0, 60, 9, stall), want: []string{"may have been longer", helps}},
		"not over":         {Analysis: ongoing, want: []string{"may have been longer", helps}},
		"a leader that revokes": {outage(0, 2, 1, deposed), func(f *Facts) { f.Present.Status.Cluster.Members[0].Details.Version = "3.4.23" },
			[]string{"revoke all leases"}},
		"failsafe mode": {outage(0, 20, 20, stall), func(f *Facts) { f.Present.Patroni[0].Failsafe = true }, []string{tooLong, "failsafe_mode is currently on"}},
		"Patroni 2":     {outage(0, 20, 20, stall), func(f *Facts) { f.Present.Patroni[0].Nodes[0].Version[0] = 2 }, []string{tooLong, "has no failsafe_mode"}},
	} {
		f := withPatroni()
		if c.change != nil {
			c.change(&f)
		}
		if got := assemble(f, c.Analysis).Incidents[0].Patroni; !slices.EqualFunc(got, c.want, strings.Contains) {
			t.Errorf("%s:\n got %q\nwant %q", name, got, c.want)
		}
	}
}

func TestFailovers(t *testing.T) {
	dead := event(1, incident.Killed, 0, 0)
	dead.Ongoing = true
	for name, c := range map[string]struct {
		incident.Analysis
		promoted  int
		explained bool
	}{
		"etcd was healthy":         {incident.Analysis{}, 30, false},
		"after an outage":          {outage(0, 600, 600, event(1, incident.Stop, 0, 600)), 620, true},
		"long after an outage":     {outage(0, 60, 60, event(1, incident.Stop, 0, 60)), 600, false},
		"before an outage":         {outage(0, 60, 60, event(1, incident.Stop, 0, 60)), -10, false},
		"after a long stall":       {alone(event(1, incident.Paused, 0, 20)), 35, true},
		"after a brief stall":      {alone(event(1, incident.SlowDisk, 0, 1)), 35, false},
		"after a restart":          {alone(event(1, incident.Restart, 0, 2)), 35, true},
		"after a host died":        {alone(dead), 35, true},
		"long after a host's loss": {alone(dead), 3600, false},
	} {
		r := assemble(withPatroni(-3*86400, c.promoted), c.Analysis)
		text := piped(r)
		if len(r.Failovers) != 1 || r.Failovers[0].IsExplained() != c.explained || strings.Contains(text, "no fault of an etcd member explains it") == c.explained {
			t.Errorf("%s: want one failover, explained: %v\n%s", name, c.explained, text)
		}
		if strings.Count(text, "/service/pg1: Patroni promoted node2 at "+at(c.promoted).Format(time.DateTime)) != 1 {
			t.Errorf("%s: want the promotion once:\n%s", name, text)
		}
	}
}

func TestRepeatedIncidentHidesNoFailover(t *testing.T) {
	a := incident.Analysis{Incidents: []incident.Incident{event(1, incident.Killed, 0, 5), event(1, incident.Killed, 600, 5)}}
	wantIn(t, piped(assemble(withPatroni(30, 630), a)), "node2 at 2026-12-18 03:00:30", "node2 at 2026-12-18 03:10:30")
}

func TestFailoverAtTheEdges(t *testing.T) {
	f := withPatroni(100)
	wantIn(t, piped(diagnosed(f)), "--since '2026-12-18 02:59:40 UTC' --until '2026-12-18 03:02:40 UTC'")
	f.Present.Past.Since = at(200)
	wantIn(t, piped(diagnosed(f)), "does not cover all members at that time")

	// The time of the promotion was pasted as --since, so its cause lies before the report.
	before := outage(0, 60, 60, event(1, incident.Stop, 0, 60))
	for since, want := range map[int]int{100: 1, 110: 0} {
		f.Since = at(since)
		if r := assemble(f, before); len(r.Outages) != want || len(r.Incidents) != want || len(r.Failovers) != want {
			t.Errorf("since %d: want %d of each: %+v", since, want, r)
		}
	}

	f.Since, f.Until = at(0), at(90)
	if r := diagnosed(f); len(r.Failovers) != 0 {
		t.Errorf("a failover after --until: %+v", r.Failovers)
	}
}
