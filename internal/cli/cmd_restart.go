package cli

import (
	"cmp"
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/rolloutexec"
	"github.com/sttts/elastic-etcd/internal/ui/help"
)

type restartCmd struct {
	*app
	restart            restart.Options
	all, ignorePatroni bool
}

func restartCommand(a *app) *cli.Command {
	cmd := &restartCmd{app: a}
	return &cli.Command{
		Name:      "restart",
		Usage:     "safely restart this host's etcd, or all members one at a time",
		UsageText: "elastic-etcd restart [--all] [--if-changed] [--yes] [--dry-run] [options] " + help.GlobalOptions,
		Description: `Reloads systemd and checks that the next start of etcd would succeed, also by a trial start of an
isolated etcd. It then takes the restart lock, transfers leadership, and restarts etcd. Finally it
waits until the member has caught up and serves the same URLs and APIs as before. It is safe to
run on all hosts simultaneously. If etcd is stopped, it is started.

With --all, it performs a rolling restart of all members, with the leader last. This needs a
cluster with a secret. No member restarts until every host has reported that it is able to.
After a failure or Ctrl-C, run the same command again to continue.

Once the command has exited, for example after Ctrl-C or a lost ssh connection, no further etcd
is stopped. To keep it running after a lost connection, start it with nohup.

EXAMPLES:
   elastic-etcd restart
   elastic-etcd restart --all --if-changed

EXIT STATUS:
    0   the member is back, or no restart was needed
   75   etcd could not be stopped safely, or did not come back, within --timeout; with --all
        also: a host is down or does not respond, or another rolling operation is in progress
   78   the next start would fail or has failed, a member has lost or would lose a URL or an API,
        the restart causes an outage and --yes is missing, or Patroni must be paused first`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "all", Destination: &cmd.all, Usage: "restart all members, one at a time"},
			&cli.BoolFlag{Name: "if-changed", Destination: &cmd.restart.IfChanged,
				Usage: "restart only if the binary, the settings or the trusted CAs differ from those of the running etcd, or it lacks its next WAL file"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.restart.Yes, Usage: "accept the outage that a restart causes in a cluster of one or two voters"},
			&cli.BoolFlag{Name: "ignore-lost-endpoints", Destination: &cmd.restart.IgnoreLostEndpoints,
				Usage: "continue even if a member stops serving the JSON gateway, the v2 API or a client URL"},
			ignorePatroniFlag(&cmd.ignorePatroni),
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.restart.DryRun, Usage: "only print what would be done, and change nothing"},
			a.flags.format(), a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(a.term.cancelOnHangup(withoutArguments(cmd.run))),
	}
}

func (cmd *restartCmd) run(ctx context.Context, _ *cli.Command) error {
	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asMemberInUnit(restart.ErrNoUnit))
	if err != nil {
		return err
	}
	defer disconnect()
	if cmd.all {
		return cmd.restartAll(ctx, h, t)
	}
	return cmd.restartThisHost(ctx, h, t)
}

// restartThisHost runs without Landlock, because the check of the next start runs the unit's program.
func (cmd *restartCmd) restartThisHost(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	cmd.restart.Confirmation = restart.Local()
	cmd.restart.ProtectPatroni = !cmd.ignorePatroni
	result, failed := restart.Run(ctx, h, t, cmd.restart)
	if failed == nil && !cmd.restart.DryRun {
		clusterconfexec.Member{Host: h, Unit: t}.RefreshReport(ctx, result.Status)
	}

	if failed != nil && !cmd.term.IsJSON() {
		return failed
	}
	return cmp.Or(failed, cmd.term.Result("the report", result))
}

func (cmd *restartCmd) restartAll(ctx context.Context, h *host.Host, t *etcdunit.Target) error {
	result, failed := restartAll(ctx, h, t, cmd.restart, cmd.ignorePatroni)
	if result == nil {
		return failed
	}
	return cmp.Or(failed, cmd.term.Result("the report", *result))
}

// restartAll makes this host the coordinating host of a rolling restart. The result is nil if that cannot begin. This
// process restarts nothing: maintain does that on each host, including this one, with the handlers of rolloutHandlers.
func restartAll(ctx context.Context, h *host.Host, t *etcdunit.Target, o restart.Options, ignorePatroni bool) (*rolloutexec.RestartResult, error) {
	s, err := rolloutexec.Begin(ctx, h, rolloutexec.Options{
		Title:         "restart --all",
		DryRun:        o.DryRun,
		Yes:           o.Yes,
		IgnorePatroni: ignorePatroni,
		OwnHandler:    rolloutexec.ServingGuard{Handler: rolloutexec.RestartHandler{Host: h, Unit: t}, Host: h, Unit: t},
	})
	if err != nil {
		return nil, err
	}
	failed := rolloutexec.RestartAll(ctx, s, h.Log(), h.Serving(s.Status()), t, o)
	return &rolloutexec.RestartResult{Result: s.End(ctx, failed)}, failed
}
