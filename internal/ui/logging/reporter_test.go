package logging

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// TestReporter: a wait is logged once, and again at the heartbeat. A failure is logged
// once for each cause.
func TestReporter(t *testing.T) {
	wait := func(r joiner.Reason, c *joiner.Cause) joiner.Plan {
		return joiner.Plan{Step: joiner.StepWait, Reason: r, Text: "wait", Cause: c}
	}

	add := func(c *joiner.Cause) joiner.Plan {
		return joiner.Plan{Step: joiner.StepAdd, Reason: joiner.RoomToJoin, Text: "add", Cause: c}
	}

	cause := func(s joiner.Step, text string) *joiner.Cause { return &joiner.Cause{Step: s, Error: text} }
	refused := cause(joiner.StepAdd, "no")
	for _, c := range []struct {
		name  string
		plans []joiner.Plan // one per second
		want  string        // start of each info and warning text
	}{
		{"a wait", repeat(5, wait(joiner.InitialMembersMissing, nil)), "wait"},
		{"a long wait", repeat(25, wait(joiner.InitialMembersMissing, nil)), "wait wait wait"},
		{"a long wait after a failure", repeat(25, wait(joiner.InitialMembersMissing, refused)), "WARN wait wait wait"},
		{"another wait", []joiner.Plan{wait(joiner.InitialMembersMissing, nil), wait(joiner.ClusterNoQuorum, nil)}, "wait wait"},
		{"a step, of one member after the other", repeat(3, add(nil)), "add add add"},
		{"a step that fails", append([]joiner.Plan{add(nil)}, repeat(5, add(refused))...), "add WARN"},
		{"for long", append([]joiner.Plan{add(nil)}, repeat(11, add(refused))...), "add WARN add"},
		{"in several ways", []joiner.Plan{add(nil), add(refused), add(cause(joiner.StepAdd, "late")), add(refused)}, "add WARN WARN WARN"},
		{"another step that fails so", []joiner.Plan{add(refused), add(cause(joiner.StepClaim, "no"))}, "WARN add WARN"},
		{"again, later", []joiner.Plan{add(refused), wait(joiner.InitialMembersMissing, nil), wait(joiner.InitialMembersMissing, refused)}, "WARN add wait WARN"},
		{"the end is told by others", []joiner.Plan{{Step: joiner.StepEmit, Text: "emit"}}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			var out bytes.Buffer
			log := logrus.New()
			log.SetOutput(&out)
			log.SetFormatter(lineFormatter{})
			r := NewReporter(log)
			for _, p := range c.plans {
				r.Step(p)
				time.Sleep(time.Second)
			}
			if got := messages(out.String()); got != c.want {
				t.Errorf("%s: logged %q, want %q", c.name, got, c.want)
			}
		})
	}
}

// TestReporterAdvises: during a long wait, the hint is logged only once. The status line shows it immediately, together
// with the remaining time.
func TestReporterAdvises(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		log := logrus.New()
		log.SetOutput(&out)
		log.SetFormatter(lineFormatter{})
		r := NewReporter(log)
		r.Until = time.Now().Add(4*time.Minute + 12*time.Second)
		wait := joiner.Plan{Step: joiner.StepWait, Reason: joiner.InitialMembersMissing, Text: "1 of 3 founders registered", Hint: "start them"}
		if got, want := r.status(wait), "waiting (founders-missing): 1 of 3 founders registered, 4m12s left; what to do: start them"; got != want {
			t.Errorf("status %q, want %q", got, want)
		}

		for range 60 {
			r.Step(wait)
			time.Sleep(time.Second)
		}

		if n := strings.Count(out.String(), "what to do: start them"); n != 1 {
			t.Errorf("the hint was logged %d times: %s", n, out.String())
		}

		if !strings.Contains(out.String(), "left=4m2s") {
			t.Errorf("the log does not say how long it may take: %s", out.String())
		}
	})
}

func repeat(n int, p joiner.Plan) []joiner.Plan {
	list := make([]joiner.Plan, n)
	for i := range list {
		list[i] = p
	}
	return list
}

// messages returns the texts of a log, with WARN for each warning.
func messages(log string) string {
	var list []string
	for line := range strings.Lines(log) {
		words := strings.Fields(line) // time, level, text
		if words[1] == "warning" {
			words[2] = "WARN"
		}
		list = append(list, words[2])
	}
	return strings.Join(list, " ")
}

func TestHintNamesVariablesUnlessTheHostHasAHook(t *testing.T) {
	plan := joiner.Plan{}.WithHint(advice.Text("pass --hosts").Naming("hosts"))
	for hasHook, want := range map[bool]bool{false: true, true: false} {
		hint := (&Reporter{Configured: true, HasHook: hasHook}).hint(*plan).String()
		if got := strings.Contains(hint, "ELASTIC_ETCD_HOSTS"); got != want {
			t.Errorf("HasHook is %t, and the hint %q names the variable: %t, want %t", hasHook, hint, got, want)
		}
	}
}
