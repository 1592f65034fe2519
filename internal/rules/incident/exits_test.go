package incident

import (
	"encoding/json"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/joiner"
)

var noon = time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)

func minute(n time.Duration) Period {
	return Period{noon.Add(n * time.Minute), noon.Add((n + 1) * time.Minute)}
}

// The recorded cases have no journal and no annotations.
func TestExits(t *testing.T) {
	at := func(second time.Duration, topic Topic) Line {
		return Line{Topic: topic, Time: noon.Add(second * time.Second)}
	}

	restartAt := func(second time.Duration) []Span {
		return []Span{{Member: 1, Period: moment(noon.Add(second * time.Second)), Action: Restart}}
	}

	for name, c := range map[string]struct {
		span   Span
		marks  []Span
		want   Cause
		second time.Duration
	}{
		"our restart":               {Span{Exit: &Exit{Orderly: true}}, restartAt(5), Restart, 5},
		"killed after our restart":  {Span{Exit: &Exit{Abrupt: true}}, restartAt(-5), Killed, 30},
		"stopped before our start":  {Span{Exit: &Exit{Orderly: true}}, restartAt(61), Stop, 30},
		"killed, then restarted":    {Span{Exit: &Exit{Orderly: true}, Journal: []Line{at(7, LoggedSignal), at(40, LoggedStop)}}, nil, Killed, 7},
		"too slow to stop":          {Span{Exit: &Exit{Abrupt: true}, Journal: []Line{at(7, LoggedStop), at(40, LoggedSignal)}}, nil, Stop, 7},
		"OOM in the journal":        {Span{Exit: &Exit{}, Journal: []Line{at(7, LoggedOOM), at(7, LoggedSignal)}}, nil, OutOfMemory, 7},
		"OOM of a neighbour":        {Span{Exit: &Exit{Orderly: true, OOMKills: 1}}, nil, Stop, 30},
		"killed on a full disk":     {Span{Exit: &Exit{Abrupt: true}, DiskFull: true, Journal: []Line{at(7, LoggedSignal)}}, nil, Killed, 7},
		"a disk that is free again": {Span{Exit: &Exit{Abrupt: true}, Journal: []Line{at(7, LoggedDiskFull), at(7, LoggedFailure)}}, nil, FullDisk, 7},
		"a power cut":               {Span{Exit: &Exit{Abrupt: true, Rebooted: true}}, nil, Killed, 30},
		"no evidence":               {Span{Exit: &Exit{}}, nil, Unknown, 30},
	} {
		c.span.Member, c.span.Period = 1, minute(0)
		found := incidents(append(c.marks, c.span, c.span), nil, noon)
		if len(found) != 1 || found[0].Cause != c.want || found[0].Time.Sub(noon) != c.second*time.Second {
			t.Errorf("%s: want %s after %d s, got\n%s", name, c.want, c.second, text(Analysis{Incidents: found}))
		}
	}
}

func TestRestartExplainsOneExit(t *testing.T) {
	mark, end := Span{Member: 1, Period: moment(noon.Add(time.Second)), Action: Restart}, &Exit{Orderly: true}
	found := incidents([]Span{mark, {Member: 1, Period: minute(0), Exit: end}, {Member: 1, Period: minute(1), Exit: end}}, nil, noon)
	if len(found) != 2 || found[0].Cause != Restart || found[1].Cause != Stop {
		t.Errorf("got\n%s", text(Analysis{Incidents: found}))
	}
}

func TestCrashLoop(t *testing.T) {
	exit := func(n time.Duration, how Exit, logged ...Topic) Span {
		s := Span{Member: 1, Period: minute(n), Exit: &how}
		for _, topic := range logged {
			s.Events = append(s.Events, Line{Topic: topic, Time: s.middle()})
		}
		return s
	}

	back := func(s Span) Span { s.Started = s.To; return s }
	killed, stopped := Exit{Abrupt: true}, Exit{Orderly: true}
	for name, c := range map[string]struct {
		spans []Span
		want  bool
	}{
		"one crash":             {[]Span{exit(58, killed, LoggedOOM, LoggedSignal)}, false},
		"in successive samples": {[]Span{back(exit(57, killed)), back(exit(58, killed))}, true},
		"in the journal":        {[]Span{exit(0, killed, LoggedSignal, LoggedFailure, LoggedFailure)}, true},
		"far apart":             {[]Span{back(exit(0, killed)), exit(58, killed)}, false},
		"long over":             {[]Span{back(exit(0, killed)), back(exit(1, killed))}, false},
		"after a restart":       {[]Span{back(exit(57, stopped)), exit(58, killed)}, false},
		"stopped since":         {[]Span{back(exit(56, killed)), back(exit(57, killed)), exit(58, stopped)}, false},
	} {
		if got := Analyze(Input{Spans: c.spans, Now: minute(59).To}).Crashing; (len(got) == 1) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestElectionWithoutAFault(t *testing.T) {
	seen := Span{Member: 2, Period: minute(0), Leader: 1, NextLeader: 2, LeaderChanges: 1}
	handover := Span{Member: 1, Period: moment(noon.Add(time.Second)), Action: Handover}
	for want, found := range map[Cause][]Incident{
		Handover: incidents([]Span{seen, handover}, nil, noon),
		Removal:  incidents([]Span{seen}, []joiner.Member{{ID: 2}}, noon),
		Unknown:  incidents([]Span{seen}, []joiner.Member{{ID: 1}, {ID: 2}}, noon),
	} {
		if len(found) != 1 || found[0].Cause != want || !found[0].Election {
			t.Errorf("want %s, got\n%s", want, text(Analysis{Incidents: found}))
		}
	}

	if found := incidents([]Span{seen}, nil, minute(2).From); len(found) != 0 {
		t.Errorf("before --since:\n%s", text(Analysis{Incidents: found}))
	}
}

func TestUpgradeIsNamed(t *testing.T) {
	var spans []Span
	sample, err := os.ReadFile("testdata/spans/upgrade.json")
	if err := errors.Join(err, json.Unmarshal(sample, &spans)); err != nil {
		t.Fatal(err)
	}

	found := Analyze(Input{Spans: spans, Now: spans[1].To})

	if want := "elastic-etcd switched n1 to etcd 3.7.0"; len(found.Incidents) != 1 || found.Incidents[0].Summary != want {
		t.Errorf("got\n%swant %q", text(found), want)
	}
}
