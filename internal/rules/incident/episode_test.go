package incident

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// round returns the spans of members 1 to 3 for one minute in which they have missed keepalives for some seconds.
func round(n time.Duration, unheard ...time.Duration) (spans []Span) {
	for i, seconds := range unheard {
		id := joiner.ID(i + 1)
		peers := slices.DeleteFunc([]joiner.ID{1, 2, 3}, func(peer joiner.ID) bool { return peer == id })
		spans = append(spans, Span{Member: id, Period: minute(n), Leader: 3, NextLeader: 3, Peers: peers, MissedKeepalives: joiner.Duration(seconds * time.Second)})
	}
	return spans
}

func TestNeighbouringFaults(t *testing.T) {
	killed := round(1, 6, 6, 0)
	killed[2].Exit = &Exit{Abrupt: true}
	for i := range 2 {
		killed[i].Lost, killed[i].LeaderChanges, killed[i].NextLeader = []Disconnect{{Peer: 3}}, 1, 1
	}

	// Members 1 and 3 are paused for 21 and 12 seconds, so that member 2 has no leader.
	both := round(0, 12, 33, 21)
	both[1].LeaderChanges = 1
	for want, spans := range map[string][]Span{
		"paused 2 9s, killed 3 0s":                 slices.Concat(round(0, 9, 0, 9), killed),
		"paused 2 9s, paused 1 20s":                slices.Concat(round(0, 9, 0, 9), round(1, 0, 20, 20)),
		"paused 2 2m9s":                            slices.Concat(round(0, 9, 0, 9), round(1, 60, 0, 60), round(2, 60, 0, 60)),
		"paused 1 21s, paused 3 12s":               both,
		"paused 1 15s, paused 2 15s, paused 3 15s": round(0, 30, 30, 30),
	} {
		var got []string
		for _, i := range incidents(spans, nil, noon) {
			got = append(got, fmt.Sprint(i.Cause, " ", i.Member, " ", i.Lasted))
		}
		if strings.Join(got, ", ") != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Without a quorum, doctor reads only the history of its own host, in which the other members have no spans at all.
func TestHealedFaultIsNotOngoingAfterACrash(t *testing.T) {
	neverHeals := regexp.MustCompile(`still-stopped|and-down|full-`)
	for _, r := range readRecordings(t) {
		if neverHeals.MatchString(r.path) {
			continue
		}
		for _, m := range r.Members {
			own := filter.Keep(r.Spans, func(s Span) bool { return s.Member == m.ID })
			if len(own) == 0 {
				continue
			}
			last := slices.MaxFunc(own, func(a, b Span) int { return a.To.Compare(b.To) })
			quiet := Span{Member: m.ID, Period: Period{last.To, last.To.Add(2 * time.Minute)}, Peers: own[0].Peers, Leader: last.NextLeader, NextLeader: last.NextLeader}
			crash := quiet
			crash.Period, crash.Leaderless = Period{quiet.To, quiet.To.Add(time.Minute)}, true
			for _, peer := range crash.Peers {
				crash.Lost = append(crash.Lost, Disconnect{Peer: peer, StillDisconnected: true, Refused: true})
			}
			a := Analyze(Input{Spans: append(own, quiet, crash), Members: r.Members, Window: Period{From: quiet.middle()}, Now: crash.To})
			if len(a.Incidents) != 2 || slices.ContainsFunc(a.Incidents, func(i Incident) bool { return i.Window.From.Before(crash.From) }) {
				t.Errorf("%s on %s: want only the two crashes, got\n%s", r.path, m.Name, text(a))
			}
		}
	}
}

// A member that was cut off, has found its leader again, and is then left alone, all in consecutive spans.
func TestHealedPartitionIsNotOngoing(t *testing.T) {
	cut, alone := round(0, 0)[0], round(1, 0)[0]
	cut.LeaderChanges, cut.Unanswered, alone.Leaderless = 1, 50, true
	spans := slices.Concat([]Span{cut, alone}, round(0, 0, 0, 0)[1:])
	if found := incidents(spans, nil, noon); len(found) != 1 || found[0].Cause != LostLink || found[0].Ongoing {
		t.Errorf("got\n%s", text(Analysis{Incidents: found}))
	}
}
