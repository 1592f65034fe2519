package cli

import (
	"context"
	"fmt"
	"strconv"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type resizeCmd struct {
	*app
	unset, dryRun bool
}

func resizeCommand(a *app) *cli.Command {
	cmd := &resizeCmd{app: a}
	return a.command(&cli.Command{
		Name:      "resize",
		Usage:     "set the number of members for all hosts",
		UsageText: "elastic-etcd resize [--dry-run] [-o text|json] [--unit UNIT] " + help.GlobalOptions + " --unset|SIZE",
		Description: `It runs on any host with the cluster's secret, and writes the size into the cluster. From then
on, that size counts instead of --cluster-size and the length of --hosts on every host.

It restarts nothing, and adds and removes no member. It prints the setup for new hosts, or
which members can leave.

EXAMPLES:
   elastic-etcd resize 5
   elastic-etcd resize --dry-run 3
   elastic-etcd resize --unset

EXIT CODES:
    0   done
   75   no quorum, or an order is under way`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "unset", Destination: &cmd.unset, Usage: "let each host go by its own file again"},
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "print what would follow, and change nothing"},
			a.formatFlag(),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withWholeConfig(cmd.run),
	})
}

func (cmd *resizeCmd) run(ctx context.Context, c *cli.Command) error {
	size, err := cmd.size(c)
	if err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	h, err := cmd.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()
	if h.Settings.CAs == nil {
		return exit.Usagef("resize needs the cluster's secret: run it as root on a host that elastic-etcd setup has set up; in a cluster without a secret, set --cluster-size on all hosts")
	}
	if err := cmd.confineHost(h, rightsToWatch()); err != nil {
		return err
	}
	report, err := cmd.resize(ctx, h, size)
	if err != nil {
		return err
	}
	for _, warning := range report.Warnings {
		h.Reporter.Log.Warn(warning)
	}
	if asJSON {
		return cmd.writeJSON("", "the report", report)
	}
	if err := report.WriteText(cmd.stdout); err != nil {
		return exit.Unexpected(fmt.Errorf("write the report: %w", err))
	}
	return nil
}

// size returns zero for --unset.
func (cmd *resizeCmd) size(c *cli.Command) (int, error) {
	if c.Args().Len() > 1 || c.Args().Present() == cmd.unset {
		return 0, exit.Usagef("give either the number of members, as in elastic-etcd resize 5, or --unset")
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
	p := h.Settings.Policy
	s, o, err := host.AwaitStatus(ctx, p, h.Observe)
	if err != nil {
		return render.Resize{}, exit.Refused(err)
	}
	if err := host.StatusExit(p, o, s, func(joiner.Status) error { return nil }); err != nil {
		return render.Resize{}, err
	}
	notes, err := hostinfo.ReadAll(ctx, h.API.Store(s.Cluster.ID))
	if err != nil {
		h.Reporter.Log.Warn(err)
	}
	report := render.NewResize(s, notes, size, p.Unit)
	report.DryRun = cmd.dryRun
	return report, h.Resize(ctx, s.Cluster, size, cmd.dryRun)
}
