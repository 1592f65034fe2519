package joiner

import (
	"testing"
	"time"
)

func TestRestoreBeside(t *testing.T) {
	const running = "data of=n2 running\n"
	const restored = "recovered n1 restored=c0ffee verified time=2026-01-02T03:04:05Z"
	for name, c := range map[string]struct {
		scene string
		want  bool
	}{
		"a verified marker":        {running + restored, true},
		"no marker":                {running, false},
		"etcd does not run":        {"data of=n2\n" + restored, false},
		"no TLS":                   {running + restored + " verified=false", false},
		"the marker has no time":   {running + restored + " time=none", false},
		"the marker was not read":  {running + restored + " unread=denied", false},
		"a recovery":               {running + restored + " restored=none", false},
		"the cluster is unrelated": {"host n2 unrelated=c0ffee\n" + running + restored, false},
	} {
		p, o := readScene(t, c.scene)
		if _, got := o.RestoreBeside(p); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestMustStopBeside(t *testing.T) {
	mark := Recovery{Time: time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)}
	before, after := mark.Time.Add(-time.Hour), mark.Time.Add(time.Hour)
	_, o := readScene(t, "data of=n1 running")
	for name, c := range map[string]struct {
		started     map[int]time.Time // by host
		isConfirmed bool
		want        bool
	}{
		"all have started since":           {started: map[int]time.Time{1: after, 2: after, 3: after}, want: true},
		"a minority has run all along":     {started: map[int]time.Time{1: after, 2: before, 3: after}, want: true},
		"the others do not report":         {started: map[int]time.Time{1: after}, want: true},
		"a quorum has run all along":       {started: map[int]time.Time{1: after, 2: before, 3: before}},
		"this member has run all along":    {started: map[int]time.Time{1: before, 2: after, 3: after}},
		"this member does not report":      {started: map[int]time.Time{2: after, 3: after}},
		"a quorum has confirmed its start": {started: map[int]time.Time{1: after}, isConfirmed: true},
	} {
		up := Uptime{Started: map[ID]time.Time{}, IsUnconfirmed: !c.isConfirmed}
		for n, at := range c.started {
			up.Started[initialMemberID(n)] = at
		}
		if got := o.MustStopBeside(mark, up); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
