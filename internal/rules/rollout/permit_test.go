package rollout

import (
	"testing"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// Each row changes one thing about the heartbeat that confirms a stop.
func TestConfirmed(t *testing.T) {
	given := Order{Cluster: 7, Serial: "s", Heartbeat: 4, Permit: Permit{1, "n"}}
	for name, c := range map[string]struct {
		change func(*Order)
		keys   signed.Keys
		want   bool
	}{
		"the next heartbeat":    {func(*Order) {}, both, true},
		"no new heartbeat":      {func(o *Order) { o.Heartbeat = 4 }, both, false},
		"a replayed one":        {func(o *Order) { o.Heartbeat = 3 }, both, false},
		"of another command":    {func(o *Order) { o.Serial = "t" }, both, false},
		"another host's permit": {func(o *Order) { o.Permit.Member = 2 }, both, false},
		"a signature lacking":   {func(*Order) {}, old, false},
	} {
		next := given
		next.Heartbeat++
		c.change(&next)
		if got := (PermitCheck{Order: given}).IsConfirmed(both, given.Sign(both), next.Sign(c.keys)); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}

	if (PermitCheck{Order: given}).IsConfirmed(both, given.Sign(both), nil) {
		t.Error("an Order that was deleted confirms the stop")
	}
}

func TestCheckLock(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*joiner.Status, *Task)
		want   bool
	}{
		"a host has it":          {func(*joiner.Status, *Task) {}, true},
		"its etcd has restarted": {func(s *joiner.Status, _ *Task) { s.Cluster.RestartLock.Restarted = true }, false},
		"no restart":             {func(_ *joiner.Status, t *Task) { t.Verb = Prefer }, false},
		"two voters":             {func(s *joiner.Status, _ *Task) { s.Voters = 2 }, false},
	} {
		holder := joiner.Member{ID: 1, Name: "a", Health: joiner.Health{Reached: "https://a"}}
		s, task := joiner.Status{Voters: 3, Cluster: joiner.Cluster{Members: []joiner.Member{holder}, RestartLock: &joiner.Lock{Member: 1}}}, Task{Verb: Drop}
		c.change(&s, &task)
		if got := CheckLock(s, task); (got != nil) != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}
