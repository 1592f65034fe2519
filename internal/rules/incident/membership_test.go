package incident

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

// The leader n1 powers off, and n4 replaces it. After its next boot, the host of n1 finds that its etcd has failed.
func TestTerminationAndReplacement(t *testing.T) {
	minute := func(n int) Period {
		return Period{noon.Add(time.Duration(n) * time.Minute), noon.Add(time.Duration(n+1) * time.Minute)}
	}

	n1, n4 := []Member{{1, "n1"}}, []Member{{4, "n4"}}
	found := incidents([]Span{
		{Member: 1, Name: "n1", Period: minute(0), Exit: &Exit{Abrupt: true, Rebooted: true}},
		{Member: 2, Period: minute(0), Left: n1, Leader: 1, NextLeader: 2, LeaderChanges: 1, Unanswered: 20},
		{Member: 3, Period: minute(0), Left: n1, Leader: 1, NextLeader: 2, LeaderChanges: 1, Lost: []Disconnect{{Peer: 1, StillDisconnected: true}}},
		{Member: 2, Period: minute(1), Joined: n4, Lost: []Disconnect{{Peer: 4}}},
		{Member: 3, Period: minute(1), Joined: n4, Lost: []Disconnect{{Peer: 4}}},
	}, nil, noon)
	if len(found) != 2 || found[0].Summary != "n1 left the cluster" || found[1].Summary != "n4 joined the cluster" {
		t.Fatalf("got\n%s", text(Analysis{Incidents: found}))
	}

	for _, i := range found {
		if !i.Cause.IsPlanned() {
			t.Errorf("%q is not a planned event", i.Summary)
		}
	}
}

// Outside a group, no host records a join. The new member n4 reconnects to its peers after its first raft snapshot.
func TestReconnectOfANewMemberIsNoIncident(t *testing.T) {
	for name, c := range map[string]struct {
		peers     []joiner.ID // besides n2 and n3, at the start of the minute
		lost      Disconnect
		incidents int
	}{
		"a new member reconnects": {nil, Disconnect{Peer: 4}, 0},
		"a new member stays away": {nil, Disconnect{Peer: 4, StillDisconnected: true}, 1},
		"an old one reconnects":   {[]joiner.ID{4}, Disconnect{Peer: 4}, 1},
	} {
		found := incidents([]Span{
			{Member: 2, Period: minute(0), Peers: append([]joiner.ID{3}, c.peers...), Lost: []Disconnect{c.lost}},
			{Member: 3, Period: minute(0), Peers: append([]joiner.ID{2}, c.peers...), Lost: []Disconnect{c.lost}},
		}, []joiner.Member{{ID: 2}, {ID: 3}, {ID: 4}}, noon)
		if len(found) != c.incidents {
			t.Errorf("%s: got\n%s", name, text(Analysis{Incidents: found}))
		}
	}
}

// The counts of the two crashes were recorded on hosts that lost their link, and were then replaced.
func TestCrashBeforeARemovalIsNotPlanned(t *testing.T) {
	second := joiner.Duration(time.Second)
	for name, c := range map[string]struct {
		leader  joiner.ID
		counts  Counts
		planned bool
	}{
		"a follower crashes":            {1, Counts{MissedKeepalives: 18 * second, Unanswered: 43}, false},
		"the leader crashes":            {3, Counts{LeaderChanges: 1, Unanswered: 61}, false},
		"the leader leaves a busy host": {3, Counts{LeaderChanges: 1, MissedKeepalives: 3 * second}, true},
		"the leader leaves":             {3, Counts{LeaderChanges: 1}, true},
	} {
		found := incidents([]Span{
			{Member: 1, Period: minute(0), Leader: c.leader, NextLeader: 1, Peers: []joiner.ID{2, 3}, Counts: c.counts},
			{Member: 2, Period: minute(0), Leader: c.leader, NextLeader: 1, Peers: []joiner.ID{1, 3}, Counts: c.counts},
		}, []joiner.Member{{ID: 1}, {ID: 2}, {ID: 4}}, noon)
		if len(found) != 1 || found[0].Member.ID != 3 || found[0].Cause.IsPlanned() != c.planned {
			t.Errorf("%s: got\n%s", name, text(Analysis{Incidents: found}))
		}
	}
}

// The peers of n3 miss its keepalives for 18 seconds, and then drop their connections.
func TestLostMemberHasNoLengthUnlessItReturned(t *testing.T) {
	counts := Counts{MissedKeepalives: joiner.Duration(18 * time.Second), Unanswered: 43}
	lost := []Disconnect{{Peer: 3, StillDisconnected: true}}
	back := []Disconnect{{Peer: 3, Since: minute(0).From}}
	for name, c := range map[string]struct {
		lockHolder joiner.ID
		later      []Disconnect
	}{
		"lost":                     {0, nil},
		"lost in a restart":        {3, nil},
		"returned, and later left": {0, back},
	} {
		var spans []Span
		for own, peer := range map[joiner.ID]joiner.ID{1: 2, 2: 1} {
			spans = append(spans,
				Span{Member: own, Period: minute(0), Peers: []joiner.ID{peer, 3}, Counts: counts,
					Lost: lost, LockHolder: c.lockHolder},
				Span{Member: own, Period: minute(5), Peers: []joiner.ID{peer}, Lost: c.later})
		}

		found := incidents(spans, []joiner.Member{{ID: 1}, {ID: 2}}, noon)

		got := text(Analysis{Incidents: found})
		if len(found) != 1 || (found[0].Lasted > 0) != (c.later != nil) {
			t.Errorf("%s: got\n%swant one incident, with a length only if the member returned", name, got)
		}
	}
}
