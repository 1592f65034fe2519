package exit

import (
	"errors"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/joiner"
)

// planError keeps the plan behind a message, for Error.Summary.
type planError struct {
	plan        joiner.Plan
	namesReason bool
}

func (e *planError) Error() string {
	if e.namesReason {
		return fmt.Sprintf("%s (%s)", e.plan.Text, e.plan.Reason)
	}
	return e.plan.Text
}

func (e *planError) withCode() *Error {
	err := With(e.plan.Exit, e).WithHint(e.plan.Advice())
	err.Form = e.plan.Form()
	return err
}

// OfPlan returns the error for a plan that refuses or waits.
func OfPlan(plan joiner.Plan) *Error { return (&planError{plan, false}).withCode() }

// OfPlanWithReason is like OfPlan, and adds the reason code, which the operator can look up in the manual.
func OfPlanWithReason(plan joiner.Plan) *Error { return (&planError{plan, true}).withCode() }

// UnlessDone returns an error unless the plan's step is StepDone. A plan that is still waiting results in exit status 75.
func UnlessDone(plan joiner.Plan) error {
	if plan.Step == joiner.StepDone {
		return nil
	}
	plan.Exit = max(plan.Exit, joiner.ExitNotNow)
	return OfPlanWithReason(plan)
}

// Summary returns Message for a person at a terminal. It differs if the cause is a plan, see joiner.Plan.Summary.
func (e *Error) Summary() string {
	cause, isOfPlan := errors.AsType[*planError](e)
	if !isOfPlan {
		return e.Message()
	}

	plan := cause.plan
	plan.Text = strings.Replace(e.Message(), cause.Error(), plan.Text, 1) // Shown has the reason on a line of its own
	text, _ := plan.Summary()
	return text
}
