package incident

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

func stopAt(id joiner.ID, at time.Duration) Span {
	lines := []Line{{Topic: LoggedStop, Time: second(at)}}
	return Span{Member: id, Period: Period{second(at - 10), second(at + 50)}, Exit: &Exit{Orderly: true}, Events: lines, Journal: lines}
}

func TestStopDuringOutageIsNoCause(t *testing.T) {
	alone := Span{Member: 1, Period: Period{second(0), second(120)}, Voters: []joiner.ID{1, 2, 3}, Peers: []joiner.ID{2, 3}}
	alone.Leaderless, alone.Events = true, []Line{{Topic: LoggedNoLeader, Time: second(32)}}
	recovered := stopAt(1, 130)
	recovered.Started, recovered.Voters = second(140), []joiner.ID{1}
	recovered.Events = append(recovered.Events, Line{Topic: LoggedLeader, Time: second(141)})

	for want, in := range map[string]Input{
		"all members except 1 were lost": {
			Spans: []Span{alone, recovered}, Members: []joiner.Member{{ID: 1, Health: joiner.Health{QuorumConfirmed: true}}},
			Recovery: joiner.RecoveryMarker{Member: 1, Barred: []joiner.ID{2, 3}, Time: second(139)},
		},
		"2 and 3 were stopped": {Spans: []Span{alone, stopAt(2, 30), stopAt(3, 30), stopAt(1, 130)}, Members: []joiner.Member{{ID: 1}, {ID: 2}, {ID: 3}}},
	} {
		in.Now = second(900)
		a := Analyze(in)
		if len(a.Outages) != 1 || !strings.HasPrefix(a.Outages[0].Summary, want) || a.Outages[0].AtLeast < 100*time.Second {
			t.Errorf("want %q, got\n%s", want, text(a))
		}
		for _, i := range a.Incidents {
			if i.Member.ID == 1 && !i.IsHarmless() {
				t.Errorf("%s: the survivor is blamed: %+v", want, i)
			}
		}
	}
}
