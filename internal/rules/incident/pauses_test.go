package incident

import (
	"slices"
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
