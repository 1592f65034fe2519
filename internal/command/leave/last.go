package leave

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/joiner"
)

// Decision returns joiner.RunLeave with another hint for the last voter, which cannot leave. shutdown returns that
// hint: the steps that shut the cluster down on this host. If it returns nil, the refusal keeps its own hint.
func Decision(shutdown func(joiner.Policy) advice.Advice) host.Decision {
	return func(ctx context.Context, p joiner.Policy, w joiner.World) (joiner.Plan, error) {
		plan, err := joiner.RunLeave(ctx, p, w)
		if plan.Reason == joiner.LeaveLast && shutdown(p) != nil {
			plan = *plan.WithHint(shutdown(p))
		}
		return plan, err
	}
}
