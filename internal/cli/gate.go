package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// isGate reports whether this run is the gate: the ExecCondition= that decides whether etcd starts. It
// inspects the raw arguments, because etcd must also stay down if the flag library rejects the command
// line. A later --gate=false, for example from the kernel command line, is ignored. If it took effect,
// systemd would treat a refusal as a skipped unit instead of a failure.
func (in *input) isGate() bool {
	isRefuse := len(in.args) > 1 && in.args[1] == "refuse"
	return isRefuse || slices.ContainsFunc(in.args, setsGate)
}

// isApply reports whether the command is apply, even if the flag library rejects its flags.
func (in *input) isApply() bool {
	_, c := tokenize(blankApp().root(), in.args[min(1, len(in.args)):])
	return c.Name == "apply"
}

// printsRequirement reports whether the command line asks for a drop-in that makes etcd require the oneshot unit, even if
// the flag library rejects it.
func (in *input) printsRequirement() bool {
	root := blankApp().root()
	tokens, c := tokenize(root, in.args[min(1, len(in.args)):])
	values := map[string]string{"requires": in.env.Get(environ.OfFlag("requires"))}
	for _, t := range tokens {
		values[t.flag], _ = t.value()
	}
	return c == root && values["o"] == string(unitfile.DropIn) && !strings.EqualFold(values["requires"], "no")
}

// setsGate reports whether an argument is --gate in any spelling. Every value other than false enables
// the gate, even an invalid one. respell has removed an empty one.
func setsGate(arg string) bool {
	name, value, _ := strings.Cut(strings.TrimSpace(arg), "=")
	on, err := strconv.ParseBool(value)
	isFalse := err == nil && !on
	return isFlag(name, "gate") && !isFalse
}

// reportFailure prints why a run failed, unless that is in the log already.
func (a *app) reportFailure(f *exit.Error) {
	if f.Err == nil {
		return
	}

	f = f.Completed(a.term.invocation)
	if logging.UnderJournal() {
		plan := a.refusalPlan(f)
		if a.in.isGate() || a.in.isApply() { // an ExecStartPost= must not change the status of a running etcd
			logging.NotifyEnd(plan)
		}
		if journaled := logging.JournalDecision(plan, ""); journaled {
			return
		}
	}

	if a.term.IsJSON() {
		failure := failureJSON{f.Message(), f.Code, f.Finding, f.Hint.String(), f.Advice().Steps()}
		if f.Finding != "" { // the same steps as in a report
			failure.Steps = f.Hint.Steps()
		}
		_ = format.WriteJSON(a.term.stderr, failure) // nothing could report that this has failed too
		return
	}

	if terminal, isTerminal := screen.Detect(a.term.stderr, a.term.Env); isTerminal && a.term.IsText() {
		if _, showsReport := a.term.Terminal(); !f.IsReported || !showsReport {
			fmt.Fprint(a.term.stderr, terminal.Render(shownFailure{f, a.in.args}))
		}
		return
	}

	for _, line := range f.Details {
		fmt.Fprintln(a.term.stderr, format.Printable(line))
	}

	a.term.printMessage(strings.TrimSuffix(f.Message(), "\n"))
	if f.Hint != nil && !f.IsReported {
		a.term.printMessage(format.HintLabel + f.Hint.String())
	}
}

// failureJSON is what every command prints on standard error if it fails with -o json.
type failureJSON struct {
	Error string        `json:"error"`
	Exit  int           `json:"exit"`
	Code  string        `json:"code,omitempty"`
	Hint  string        `json:"hint"`
	Steps []advice.Step `json:"steps"`
}

// refusalPlan turns an error into a joiner.Plan, which is the form in which results are written to the
// journal. In the gate (see isGate), an error that did not come from a decision is a mistake in the
// configuration, and the hint says so.
func (a *app) refusalPlan(f *exit.Error) joiner.Plan {
	plan := joiner.Plan{Step: joiner.StepRefuse, Text: strings.TrimSpace(f.Message()), Hint: f.Hint.String(), Exit: f.Code}
	switch {
	case f.Code == exit.CodeGate:
		plan.Exit = joiner.ExitNotNow
	case a.in.isGate() && f.Hint == nil:
		plan.Hint = advice.Of("correct the configuration (elastic-etcd check-config lists the errors), "+
			"then run `systemctl daemon-reload && systemctl start %s`", cmp.Or(generator.OwnUnit(), "etcd")).String()
	}
	return plan
}

// refuseCommand runs instead of apply if the generator has found the configuration invalid. It prints
// the reason, and keeps etcd from starting.
func refuseCommand(a *app) *cli.Command {
	return &cli.Command{
		Name:   "refuse",
		Hidden: true,
		Action: func(_ context.Context, c *cli.Command) error {
			return exit.Refused(errors.New("the configuration is invalid: " + c.Args().First()))
		},
	}
}
