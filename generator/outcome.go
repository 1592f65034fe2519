package generator

import (
	"slices"
	"strings"
	"time"
)

// Outcome is what systemd has recorded about the last start of a service. Some fields may be left over from an earlier
// start. Compare their timestamps to find out.
type Outcome struct {
	Result string // such as "exit-code", "timeout" or "oom-kill": see $SERVICE_RESULT in systemd.exec(5)
	Main   Exit   // of ExecStart=
	// Control is the last ExecCondition=, ExecStartPre= or ExecStartPost= that has failed without the prefix -.
	Control Exit
	// Unmet is the condition or assertion that has failed, such as "ConditionPathExists=/etc/etcd".
	Unmet   string
	UnmetAt time.Time
	// Needs are the units of Requires=, Requisite= and BindsTo=, separated by spaces.
	Needs string
}

// Exit describes how a command of a unit exited.
type Exit struct {
	Directive, Command string // such as "ExecStartPre" and "/bin/false"
	Own                bool   // the command is elastic-etcd
	Started            time.Time
	Killed             bool // Status is a signal
	Status             int32
}

// The values of si_code for a process that was killed by a signal, from waitid(2).
const cldKilled, cldDumped = 2, 3

func readOutcome(props map[string]any) (o Outcome) {
	o.Result, _ = props["Result"].(string)
	o.Main = exitOf(props["ExecMainStartTimestamp"], props["ExecMainCode"], props["ExecMainStatus"])
	for _, directive := range []string{"ExecCondition", "ExecStartPre", "ExecStartPost"} {
		// A row contains the path, the arguments, the prefix -, two timestamps each for the start and the
		// exit, the PID, the code and the status.
		for _, c := range rows(props[directive]) {
			if len(c) < 10 || c[2] == true {
				continue
			}
			if e := exitOf(c[3], c[8], c[9]); e.Status != 0 && e.Started.After(o.Control.Started) {
				e.Directive, e.Command, e.Own = directive, strings.Join(command(c), " "), runsElasticEtcd([][]any{c})
				o.Control = e
			}
		}
	}
	for _, kind := range []string{"Assert", "Condition"} { // systemd checks no assertion after a failed condition
		if at := timeOf(props[kind+"Timestamp"]); props[kind+"Result"] == false && at.After(o.UnmetAt) {
			o.Unmet, o.UnmetAt = firstUnmetCondition(kind, rows(props[kind+"s"])), at
		}
	}
	o.Needs = strings.Join(slices.Concat(unitsIn(props["Requires"]), unitsIn(props["Requisite"]), unitsIn(props["BindsTo"])), " ")
	return o
}

func exitOf(started, code, status any) (e Exit) {
	e.Started, e.Killed = timeOf(started), code == int32(cldKilled) || code == int32(cldDumped)
	e.Status, _ = status.(int32)
	return e
}

// firstUnmetCondition returns the first condition that has failed. A row has the directive, the prefixes | and !, the
// argument, and the result.
func firstUnmetCondition(kind string, conditions [][]any) string {
	for _, c := range conditions {
		if len(c) < 5 {
			continue
		}
		directive, _ := c[0].(string)
		argument, _ := c[3].(string)
		if c[2] == true {
			argument = "!" + argument
		}
		if result, _ := c[4].(int32); result < 0 {
			return directive + "=" + argument
		}
	}
	return kind + "...="
}

// timeOf reads a time in microseconds, in which 0 means never.
func timeOf(prop any) time.Time {
	if micros, _ := prop.(uint64); micros != 0 {
		return time.UnixMicro(int64(micros))
	}
	return time.Time{}
}

func unitsIn(prop any) []string {
	list, _ := prop.([]string)
	return list
}
