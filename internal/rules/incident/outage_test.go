package incident

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func second(n time.Duration) time.Time { return noon.Add(n * time.Second) }

// The recordings have no journal of systemd, no reboots and no outage that still lasts.
func TestOutages(t *testing.T) {
	span := func(id joiner.ID, from, to time.Duration, events ...Line) Span {
		return Span{Member: id, Period: Period{second(from), second(to)}, Leader: 1, NextLeader: 1, Voters: []joiner.ID{1, 2, 3}, Events: events}
	}

	at := func(n time.Duration, topic Topic) Line { return Line{Topic: topic, Time: second(n)} }
	stopped := func(id joiner.ID, from, to time.Duration) Span {
		s := span(id, 0, 60, at(from, LoggedStop), at(to+1, LoggedLeader))
		s.Exit, s.Started, s.Journal = &Exit{Orderly: true}, second(to), s.Events[:1]
		return s
	}

	powerCut := func(id joiner.ID) Span {
		s := span(id, 0, 200, at(160, LoggedLeader))
		s.Exit, s.Started = &Exit{Abrupt: true, Rebooted: true, Within: Period{second(0), second(75)}}, second(158)
		return s
	}

	survivor := span(1, 0, 200, at(32, LoggedNoLeader), at(160, LoggedLeader))
	survivor.LeaderChanges = 1
	alone := span(1, 0, 200, at(32, LoggedNoLeader))
	alone.Leaderless, alone.Peers, alone.Unanswered, alone.MissedKeepalives = true, []joiner.ID{2, 3}, 90, joiner.Duration(340*time.Second)
	// The stopping leader hands over to a member that is stopping, too.
	handedOver := span(1, 0, 60, at(15, LoggedLeader), Line{Topic: LoggedNoLeader, Time: second(15).Add(100 * time.Millisecond)}, at(31, LoggedLeader))
	handedOver.LeaderChanges = 2
	refused := alone
	refused.Lost = []Disconnect{{Peer: 2, StillDisconnected: true, Refused: true}, {Peer: 3, StillDisconnected: true, Refused: true}}

	for name, c := range map[string]struct {
		spans []Span
		want  string
	}{
		"two overlapping stops": {[]Span{stopped(2, 10, 30), stopped(3, 15, 40)}, "12:00:15 to 12:00:31 outage of 16s to 17s: 2 and 3 were stopped"},
		"a leader lost at once": {[]Span{stopped(2, 14, 30), stopped(3, 15, 40), handedOver}, "12:00:15 to 12:00:31 outage of 16s to 17s: 2 and 3 were stopped"},
		"one after the other":   {[]Span{stopped(2, 10, 20), stopped(3, 25, 40)}, ""},
		"a third kept a leader": {[]Span{stopped(2, 10, 30), stopped(3, 15, 40), span(1, 0, 60)}, ""},
		"two hosts lose power":  {[]Span{powerCut(2), powerCut(3), survivor}, "12:00:30 to 12:02:40 outage of 2m8s to 2m11s: 2 and 3 were killed"},
		"all hosts lose power":  {[]Span{powerCut(1), powerCut(2), powerCut(3)}, "12:00:00 to 12:02:40 outage of 1m25s to 2m41s: 1, 2 and 3 were killed"},
		"it may be cut off":     {[]Span{alone}, ""},
		"the others do not run": {[]Span{refused}, "12:00:30 to 12:03:20 outage of 2m48s to 2m50s: 2 did not answer"},
	} {
		a := Analyze(Input{Spans: c.spans, Now: second(200)})
		if got := text(Analysis{Outages: a.Outages}); !strings.HasPrefix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: want %q, got\n%s", name, c.want, text(a))
		}
		for _, i := range a.Incidents {
			if i.Cause == Stop && i.IsHarmless() != (c.want == "") {
				t.Errorf("%s: the stop is harmless: %t", name, i.IsHarmless())
			}
		}
	}
}

// A host that has just started etcd has not sampled it since.
func TestOutageIsOverWithQuorum(t *testing.T) {
	stopped := func(id joiner.ID) Span {
		return Span{Member: id, Period: Period{second(0), second(60)}, Exit: &Exit{Orderly: true}, Events: []Line{{Topic: LoggedStop, Time: second(10)}}}
	}
	for _, quorum := range []bool{false, true} {
		members := []joiner.Member{{ID: 1, Health: joiner.Health{QuorumConfirmed: quorum}}, {ID: 2}, {ID: 3}}
		a := Analyze(Input{Spans: []Span{stopped(2), stopped(3)}, Members: members, Now: second(70)})
		if len(a.Outages) != 1 || a.Outages[0].Ongoing == quorum {
			t.Errorf("with a quorum: %t, got %+v", quorum, a.Outages)
		}
	}
}

func TestWindow(t *testing.T) {
	spans := []Span{{Member: 1, Period: minute(0), Exit: &Exit{}, Started: second(30)}, {Member: 1, Period: minute(10), Exit: &Exit{}, Started: second(630)}}
	for want, window := range map[time.Time]Period{second(15): {To: second(300)}, second(615): {From: second(300)}} {
		if found := Analyze(Input{Spans: spans, Window: window}).Incidents; len(found) != 1 || !found[0].Time.Equal(want) {
			t.Errorf("%v: got\n%s", window, text(Analysis{Incidents: found}))
		}
	}
}

func TestStealMustExplainThePause(t *testing.T) {
	for stolen, want := range map[time.Duration]string{1200 * time.Millisecond: "snapshot", 11 * time.Second: "processor time"} {
		spans := round(0, 12, 0, 12)
		spans[1].Starved.Stolen = joiner.Duration(stolen)
		found := incidents(spans, []joiner.Member{{ID: 1}, {ID: 2, Name: "db2", PeerURLs: []string{"https://10.0.0.2:2380"}}, {ID: 3}}, noon)
		const command = "On db2 (10.0.0.2), run: journalctl --since='2026-01-01 11:59:30 UTC' --until='2026-01-01 12:01:30 UTC'"
		if len(found) != 1 || !strings.Contains(found[0].Remedy.String(), want) || !strings.HasSuffix(found[0].Remedy.String(), command) {
			t.Errorf("%s of steal: got %+v", stolen, found)
		}
	}
}
