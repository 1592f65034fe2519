package exit

import (
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/joiner"
)

// planError keeps the plan behind a message, for Error.Summary.
type planError struct{ plan joiner.Plan }

func (e *planError) Error() string { return e.plan.Text }

// OfPlan returns the error for a plan that refuses or waits.
func OfPlan(plan joiner.Plan) *Error {
	return With(plan.Exit, &planError{plan}).WithHint(plan.Advice())
}

// OfPlanWithReason is like OfPlan, and adds the reason code, which the operator can look up in the manual.
func OfPlanWithReason(plan joiner.Plan) *Error {
	plan.Text = fmt.Sprintf("%s (%s)", plan.Text, plan.Reason)
	return OfPlan(plan)
}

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
	plan.Text = e.Message()
	text, _ := plan.Summary()
	return text
}
