package maintain

import (
	"context"
	"errors"
	"fmt"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// promoteLearner promotes this host's learner if elastic-etcd promote has failed, or was never run.
func promoteLearner(ctx context.Context, r *Run) error {
	o, err := r.observation()
	if err != nil {
		return nil
	}
	m, caughtUp := joiner.CaughtUpLearner(o)
	if !caughtUp || r.isPromoteRunning(ctx) {
		return nil
	}
	plan := joiner.DecidePromotion(r.Host.Settings.Policy, o)
	if !r.DryRun && !isBlocked(plan) {
		if plan, err = r.Host.RunAsMember(ctx, r.Unit, joiner.TryPromotion); err != nil {
			return err
		}
	}
	switch {
	case plan.Reason == joiner.PromoteFull: // in a full cluster, a learner may be meant to stay a learner
		return nil
	case plan.Step == joiner.StepDone, r.DryRun && plan.Step.Changes():
		r.RecordAction("promote the learner %q to a voter", m.Name)
		return nil
	}
	text := fmt.Sprintf("%q is still a learner: %s", m.Name, plan.Text)
	if plan.Hint != "" {
		text += "; what to do: " + plan.Hint
	}
	if plan.Step == joiner.StepRefuse {
		return exit.With(plan.Exit, errors.New(text))
	}
	return exit.NotNow(errors.New(text))
}

func isBlocked(plan joiner.Plan) bool {
	return plan.Step == joiner.StepWait || plan.Step == joiner.StepRefuse
}

// isPromoteRunning reports whether the unit that runs elastic-etcd promote is active. If so, maintain must not promote too,
// because two runs on one host would both count as the owner of the membership lock.
func (r *Run) isPromoteRunning(ctx context.Context) bool {
	if r.Unit.Manager == nil {
		return false
	}
	state, err := r.Unit.Manager.State(ctx, host.PromotionUnit(r.Unit.Name))
	return err == nil && host.IsActiveOrStarting(state)
}
