package screen

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/transcript"
	"github.com/sttts/elastic-etcd/internal/util/advice"
)

// WantOneDiagnosis waits until status and doctor give the same first code and step, at a terminal, in a pipe and in
// JSON. It waits because a trouble can change between two runs. If codes are given, the first must lead, and the others
// must be named too.
func WantOneDiagnosis(t *testing.T, m *machine.Machine, program string, codes ...string) {
	t.Helper()
	m.WaitFor("status and doctor to agree", "etcd.service", func() error {
		var status, doctor report
		var running sync.WaitGroup // without a quorum, each run takes seconds
		status.capture(t, m, program+" status", &running)
		doctor.capture(t, m, program+" doctor", &running)
		running.Wait()

		if a, b := status.lead(), doctor.lead(); a != b {
			return fmt.Errorf("status begins with %+v, and doctor with %+v", a, b)
		}
		return errors.Join(status.check(codes), doctor.check(codes))
	})
}

// report is the output of one command in each format.
type report struct{ terminal, pipe, json string }

func (r *report) capture(t *testing.T, m *machine.Machine, command string, running *sync.WaitGroup) {
	start := func(output *string, view transcript.View, line string) {
		running.Go(func() {
			run, _ := view.Capture(t, m, line)
			*output = run.Output
		})
	}

	start(&r.terminal, transcript.Narrow, command)
	start(&r.pipe, transcript.Pipe, command)
	start(&r.json, transcript.Pipe, command+" -o json")
}

// finding is a risk in JSON, or the object of a failure.
type finding struct {
	Code, Verdict string
	CausedBy      string `json:"caused_by"`
	Steps         []advice.Step
}

var jsonObject = regexp.MustCompile(`(?ms)^\{$.*?^\}$`)

// findings returns those that are no symptom. It returns none if there are only risks that have not come true, because
// status omits most of those.
func (r report) findings() []finding {
	var failure finding
	var risks []finding
	for _, text := range jsonObject.FindAllString(r.json, -1) {
		var object struct {
			finding
			Risks []finding
		}
		_ = json.Unmarshal([]byte(text), &object) // the other keys do not matter
		risks = append(risks, object.Risks...)
		if object.Code != "" {
			failure = object.finding
		}
	}

	risks = slices.DeleteFunc(risks, func(f finding) bool { return f.CausedBy != "" })
	switch {
	case slices.ContainsFunc(risks, func(f finding) bool { return f.Verdict != "" }):
		return risks
	case failure.Code != "":
		return []finding{failure}
	}
	return nil
}

// lead is how a report begins.
type lead struct{ code, text, command string }

func (r report) lead() lead {
	all := r.findings()
	if len(all) == 0 {
		return lead{}
	}
	if len(all[0].Steps) == 0 {
		return lead{code: all[0].Code}
	}

	// JSON joins a step without a command to the next one.
	step := all[0].Steps[0]
	text, _, isJoined := strings.Cut(step.Text, " - ")
	if isJoined {
		step.Command = ""
	}
	return lead{all[0].Code, strings.TrimRight(text, ".:"), step.Command}
}

// check compares the two texts with the JSON.
func (r report) check(codes []string) error {
	want := r.lead()
	if len(codes) > 0 && want.code != codes[0] {
		return fmt.Errorf("the first code is %q, want %q in:\n%s", want.code, codes[0], r.json)
	}
	if want.code == "" {
		return nil
	}

	for _, output := range []string{r.terminal, r.pipe} {
		text := OneLine(output)
		before, _, hasCode := strings.Cut(text, "("+want.code+")")
		comesEarlier := func(f finding) bool { return strings.Contains(before, "("+f.Code+")") }
		if !hasCode || slices.ContainsFunc(r.findings(), comesEarlier) {
			return fmt.Errorf("want %s as the first code in:\n%s", want.code, output)
		}

		parts := []string{want.text, want.command}
		for _, code := range codes {
			parts = append(parts, "("+code+")")
		}
		for _, part := range parts {
			if !strings.Contains(text, OneLine(part)) {
				return fmt.Errorf("want %q in:\n%s", part, output)
			}
		}
	}
	return nil
}
