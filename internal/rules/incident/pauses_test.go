package incident

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// Each row changes one fact about a follower that two other members could not reach for 20 s, and that itself never
// noticed a loss of the leader.
func TestWhenAnUnreachableMemberIsCalledPaused(t *testing.T) {
	const silent, leader, follower, bystander = 0, 1, 2, 3
	from := time.Date(2026, 3, 10, 3, 12, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		change func(spans []Span) []Span
		paused bool
	}{
		"as it is":                     {func(s []Span) []Span { return s[:bystander] }, true},
		"another member has heard it":  {func(s []Span) []Span { return s }, false},
		"its host has not reported":    {func(s []Span) []Span { return s[leader:bystander] }, false},
		"only one member has lost it":  {func(s []Span) []Span { return s[:follower] }, false},
		"its packets were unanswered":  {func(s []Span) []Span { s[silent].Unanswered = 6; return s[:bystander] }, false},
		"it has missed the leader":     {func(s []Span) []Span { s[silent].LeaderChanges = 1; return s[:bystander] }, false},
		"too short to miss the leader": {func(s []Span) []Span { s[silent].Timeout = joiner.Duration(15 * time.Second); return s[:bystander] }, false},
		"it leads, and was late":       {func(s []Span) []Span { s[silent].Leader, s[silent].LateHeartbeats = 1, 1; return s[:bystander] }, true},
		"it leads, and was on time":    {func(s []Span) []Span { s[silent].Leader = 1; return s[:bystander] }, false},
	} {
		var spans []Span
		var members []joiner.Member
		for i, name := range []string{"silent", "leader", "follower", "bystander"} {
			s := Span{Cluster: 9, Member: joiner.ID(i + 1), Name: name, Period: Period{from, from.Add(time.Minute)}, Leader: 2, NextLeader: 2}
			s.Peers = slices.Delete([]joiner.ID{1, 2, 3, 4}, i, i+1)
			if i == leader || i == follower {
				s.Lost, s.MissedKeepalives = []Disconnect{{Peer: 1}}, joiner.Duration(20*time.Second)
			}
			spans, members = append(spans, s), append(members, joiner.Member{ID: s.Member, Name: name})
		}
		all := incidents(c.change(spans), members, time.Time{})
		if paused := slices.ContainsFunc(all, func(i Incident) bool { return i.Cause == Paused }); paused != c.paused || len(all) == 0 {
			t.Errorf("%s: got\n%s", name, text(Analysis{Incidents: all}))
		}
	}
}

// Each row adds a disturbance of a busy machine to a pause of the leader, member 1, and of member 2 for 15 s. Member 3
// kept running.
func TestWhoIsNamedWhenTwoMembersArePaused(t *testing.T) {
	seconds := func(n time.Duration) joiner.Duration { return joiner.Duration(n * time.Second) }
	withoutLog := func(s []Span) {
		for i := range s {
			s[i].Events, s[i].Voters = nil, nil
		}
	}

	for name, c := range map[string]struct {
		change func(s []Span)
		want   string
	}{
		"as it is":                       {func([]Span) {}, "1 2"},
		"1 has sampled early":            {func(s []Span) { s[0].To = second(30) }, "1 2"},
		"2 has sampled early":            {func(s []Span) { s[1].To = second(30) }, "1 2"},
		"the same by an early release":   {func(s []Span) { s[0].To = second(30); withoutLog(s) }, "1 2"},
		"3 has waited for a processor":   {func(s []Span) { s[2].Starved.Queued = seconds(9) }, "1 2"},
		"3 had many short fsyncs":        {func(s []Span) { s[2].Syncs = Syncs{12, seconds(9), seconds(1)} }, "1 2"},
		"2 has sampled as it woke":       {func(s []Span) { s[1].MissedKeepalives = seconds(29); withoutLog(s) }, "1 2"},
		"the same, with steal time":      {func(s []Span) { s[1].MissedKeepalives, s[2].Starved.Stolen = seconds(29), seconds(6) }, "1 2"},
		"1 and 2 had unanswered packets": {func(s []Span) { s[0].Unanswered, s[1].Unanswered = 8, 8 }, ""},
	} {
		spans := round(0, 15, 15, 30)
		for i := range spans {
			spans[i].Leader, spans[i].NextLeader, spans[i].Voters = 1, 1, []joiner.ID{1, 2, 3}
		}
		spans[0].LateHeartbeats, spans[0].Events = 2, []Line{{Topic: LoggedHeartbeat, Time: second(10), Took: seconds(15)}}
		spans[2].LeaderChanges, spans[2].Events = 1, []Line{{Topic: LoggedNoLeader, Time: second(11)}, {Topic: LoggedLeader, Time: second(25)}}
		c.change(spans)
		a := Analyze(Input{Spans: spans, Now: second(60)})
		var named []string
		for _, i := range a.Incidents {
			if i.Member.ID != 0 && (i.InOutage || len(a.Outages) == 0) {
				named = append(named, i.Member.String())
			}
		}
		if slices.Sort(named); strings.Join(named, " ") != c.want {
			t.Errorf("%s: want %q, got\n%s", name, c.want, text(a))
		}
	}
}

// Two paused followers miss each other's keepalives, which looks like a pause of the leader until its host reports.
func TestLeaderWithoutSamplesIsNamedOnlyIfItIsDown(t *testing.T) {
	spans := round(0, 15, 15)
	for i := range spans {
		spans[i].LeaderChanges, spans[i].NextLeader = 1, 1
	}
	for _, down := range []bool{false, true} {
		found := incidents(spans, []joiner.Member{{ID: 1}, {ID: 2}, {ID: 3, Health: joiner.Health{QuorumConfirmed: !down}}}, noon)
		if len(found) == 0 || slices.ContainsFunc(found, func(i Incident) bool { return i.Member.ID == 3 }) != down {
			t.Errorf("down is %t: got\n%s", down, text(Analysis{Incidents: found}))
		}
	}
}
