package logging

import (
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/emulator"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestRolesAtATerminal(t *testing.T) {
	term := emulator.Open(t)
	console := screen.Open(term.File, environ.Vars{"TERM=xterm"})
	defer console.Close()
	log, err := New(Options{}, console)
	if err != nil {
		t.Fatal(err)
	}

	log.WithField("step", "remove").Info("removing n3")
	logrole.Activity.In(log).Info("waiting for a leader")
	logrole.Detail.In(log).Info("generation 7")
	term.Await("removing n3", "* waiting for a leader (*)")

	logrole.Warn(log, advice.Warning{Text: "n2 is slow", Hint: advice.Of("run: `elastic-etcd doctor`")})
	log.WithError(errors.New("timeout")).WithField(reasonField, "no-quorum").Error("cannot remove n3")
	term.Await(
		"removing n3",
		"warning: n2 is slow",
		"what to do: run:",
		"  elastic-etcd doctor",
		"error: cannot remove n3: timeout (no-quorum)",
	)
}

func TestFormReplacesTheWarningOnlyOnAConsole(t *testing.T) {
	warning := advice.Warning{Text: "pg1 is still paused", Hint: advice.Text("resume it")}
	form := advice.Form{Verdict: "Patroni is still paused", Steps: advice.Texts("resume pg1")}
	warn := func(w io.Writer) {
		log, err := New(Options{}, w)
		if err != nil {
			t.Fatal(err)
		}
		logrole.WarnWithForm(log, warning, &form)
	}

	term := emulator.Open(t)
	console := screen.Open(term.File, environ.Vars{"TERM=xterm"})
	defer console.Close()
	warn(console)
	term.Await("Patroni is still paused", "", "Resume pg1")

	var pipe strings.Builder
	warn(&pipe)
	for _, want := range []string{"warning pg1 is still paused\n", "warning what to do: resume it\n"} {
		if !strings.Contains(pipe.String(), want) {
			t.Errorf("a pipe got %q, want it to contain %q", &pipe, want)
		}
	}
}

func TestExpectedWaitShowsNoHint(t *testing.T) {
	term := emulator.Open(t)
	console := screen.Open(term.File, environ.Vars{"TERM=xterm"})
	defer console.Close()
	log, err := New(Options{}, console)
	if err != nil {
		t.Fatal(err)
	}

	(&Reporter{Log: log, ExpectsLongWaits: true}).logHint(joiner.Plan{Text: "no time slot", Hint: "allow more time"}, true)
	NewReporter(log).logHint(joiner.Plan{Reason: joiner.WatchMembers, Text: "watching", Hint: "try again"}, true)
	NewReporter(log).logHint(joiner.Plan{Text: "no quorum", Hint: "start n2"}, true)
	term.Await("waiting: no quorum", "", "Start n2")
}
