package firstaid

import (
	"context"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Repair runs joiner.RunRepair. Unless c is nil, it also configures the host, if the operator has agreed and the repair
// is not refused.
func (c *Config) Repair(ctx context.Context, h *host.Host) (joiner.Plan, joiner.Observation, error) {
	if c == nil {
		return h.Run(ctx, joiner.RunRepair)
	}

	w := configuringWorld{host.NewWorld(h), h, c}
	plan, err := w.RunAs(ctx, w, joiner.RunRepair)
	seen := w.Observation()
	switch {
	case err != nil:
	// RepairUnasked means that --yes is missing, and Policy.Consents that it was given.
	case plan.Reason == joiner.RepairUnasked:
		h.Log().Info(Effect)
	case plan.Reason == joiner.RepairDone && h.Settings().Policy.Consents: // there may have been nothing to archive
		err = c.Install(ctx, h.Log())
	case plan.Reason == joiner.RepairDone:
		err = exit.Refused(advice.Errorf("this host has no data, and a plain start of etcd cannot join the cluster")).
			WithHintf("%s To agree, run: `elastic-etcd repair --yes`", Effect)
	}
	return plan, seen, err
}

// configuringWorld installs the configuration before the data is archived. With the other order, a crash in between
// would leave a host whose next boot starts etcd on an empty directory, with initial-cluster-state=new.
type configuringWorld struct {
	*host.World
	host   *host.Host
	config *Config
}

func (w configuringWorld) Do(ctx context.Context, plan joiner.Plan) error {
	if err := w.config.Install(ctx, w.host.Log()); err != nil {
		return &joiner.Refusal{Err: err}
	}
	return w.World.Do(ctx, plan)
}
