package restart

import (
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/generator"
)

func TestReasonOfFailedStart(t *testing.T) {
	began := time.Unix(1000, 0)
	earlier, later := began.Add(-time.Hour), began.Add(time.Second)
	type outcome = generator.Outcome
	notBegun := func(o outcome) generator.State {
		return generator.State{Invocation: "old", MainStarted: 1, Status: "resuming", Outcome: o}
	}

	begun := func(o outcome) generator.State {
		return generator.State{Invocation: "new", MainStarted: 1, Status: "the decision", Outcome: o}
	}

	ran := func(status int32, o outcome) generator.State {
		o.Main.Started = later
		return generator.State{Invocation: "new", MainStarted: 2, MainStatus: status, Status: "resuming", Outcome: o}
	}

	command := func(directive string, started time.Time) generator.Exit {
		return generator.Exit{Directive: directive, Command: "/bin/prepare", Started: started, Status: 1}
	}

	for want, now := range map[string]generator.State{
		"ConditionPathExists=/x of the unit is not met":             notBegun(outcome{Unmet: "ConditionPathExists=/x", UnmetAt: later}),
		"started too often":                                         notBegun(outcome{Result: "start-limit-hit"}),
		"its dependency failed.service has failed":                  notBegun(outcome{Result: "timeout", Needs: "active.mount inactive.service failed.service", UnmetAt: earlier}),
		"its dependency inactive.service is not active":             notBegun(outcome{Needs: "active.mount inactive.service"}),
		"an EnvironmentFile= of the unit cannot be read":            begun(outcome{Result: "resources"}),
		"ExecStartPre=/bin/prepare exited with status 1: its own":   begun(outcome{Result: "exit-code", Control: command("ExecStartPre", later)}),
		"ExecCondition=/bin/prepare exited with status 1":           begun(outcome{Result: "exec-condition", UnmetAt: later, Control: command("ExecCondition", later)}),
		"refused (exit 78): the cause":                              {Invocation: "new", MainStarted: 1, Status: "refused (exit 78): the cause"},
		"the decision":                                              begun(outcome{Result: "exit-code", Control: generator.Exit{Own: true, Started: later, Status: 255}}),
		"timed out (TimeoutStartSec=) in ExecStartPre=/bin/prepare": begun(outcome{Result: "timeout", Control: command("ExecStartPre", later)}),
		"before etcd reported that it was ready":                    ran(15, outcome{Result: "timeout", Main: generator.Exit{Killed: true}}),
		"ExecStartPost=/bin/prepare":                                ran(15, outcome{Result: "exit-code", Main: generator.Exit{Killed: true}, Control: command("ExecStartPost", later)}),
		"OOM killer has killed it":                                  ran(9, outcome{Result: "oom-kill", Main: generator.Exit{Killed: true}}),
		"signal 9 (SIGKILL), perhaps by the OOM killer":             ran(9, outcome{Result: "signal", Main: generator.Exit{Killed: true}}),
		"signal 11 (segmentation fault)":                            ran(11, outcome{Result: "core-dump", Main: generator.Exit{Killed: true}}),
		"its program could not be run by systemd (status 203/EXEC":  ran(203, outcome{Result: "exit-code"}),
		"its program exited with status 0":                          ran(0, outcome{Result: "protocol"}),
		"its own last line":                                         ran(1, outcome{Result: "exit-code", Control: command("ExecStartPre", earlier)}),
	} {
		f := failedStart{
			before: notBegun(outcome{}), now: now, began: began,
			stateOf: func(unit string) (generator.State, error) {
				active, _, _ := strings.Cut(unit, ".")
				return generator.State{Active: active}, nil
			},
			output: func(since time.Time) []string {
				if since.Before(later) {
					return []string{"panic: of the old etcd"}
				}
				return []string{"its own last line"}
			},
			systemd: func() []string {
				return []string{"etcd.service: Failed to load environment files: No such file or directory", "etcd.service: Failed with result 'resources'."}
			},
		}
		if got := f.reason(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
