package logging

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// repeatInterval is how often a continuing wait is logged again.
const repeatInterval = 10 * time.Second

// Reporter logs the decisions of a run. It logs each decision once, and logs a long wait again after each
// repeatInterval.
type Reporter struct {
	Log     *logrus.Logger
	History *decisionlog.Recorder
	Until   time.Time // the deadline of the run; zero if it has none
	// Configured is true if this host has a configuration file. A hint that mentions a flag then also names the
	// corresponding variable in that file.
	Configured bool
	// HasHook is true if the settings of this host are the flags of a hook, which is "elastic-etcd apply" in a command
	// that the operator has added to etcd's unit.
	HasHook bool
	// Invocation adds to the commands in all advice the flags that they need on an unadopted host, such as --unit.
	Invocation advice.Invocation
	// ExpectsLongWaits is true if long waits are part of the procedure. A terminal then shows a hint only if the run fails.
	ExpectsLongWaits bool
	// OnStep, if not nil, is called for each step and each wait, but not for the final result.
	OnStep func(joiner.Plan)
	// OnWarning, if not nil, is called by Warn.
	OnWarning func(text string)

	reason     joiner.Reason // the reason in the last logged line
	loggedAt   time.Time     // time of the last line
	cause      joiner.Cause  // the cause of the last failure
	hintLogged bool          // the hint for this reason has been logged
}

// NewReporter returns a Reporter that writes to log and keeps no history.
func NewReporter(log *logrus.Logger) *Reporter { return &Reporter{Log: log} }

// NewQuietReporter returns a Reporter whose log discards everything.
func NewQuietReporter() *Reporter {
	log := logrus.New()
	log.SetOutput(io.Discard)
	return NewReporter(log)
}

// Step reports a step or a wait in the log and in systemctl status. A step that makes a lasting change
// is also saved in the history and written to the journal.
func (r *Reporter) Step(plan joiner.Plan) {
	if plan.Final() {
		return // the command reports the final result with End
	}

	if r.OnStep != nil {
		r.OnStep(plan)
	}

	file := ""
	if plan.Step.Lasting() {
		file = r.History.SavePlan(decisionlog.Changes, plan) // save every attempt, because any of them may succeed
	}

	NotifyWaiting(r.status(plan))
	r.warnOfFailure(plan.Cause)
	entry := r.Log.WithFields(planFields(plan))
	if left := r.timeLeft(plan); left != "" {
		entry = entry.WithField("left", left)
	}

	if r.isRepeat(plan) {
		entry.Trace(plan.Text)
		r.showActivity(plan.Step, r.wording(plan))
		return
	}

	isLongWait := plan.Reason == r.reason
	r.reason = plan.Reason
	r.loggedAt = time.Now()
	if plan.Step.Lasting() {
		if journaled := JournalDecision(plan, file); journaled && UnderJournal() {
			return
		}
	}

	roleOf(plan.Step).In(entry).Info(r.wording(plan))
	r.logHint(plan, isLongWait)
	r.showActivity(plan.Step, r.wording(plan))
}

// roleOf keeps only the steps with a lasting effect on the screen.
func roleOf(step joiner.Step) logrole.Role {
	switch {
	case step.Lasting():
		return logrole.Message
	case step.IsBookkeeping():
		return logrole.Detail
	}
	return logrole.Activity
}

// wording returns a plan's summary for a person at a terminal, and otherwise its whole text.
func (r *Reporter) wording(plan joiner.Plan) string {
	if ConsoleOf(r.Log) == nil {
		return plan.Text
	}
	text, _ := plan.Summary()
	return text
}

// showActivity keeps a wait on the screen up to date between two entries of the log.
func (r *Reporter) showActivity(step joiner.Step, text string) {
	switch {
	case step == joiner.StepWait || step == joiner.StepWatch:
		ConsoleOf(r.Log).SetWait(text, r.Until)
	case roleOf(step) == logrole.Activity:
		ConsoleOf(r.Log).SetActivity(text)
	}
}

// Waiting reports a wait that no plan describes, in the log and to OnStep. An empty reason means that
// the wait is over.
func (r *Reporter) Waiting(why string) {
	if why != "" {
		logrole.Activity.In(r.Log).Info("waiting: " + why)
	}
	if r.OnStep != nil {
		r.OnStep(joiner.Plan{Step: joiner.StepWait, Reason: joiner.Reason(why), Text: why})
	}
}

// Warn logs a warning, and its hint on a line of its own.
func (r *Reporter) Warn(text string, hint advice.Advice) {
	warning := advice.Warning{Text: text, Hint: r.Invocation.Complete(hint)}
	logrole.Warn(r.Log, warning)
	if r.OnWarning != nil {
		r.OnWarning(warning.String())
	}
}

// logHint logs the hint of a wait once, when the wait has lasted for repeatInterval. A shorter wait needs no advice.
func (r *Reporter) logHint(plan joiner.Plan, isLongWait bool) {
	// The wait for --dead-after (WatchMembers) is always long. Its hint is for a run that times out before it is over.
	isExpected := r.ExpectsLongWaits || plan.Reason == joiner.WatchMembers
	if isExpected && ConsoleOf(r.Log) != nil {
		return
	}

	isDue := isLongWait && !r.hintLogged && plan.Hint != ""
	r.hintLogged = isLongWait
	switch {
	case !isDue:
	case ConsoleOf(r.Log) != nil:
		ConsoleOf(r.Log).Print(func(p *screen.Page) { p.Form(screen.Caution, r.failureOf(plan).ShownAsWait()) })
	default:
		logrole.LogHint(r.Log, logrus.InfoLevel, r.hint(plan))
	}
}

