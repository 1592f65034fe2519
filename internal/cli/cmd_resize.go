package cli

import (
	"context"
	"strconv"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/resize"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type resizeCmd struct {
	*app
	unset, dryRun bool
}

func resizeCommand(a *app) *cli.Command {
	cmd := &resizeCmd{app: a}
	return &cli.Command{
		Name:      "resize",
		Usage:     "set the cluster size for all hosts",
		UsageText: "elastic-etcd resize [--dry-run] [-o text|json] [--unit UNIT] " + help.GlobalOptions + " --unset|SIZE",
		Description: `Stores the size in the cluster. From then on, it takes precedence over --cluster-size and the
number of entries in --hosts, on every host. You can run this command on any host that has the
cluster's secret.

It restarts nothing, and neither adds nor removes members. Instead, it prints the setup command
for new hosts, or which members can leave.

EXAMPLES:
   elastic-etcd resize 5
   elastic-etcd resize --dry-run 3
   elastic-etcd resize --unset

EXIT STATUS:
    0   success
   75   there is no quorum, or a rolling operation is in progress`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "unset", Destination: &cmd.unset, Usage: "remove the stored size, so that each host uses its own configuration again"},
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only print the consequences, and change nothing"},
			a.flags.format(), a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(cmd.run),
	}
}

func (cmd *resizeCmd) run(ctx context.Context, c *cli.Command) error {
	size, err := cmd.size(c)
	if err != nil {
		return err
	}

	h, err := cmd.hosts.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()

	if !h.Settings().CanSign() {
		return exit.Usagef("resize needs the cluster's secret: run it as root on a host that was set up with elastic-etcd setup or adopt --all. " +
			"If the cluster has no secret, set --cluster-size on all hosts instead")
	}

	if err := cmd.sandbox.confineHost(h, rightsToReadAll()); err != nil {
		return err
	}

	report, err := cmd.resize(ctx, h, size)
	if err != nil {
		return err
	}

	for _, warning := range report.Warnings {
		h.Log().Warn(warning)
	}

	return cmd.term.Result("the report", report)
}

// size returns the cluster size from the command line, or zero for --unset.
func (cmd *resizeCmd) size(c *cli.Command) (int, error) {
	if c.Args().Len() > 1 || c.Args().Present() == cmd.unset {
		return 0, exit.Usagef("pass either the number of members, as in elastic-etcd resize 5, or --unset")
	}
	if cmd.unset {
		return 0, nil
	}
	size, err := strconv.Atoi(c.Args().First())
	if err != nil || size < 1 || size > rollout.MaxSize {
		return 0, exit.Usagef("%q is not a number of members from 1 to %d", c.Args().First(), rollout.MaxSize)
	}
	return size, nil
}

func (cmd *resizeCmd) resize(ctx context.Context, h *host.Host, size int) (render.Resize, error) {
	p := h.Settings().Policy
	s, err := host.AwaitQuorum(ctx, p, h.Observe)
	if err != nil {
		return render.Resize{}, err
	}

	hostInfos, err := hostinfo.ReadAll(ctx, h.Store(s.Cluster.ID))
	if err != nil {
		h.Log().Warn(err)
	}

	report := render.NewResize(s, hostInfos, size, p)
	if h.Settings().SecretMode == settings.SecretSigns {
		report.ForSigningSecret(s, size, h.Settings().Client, h.Settings().Credentials)
	}

	if p.WhenEmpty {
		report.ForFixedList()
	}

	report.DryRun = cmd.dryRun
	return report, resize.Run(ctx, h.Store(s.Cluster.ID), h.Settings().SigningKeys(), s.Cluster, size, cmd.dryRun)
}
