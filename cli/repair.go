package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func (a *app) repairCommand() *cli.Command {
	return a.command(&cli.Command{
		Name:      "repair",
		Usage:     "archive this host's data, so that it rejoins as a new member",
		UsageText: "elastic-etcd repair [--yes] [-o text|json] [--unit UNIT] " + globalOptions,
		Description: `Use it if the data is damaged or rolled back, or if elastic-etcd does not archive it by
itself. The data is renamed to *.removed-TIME, never deleted. The next start of etcd under
elastic-etcd removes the old member and joins as a new one.

Without --yes it prints the steps, and changes nothing. It refuses if
- an etcd uses the data,
- the other members have no quorum,
- the data belongs to another cluster, or
- this host could not join again.

EXAMPLE:
   elastic-etcd repair --yes && systemctl start etcd`,
		Flags: []cli.Flag{
			formatFlag(),
			&cli.BoolFlag{Name: "yes", Usage: "archive the data"},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.changing(a.repair),
	})
}

func (a *app) repair(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	show, err := stepsFormat(c)
	if err != nil {
		return err
	}
	t, err := a.runningTarget(ctx, c)
	if err != nil {
		return err
	}
	defer t.close()
	s, err := a.applied(c, t)
	if err != nil {
		return err
	}
	s.policy.Consents = c.Bool("yes")
	w, err := a.open(c, s)
	if err != nil {
		return err
	}
	defer w.close()
	plan, err := w.run(ctx, joiner.RunRepair)
	if err != nil {
		return err
	}
	if plan.Reason != joiner.RepairUnasked {
		return a.finish(c, w, plan)
	}
	if err := show(a.stdout, joiner.RepairSteps(s.policy, w.last)); err != nil {
		return exit.Unexpected(err)
	}
	return w.finish(plan)
}
