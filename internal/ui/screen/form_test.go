package screen

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/advice"
)

func TestForm(t *testing.T) {
	f := advice.Form{
		Verdict: "No quorum: the cluster accepts no writes",
		Cause:   "Only 10.0.0.1 (this host) answers.",
		Steps: []advice.Advice{
			advice.Text("start 10.0.0.2 or 10.0.0.3."),
			nil,
			advice.Of("only if both are lost for good: `elastic-etcd recover --lost=%s`", "10.0.0.2,10.0.0.3"),
		},
	}
	const want = `No quorum: the cluster accepts no writes
Only 10.0.0.1 (this host) answers.

1. Start 10.0.0.2 or 10.0.0.3.
2. Only if both are lost for good:
     elastic-etcd recover --lost=10.0.0.2,10.0.0.3
`
	if got := (Terminal{Width: 80}).Render(DrawFunc(func(p *Page) { p.Form(Bad, f) })); got != want {
		t.Errorf("Form() prints\n%s\nwant\n%s", got, want)
	}
}

func TestHintNumbersItsCommands(t *testing.T) {
	for want, hint := range map[string]advice.Advice{
		"what to do:\n1. Stop it:\n     stop\n2. Or, to go on:\n     start\n": advice.Of("stop it: `stop`; or, to go on: `start`"),
		"what to do: stop it:\n  stop\nthat is all\n":                         advice.Of("stop it: `stop`; that is all"),
	} {
		if got := (Terminal{Width: 80}).Render(DrawFunc(func(p *Page) { p.Hint(hint) })); got != want {
			t.Errorf("Hint(%q) prints %q, want %q", hint, got, want)
		}
	}
}

func TestWaitSaysItsLimit(t *testing.T) {
	now := time.Now()
	for want, until := range map[string]time.Time{
		"for a quorum (3s; at most 1m30s more; Ctrl-C is safe)": now.Add(90 * time.Second),
		"for a quorum (3s; no time limit; Ctrl-C is safe)":      {},
	} {
		wait := progress{activity: "for a quorum", since: now.Add(-3 * time.Second), isWait: true, until: until}
		if got := strings.Join(wait.lines(Terminal{Width: 80, Height: 24}, now), "\n"); !strings.HasSuffix(got, want) {
			t.Errorf("the progress is %q, want it to end with %q", got, want)
		}
	}
}
