package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/promote"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type promoteCmd struct {
	*app
	noBlock, retry bool
}

func promoteCommand(a *app) *cli.Command {
	cmd := &promoteCmd{app: a}
	return &cli.Command{
		Name:      "promote",
		Usage:     "promote this host's learner to a voter once it has caught up",
		UsageText: "elastic-etcd promote [-o text|json] [--retry] [--unit UNIT [--no-block]] " + help.GlobalOptions,
		Description: `Run this while etcd is running. It waits until the learner has caught up, removes the dead
member that the learner replaces, and promotes the learner. After that, other hosts can change
the membership again. It is safe to interrupt the command and run it again. If the member is
already a voter, there is nothing to promote. On a host that has bootstrapped a cluster with a
secret, promote then enables authentication.

With --no-block, it starts the unit elastic-etcd-promote-UNIT, which runs promote --retry, and
exits with status 0. Use this in ExecStartPost=-+, so that neither a failure nor the transfer of
a large snapshot affects the start of etcd. For a new member, that unit also starts maintain and
the first frequent snapshot, if their timers would do so within two minutes.

EXAMPLE, in etcd's unit:
   ExecStartPost=-+/usr/bin/elastic-etcd promote --no-block --unit=etcd.service`,
		Flags: []cli.Flag{
			a.flags.format(), a.flags.unit(), a.flags.config(),
			&cli.BoolFlag{Name: "no-block", Destination: &cmd.noBlock, Usage: "continue in the background, in a separate unit"},
			&cli.BoolFlag{Name: "retry", Destination: &cmd.retry, Usage: "after --timeout, retry every 5 s until the promotion succeeds or is refused"},
		},
		Action: func(ctx context.Context, c *cli.Command) error {
			a.loader.ignoresConfig = cmd.noBlock // --no-block runs in etcd's unit, which passes the configuration as variables
			return a.loader.withWholeConfig(withoutArguments(cmd.run))(ctx, c)
		},
	}
}

func (cmd *promoteCmd) run(ctx context.Context, _ *cli.Command) error {
	if !cmd.noBlock {
		try := func() error {
			return cmd.hosts.withOwnMember(ctx, cmd.in.options, func(h *host.Host, t *etcdunit.Target) error { return cmd.promote(ctx, h, t) })
		}
		if cmd.retry {
			return promote.Retry(ctx, try, cmd.reportFailure)
		}
		return try()
	}

	if flag := promote.FlagWithPassword(cmd.in.args); flag != "" {
		return exit.Usagef("--no-block starts a unit with this command line, which every user can read: "+
			"move the password in %s to a file (--password-file), or to a variable in an EnvironmentFile= of the unit", flag)
	}

	if cmd.in.unit == "" {
		return exit.Usagef("--no-block needs the unit that runs etcd: pass --unit=UNIT")
	}

	t, err := cmd.resolver.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()

	promote.RecordData(statedir.StartFileOf(cmd.in.options.HistoryDir, t.Name), cmd.term.log)
	return promote.StartTransientUnit(ctx, t, cmd.in.args, cmd.in.env, cmd.term.log)
}

func (cmd *promoteCmd) promote(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	if err := cmd.sandbox.confineHost(h, rightsToMaintain(h.Settings())); err != nil {
		return err
	}

	cmd.sandbox.restrict = nil // do not sandbox again on a retry: the kernel stacks at most 16 Landlock rulesets
	r, err := promote.Run(ctx, h, t)
	if err != nil {
		return err
	}

	if err := cmd.term.reportResult(h, r.Plan); err != nil || !cmd.retry {
		return err
	}

	// Patroni's election is released only on a host that has restored or recovered the cluster: it is the only voter,
	// and needed no promotion. A host that joins must not spend time on that, because setup waits for this command.
	if r.Status.Voters == 1 && len(h.CompletedSteps()) == 0 {
		promote.ReleaseElections(ctx, h.Store(r.Status.Cluster.ID), h.Log(), r.Disk)
	}

	promote.StartFirstRuns(ctx, h, t, r.Status)
	return nil
}
