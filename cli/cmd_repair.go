package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/joiner"
)

type repairCmd struct {
	*app
	yes bool
}

func repairCommand(a *app) *cli.Command {
	cmd := &repairCmd{app: a}
	return &cli.Command{
		Name:      "repair",
		Usage:     "this host's data is damaged: archive it, and rejoin as a new member",
		UsageText: "elastic-etcd repair [--yes] [-o text|json] [--unit UNIT] " + help.GlobalOptions,
		Description: `Use this if the data is damaged or was rolled back, or in other cases where elastic-etcd does
not archive it automatically. The data is renamed to *.removed-TIME, and never deleted. The next
time etcd starts, elastic-etcd removes the old member and joins as a new one.

Without --yes, it only prints the steps. It refuses to archive the data if:
- a running etcd is using the data,
- the other members have no quorum,
- the data belongs to another cluster, or
- this host would not be able to join again.

EXAMPLE:
   elastic-etcd repair --yes && systemctl start etcd`,
		Flags: []cli.Flag{
			a.flags.format(),
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "archive the data, instead of only printing the steps"},
			a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(withoutArguments(cmd.run)),
	}
}

func (cmd *repairCmd) run(ctx context.Context, _ *cli.Command) error {
	h, _, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asNextStart(func(s *settings.Settings) {
		s.Policy.Consents = cmd.yes
		s.Rejoins = true
	}))
	if err != nil {
		return err
	}
	defer disconnect()

	plan, err := h.Run(ctx, joiner.RunRepair)
	if err != nil {
		return err
	}

	if plan.Reason != joiner.RepairUnasked {
		return cmd.term.reportResult(h, plan)
	}

	steps := render.Steps{Plans: joiner.RepairSteps(h.Settings.Policy, h.Last)}
	if err := cmd.term.Result("the plan", render.Repair{Steps: steps}); err != nil {
		return err
	}

	return h.Finish(plan)
}