// failureOf returns a refusal or a wait as the error from which a console takes its form.
func (r *Reporter) failureOf(plan joiner.Plan) *exit.Error {
	failure := exit.OfPlan(plan).Completed(r.Invocation)
	failure.Hint = r.hint(plan) // WithHint would drop the form
	return failure
}

// timeLeft returns the time until the deadline of a wait, or "" if there is none.
func (r *Reporter) timeLeft(plan joiner.Plan) string {
	if plan.Step.Changes() || r.Until.IsZero() {
		return ""
	}
	return max(time.Until(r.Until), 0).Round(time.Second).String()
}

// status describes a step or a wait for systemctl status.
func (r *Reporter) status(plan joiner.Plan) string {
	if plan.Step.Changes() {
		return plan.Text
	}
	return Wait{Reason: plan.Reason, Text: plan.Text, Left: r.timeLeft(plan), Hint: r.hint(plan).String()}.String()
}

// hint returns the plan's advice. On a configured host, it names configuration variables for the
// flags.
func (r *Reporter) hint(plan joiner.Plan) advice.Advice {
	if r.namesVariables() {
		return environ.InFile(plan.Advice())
	}
	return r.Invocation.Complete(plan.Advice())
}

// warnOfFailure logs why a step failed, unless the previous failure had the same cause.
func (r *Reporter) warnOfFailure(cause *joiner.Cause) {
	if cause == nil {
		r.cause = joiner.Cause{}
		return
	}
	if *cause != r.cause {
		r.Log.Warnf("%s failed, trying again: %s", cause.Step, cause.Error)
	}
	r.cause = *cause
}

// isRepeat reports whether the same line was logged a moment ago. A step that changes
// something is always logged, except when it fails again.
func (r *Reporter) isRepeat(plan joiner.Plan) bool {
	if plan.Step.Changes() && plan.Cause == nil {
		return false
	}
	return plan.Reason == r.reason && time.Since(r.loggedAt) < repeatInterval
}

// End reports the final result of a run.
func (r *Reporter) End(plan joiner.Plan) { r.EndAs(logrole.Result, plan) }

// EndAs is like End, but logs a success with the given role. It is for a command that goes on afterwards, so that the
// success of the run is not yet its result.
func (r *Reporter) EndAs(success logrole.Role, decided joiner.Plan) {
	file := r.History.SavePlan(decisionlog.Ends, decided)
	plan := *decided.WithHint(r.hint(decided))
	journaled := JournalDecision(plan, file)
	NotifyEnd(plan)
	if journaled && UnderJournal() {
		return
	}

	text := r.wording(plan)
	entry := r.Log.WithFields(planFields(plan))
	if plan.Exit == joiner.ExitDone {
		success.In(entry).Info(text)
		if success == logrole.Result {
			ConsoleOf(r.Log).Print(func(p *screen.Page) { p.Advice(r.Invocation.Complete(plan.FollowUp())) })
		}
		return
	}

	if ConsoleOf(r.Log) != nil {
		ConsoleOf(r.Log).Print(func(p *screen.Page) { p.Form(screen.Bad, r.failureOf(decided).Shown()) })
		return
	}

	entry.WithField("exit", plan.Exit).Error(text)
	logrole.LogHint(r.Log, logrus.ErrorLevel, plan.Advice())
}

const reasonField = "reason"

func planFields(plan joiner.Plan) logrus.Fields {
	f := logrus.Fields{"step": plan.Step}
	if plan.Reason != "" {
		f[reasonField] = plan.Reason
	}
	if plan.Detail != "" {
		f["detail"] = plan.Detail
	}
	if len(plan.Witnesses) > 0 {
		f["word"] = plan.Witnesses.String()
	}
	return f
}

// PrintMessage prints a message that is not part of the log.
func PrintMessage(w io.Writer, message string) {
	if console, isConsole := w.(*screen.Console); isConsole {
		console.Print(func(p *screen.Page) { p.Text(message) })
		return
	}
	fmt.Fprintf(w, "elastic-etcd: %s\n", format.Printable(message))
}

// WithHintsInFile rewrites the advice in an error to name configuration variables instead of flags, if
// this host has a configuration file.
func (r *Reporter) WithHintsInFile(result error) error {
	failed, classified := errors.AsType[*exit.Error](result)
	switch {
	case !classified || !r.namesVariables():
	case failed.Hint != nil:
		failed.Hint = environ.InFile(failed.Hint)
	case failed.Err != nil && len(failed.MessageFlags) > 0:
		variables := environ.InFile(advice.Advice{}.Naming(failed.MessageFlags...))
		failed.Err = fmt.Errorf("%w %s", failed.Err, strings.TrimSpace(variables.String()))
	}
	return result
}

// namesVariables reports whether a hint says what its flags are called in the configuration file. A hook takes them as they are.
func (r *Reporter) namesVariables() bool { return r.Configured && !r.HasHook }
