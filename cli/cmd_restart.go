package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

type restartCmd struct {
	*app
	restart            restart.Options
	all, ignorePatroni bool
}

func restartCommand(a *app) *cli.Command {
	cmd := &restartCmd{app: a}
	return a.command(&cli.Command{
		Name:      "restart",
		Usage:     "restart the etcd of this host when the cluster can do without it",
		UsageText: "elastic-etcd restart [--all] [--if-changed] [--yes] [--dry-run] [options] " + help.GlobalOptions,
		Description: `It reloads systemd and checks that the next start would succeed. Then it takes the hold, hands
the leadership over, restarts etcd, and waits until the member follows again and serves
what it did before. It is safe on all hosts at once. An etcd that is stopped is started.

With --all, in a cluster with a secret, it orders the same of every member, one at a time and the
leader last. Each host's maintain finds the order within a minute. Nothing restarts until all
hosts have reported that they could. After a failure or Ctrl-C, the same command goes on.

No etcd stops after the command has ended, as by Ctrl-C or a lost connection. To let it
outlive the connection, start it with nohup.

EXAMPLES:
   elastic-etcd restart
   elastic-etcd restart --all --if-changed

EXIT CODES:
    0   the member is back, or nothing has changed
   75   etcd could not stop, or is not back, within --timeout; with --all: a host is down or
        does not answer, or another order is under way
   78   the next start would fail or has failed, a member would serve or serves less than before,
        the outage needs --yes, or Patroni a pause`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "all", Destination: &cmd.all, Usage: "restart every member, one after the other"},
			&cli.BoolFlag{Name: "if-changed", Destination: &cmd.restart.IfChanged, Usage: "do nothing unless the binary, the settings or the trusted CAs differ from those of the running etcd"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.restart.Yes, Usage: "accept the outage of a cluster of one or two voters"},
			&cli.BoolFlag{Name: "ignore-lost-endpoints", Destination: &cmd.restart.IgnoreLostEndpoints, Usage: "go on although a member stops serving the JSON gateway, the v2 API or a client URL"},
			ignorePatroniFlag(&cmd.ignorePatroni),
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.restart.DryRun, Usage: "print what would be done, and change nothing"},
			a.formatFlag(), a.unitFlag(), a.configFlag(),
		},
		Action: a.withWholeConfig(a.whileAttended(cmd.run)),
	})
}

func (cmd *restartCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()
	if t.Manager == nil {
		return restart.ErrNoUnit
	}
	h, err := cmd.openOwnMember(ctx, t, cmd.options.WithoutDeadAfter())
	if err != nil {
		return err
	}
	defer h.Close()
	if cmd.all {
		return cmd.restartAll(ctx, h, t)
	}
	return cmd.restartThisHost(ctx, h, t, asJSON)
}

// restartThisHost runs without Landlock, because the check of the next start runs the unit's program.
func (cmd *restartCmd) restartThisHost(ctx context.Context, h *host.Host, t *etcdunit.Target, asJSON bool) error {
	cmd.restart.ProtectPatroni = !cmd.ignorePatroni
	result, failed := restart.Run(ctx, h, t, cmd.restart)
	var err error
	if asJSON {
		err = format.WriteJSON(cmd.stdout, result)
	} else if failed == nil {
		err = result.WriteText(cmd.stdout)
	}
	if err != nil {
		return cmp.Or[error](failed, exit.Unexpected(fmt.Errorf("write the report: %w", err)))
	}
	return failed
}
