package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestRefusal: a failure of the ExecCondition= is blamed on the configuration, unless systemd retries.
// A failure of a command on a terminal is not.
func TestRefusal(t *testing.T) {
	for _, c := range []struct {
		line string
		code int
		exit int
		hint bool
	}{
		{"elastic-etcd apply --gate --unit=etcd.service", exit.CodeUsage, exit.CodeUsage, true},
		{"elastic-etcd refuse why", joiner.ExitNeedsHuman, joiner.ExitNeedsHuman, true},
		{"elastic-etcd apply --gate --unit=etcd.service", exit.CodeGate, joiner.ExitNotNow, false},
		{"elastic-etcd apply --unit=etcd.service", exit.CodeUsage, exit.CodeUsage, false},
		{"elastic-etcd", exit.CodeUsage, exit.CodeUsage, false},
	} {
		a := newApp(input{args: strings.Fields(c.line)}, nil, nil)
		if got := a.refusalPlan(exit.With(c.code, errors.New("no\n"))); got.Exit != c.exit || (got.Hint != "") != c.hint || got.Text != "no" {
			t.Errorf("%s exits with %d: %+v, want exit code %d and a hint %t", c.line, c.code, got, c.exit, c.hint)
		}
	}
}

// TestGateSpellings: systemd does not treat the statuses 1 to 254 of an ExecCondition= as a failure.
// Every spelling of --gate must therefore be recognized, even if the command line is invalid.
func TestGateSpellings(t *testing.T) {
	for flags, want := range map[string]bool{
		"--gate": true, "-gate": true, "--gate=true": true, "-gate=1": true, "--gate=T": true,
		"--gate=yes": true, "--no-such-flag --gate=true": true, "--gate --gate=false": true,
		"": false, "--gate=false": false, "-gate=0": false, "--gateway": false, "--name=gate": false, "--name gate": false,
	} {
		if got := newApp(input{args: strings.Fields("elastic-etcd apply " + flags)}, nil, nil).in.isGate(); got != want {
			t.Errorf("apply %s: a gate: %t, want %t", flags, got, want)
		}
	}
}
