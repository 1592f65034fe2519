package systemd

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Operator knows no remedy. It runs what status, doctor or a failed command advises in its JSON. It types each
// line as it is printed, fills in nothing, and answers yes to every question.
type Operator struct {
	*testing.T
	Hosts []*machine.Machine
	// Knows is what only a person can know or choose.
	Knows advice.Condition

	done map[string]bool // the commands of this round, with their hosts
}

const (
	maxRounds = 3
	// settleTime is how long a cluster may need after the last command of a round.
	settleTime = 30 * time.Second
)

// Rescue follows the advice that begins on one host, until the trouble is over.
func (o Operator) Rescue(from *machine.Machine, isOver func() bool) {
	o.Helper()
	var previous map[string]bool
	for range maxRounds {
		o.done = map[string]bool{}
		if hasAdvice := o.run(from, "elastic-etcd status"); !hasAdvice {
			o.run(from, "elastic-etcd doctor")
		}

		if o.settles(isOver) {
			return
		}
		if maps.Equal(o.done, previous) {
			o.Fatalf("dead end: the same advice has failed twice: %q", slices.Sorted(maps.Keys(o.done)))
		}
		previous = o.done
	}

	o.Fatalf("the trouble is not over after %d rounds of advice", maxRounds)
}

// settles waits only while some etcd is starting, or all of them run.
func (o Operator) settles(isOver func() bool) bool {
	isDown := func(m *machine.Machine) bool {
		return slices.Contains([]string{"inactive", "failed"}, EtcdProperty(m, "ActiveState"))
	}

	for end := time.Now().Add(settleTime); !isOver(); time.Sleep(time.Second) {
		if time.Now().After(end) || slices.ContainsFunc(o.Hosts, isDown) {
			return false
		}
	}
	return true
}

// inJSON makes each command of elastic-etcd print JSON if it can. That changes only the form of its advice.
const inJSON = `elastic-etcd() {
	local help=$(command elastic-etcd "${@:1:2}" --help 2>/dev/null || command elastic-etcd "$1" --help) format=()
	[[ $help != *'   -o '* || $* == *'-o json'* ]] || format=(-o json)
	command elastic-etcd "$@" "${format[@]}"
}; `

// atTerminal runs $LINE at a terminal on which yes has been typed ahead. It prints what the terminal showed, and then
// the standard output.
const atTerminal = `out=$(mktemp -p /tmp)
	yes | head -5 | OUT=$out script -qec 'bash -c "$LINE" >"$OUT"' /dev/null
	status=$?
	echo; cat "$out"; rm "$out"; exit $status`

// run runs a command once in a round, and then whatever it advises.
func (o Operator) run(m *machine.Machine, command string) (hasAdvice bool) {
	prompted := m.Name + "# " + command
	if o.done[prompted] {
		return false
	}
	o.done[prompted] = true

	out, err := m.Try("env", "--chdir=/root", "TERM=dumb", "LINE="+inJSON+command, "timeout", "5m", "bash", "-c", atTerminal)
	out = strings.ReplaceAll(out, "\r\n", "\n") // a terminal ends its lines that way
	steps := o.choose(AdviceIn(out))
	o.Logf("%s\nsucceeds: %t, advises: %+v\n%s", prompted, err == nil, steps, jsonDocument.ReplaceAllString(out, ""))

	for _, step := range steps {
		for _, host := range o.hostsOf(step, m) {
			o.run(host, step.Command)
		}
	}
	return len(steps) > 0
}

// choose returns the commands for what the operator knows, or else those without a condition.
func (o Operator) choose(steps []advice.Step) []advice.Step {
	under := func(condition advice.Condition) []advice.Step {
		return filter.Keep(steps, func(s advice.Step) bool { return s.Command != "" && s.If == condition })
	}

	if chosen := under(o.Knows); len(chosen) > 0 {
		return chosen
	}
	return under("")
}

func (o Operator) hostsOf(step advice.Step, here *machine.Machine) []*machine.Machine {
	return filter.Keep(o.Hosts, func(m *machine.Machine) bool {
		switch step.On {
		case advice.EachHost:
			return true
		case advice.OtherHosts:
			return m != here
		case advice.ThoseHosts:
			return slices.Contains(step.Hosts, m.Name) || slices.Contains(step.Hosts, m.Addr)
		}
		return m == here
	})
}

var jsonDocument = regexp.MustCompile(`(?ms)^\{$.*?^\}$`)

// AdviceIn returns the steps in the output of a command: its own, those of its last plan, or those of doctor's first risk.
func AdviceIn(output string) []advice.Step {
	type advised struct {
		Steps   []advice.Step
		Urgency string
	}

	for _, text := range jsonDocument.FindAllString(output, -1) {
		var doc struct {
			advised
			Plans, Risks []advised
		}
		_ = json.Unmarshal([]byte(text), &doc) // other commands have other keys

		isOfDoctor := doc.Steps == nil // status has risks too, but its own steps are those of the urgent ones
		switch {
		case isOfDoctor && len(doc.Risks) > 0 && doc.Risks[0].Urgency != "advice":
			return doc.Risks[0].Steps
		case advice.Advice(doc.Steps).HasCommand():
			return doc.Steps
		case len(doc.Plans) > 0:
			return doc.Plans[len(doc.Plans)-1].Steps
		}
	}
	return nil
}

// IsUntroubled reports whether status shows n healthy voters, and has nothing to advise.
func IsUntroubled(m *machine.Machine, n int) bool {
	out, _ := m.Try("elastic-etcd", "status", "-o", "json")
	var status struct {
		Quorum          bool
		Voters, Healthy int
	}
	_ = json.Unmarshal([]byte(jsonDocument.FindString(out)), &status) // there is none without a cluster

	return status.Quorum && status.Voters == n && status.Healthy == n && len(AdviceIn(out)) == 0
}
