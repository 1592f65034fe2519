package incident

import (
	"testing"
	"time"
)

// The leader n1 powers off, and n4 replaces it. After its next boot, the host of n1 finds that its etcd has failed.
func TestTerminationAndReplacement(t *testing.T) {
	minute := func(n int) Period {
		return Period{noon.Add(time.Duration(n) * time.Minute), noon.Add(time.Duration(n+1) * time.Minute)}
	}
	n1, n4 := []Member{{1, "n1"}}, []Member{{4, "n4"}}
	found := incidents([]Span{
		{Member: 1, Name: "n1", Period: minute(0), Exit: &Exit{Abrupt: true, Rebooted: true}},
		{Member: 2, Period: minute(0), Left: n1, Leader: 1, NextLeader: 2, Counts: Counts{LeaderChanges: 1, Unanswered: 20}},
		{Member: 3, Period: minute(0), Left: n1, Leader: 1, NextLeader: 2, Counts: Counts{LeaderChanges: 1}, Lost: []Disconnect{{Peer: 1, StillDisconnected: true}}},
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
