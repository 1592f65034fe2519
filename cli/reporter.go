package cli

import (
	"fmt"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/joiner"
)

// heartbeat is how often a continuing wait is logged again.
const heartbeat = 10 * time.Second

// reporter logs each decision once, and a long wait at every heartbeat.
type reporter struct {
	log     *logrus.Logger
	history *recorder
	reason  joiner.Reason // of the last line
	at      time.Time     // time of the last line
	cause   joiner.Cause  // of the last failure
	until   time.Time     // when the run ends; zero = it has no time limit
	hinted  bool          // the hint of this reason was logged

	// annotate adds to a hint what its flags are called in the configuration of the host. It is nil
	// if the host has none.
	annotate func(hint string) string
}

func newReporter(log *logrus.Logger) *reporter { return &reporter{log: log} }

func (r *reporter) report(plan joiner.Plan) {
	if plan.Final() {
		return // the command logs how it ends, see end
	}
	file := ""
	if plan.Step.Lasting() {
		file = r.history.keep(changes, plan) // each attempt: the next one may succeed
	}
	notifyWaiting(r.status(plan))
	r.warn(plan.Cause)
	entry := r.log.WithFields(fields(plan))
	if left := r.left(plan); left != "" {
		entry = entry.WithField("left", left)
	}
	if r.repeats(plan) {
		entry.Trace(plan.Text)
		return
	}
	long := plan.Reason == r.reason
	r.reason, r.at = plan.Reason, time.Now()
	if plan.Step.Lasting() && journalDecision(plan, file) && underJournal() {
		return
	}
	entry.Info(plan.Text)
	r.advise(plan, long)
}

// advise logs once what to do about a long wait. A short one needs no help.
func (r *reporter) advise(plan joiner.Plan, long bool) {
	if long && !r.hinted && plan.Hint != "" {
		r.log.Info("what to do: " + r.hint(plan.Hint))
	}
	r.hinted = long
}

// left returns how long a wait may go on, "" without a limit.
func (r *reporter) left(plan joiner.Plan) string {
	if plan.Step.Changes() || r.until.IsZero() {
		return ""
	}
	return max(time.Until(r.until), 0).Round(time.Second).String()
}

// status returns a step or a wait for systemctl status.
func (r *reporter) status(plan joiner.Plan) string {
	if plan.Step.Changes() {
		return plan.Text
	}
	text := fmt.Sprintf("waiting (%s): %s", plan.Reason, plan.Text)
	if left := r.left(plan); left != "" {
		text += ", " + left + " left"
	}
	return withHint(text, r.hint(plan.Hint))
}

// hint returns advice in the words of the place where this host has its settings.
func (r *reporter) hint(advice string) string {
	if r.annotate == nil {
		return advice
	}
	return r.annotate(advice)
}

// warn logs why a step failed, once for the same cause.
func (r *reporter) warn(cause *joiner.Cause) {
	if cause == nil {
		r.cause = joiner.Cause{}
		return
	}
	if *cause != r.cause {
		r.log.Warnf("%s failed, trying again: %s", cause.Step, cause.Error)
	}
	r.cause = *cause
}

// repeats reports whether the same line was logged a moment ago. A step that changes
// something is always logged, except when it fails again.
func (r *reporter) repeats(plan joiner.Plan) bool {
	if plan.Step.Changes() && plan.Cause == nil {
		return false
	}
	return plan.Reason == r.reason && time.Since(r.at) < heartbeat
}

// end logs how a run ended.
func (r *reporter) end(plan joiner.Plan) {
	file := r.history.keep(ends, plan)
	plan.Hint = r.hint(plan.Hint)
	told := journalDecision(plan, file)
	notifyEnd(plan)
	if told && underJournal() {
		return
	}
	entry := r.log.WithFields(fields(plan))
	if plan.Exit == joiner.ExitDone {
		entry.Info(plan.Text)
		return
	}
	entry.WithField("exit", plan.Exit).Error(plan.Text)
	if plan.Hint != "" {
		r.log.Error("what to do: " + plan.Hint)
	}
}

func fields(plan joiner.Plan) logrus.Fields {
	f := logrus.Fields{"step": plan.Step}
	if plan.Reason != "" {
		f["reason"] = plan.Reason
	}
	if len(plan.Word) > 0 {
		f["word"] = plan.Word.String()
	}
	return f
}
