package cli

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/etcdbin"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

type upgradeCheckCmd struct {
	*app
	to string
}

func upgradeCheckCommand(a *app) *cli.Command {
	cmd := &upgradeCheckCmd{app: a}
	return a.command(&cli.Command{
		Name:      "upgrade-check",
		Usage:     "print whether another etcd version may run on this host now",
		UsageText: "elastic-etcd upgrade-check [--to VERSION] [-o text|json] [--unit UNIT] " + globalOptions,
		Description: `Run it on each host before you upgrade or downgrade its etcd. It changes nothing, and prints
what to run next. It ends with 0 if
- the version fits the cluster: the same minor or the next one, or an older one that etcd's own
  downgrade has prepared,
- all members tell their version, and none has a known defect that harms the upgrade,
- no other host stops its etcd or changes the members,
- all other members are healthy, and
- they keep a quorum. A cluster of one or two is down until the etcd is back.

EXAMPLE:
   elastic-etcd upgrade-check --to=3.6.16`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Destination: &cmd.to, Usage: "`version` to install (default: that of the etcd that is installed)"},
			a.formatFlag(),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.reading(cmd.run),
	})
}

func (cmd *upgradeCheckCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	w, err := cmd.connect(ctx)
	if err != nil {
		return err
	}
	defer w.close()
	plan, err := w.checkUpgrade(ctx)
	if err != nil {
		return err
	}
	if err := printUpgrade(cmd.stdout, plan, asJSON); err != nil {
		return exit.Unexpected(fmt.Errorf("write the answer: %w", err))
	}
	if plan.Exit != joiner.ExitDone {
		return w.finish(plan)
	}
	return nil
}

// connect connects to the cluster of this host. The etcd that may run here is the one
// of --to, or the one that is installed.
func (cmd *upgradeCheckCmd) connect(ctx context.Context) (*host, error) {
	s, err := cmd.observerSettings(ctx, cmd.options.WithoutDeadAfter())
	if err != nil {
		return nil, err
	}
	if cmd.to != "" {
		s.etcd = etcdbin.Source{Given: true}
		if s.etcd.Version, err = etcdapi.ParseRelease(cmd.to); err != nil {
			return nil, exit.Usagef("--to: %w", err)
		}
	}
	return cmd.open(s)
}

// printUpgrade prints the answer. Why an etcd may not run here is logged.
func printUpgrade(w io.Writer, plan joiner.Plan, asJSON bool) error {
	if asJSON {
		return stepsJSON(w, []joiner.Plan{plan})
	}
	if plan.Exit != joiner.ExitDone {
		return nil
	}
	lines := format.Printable(plan.Text) + "\n"
	if plan.Hint != "" {
		lines += "what to do: " + format.Printable(plan.Hint) + "\n"
	}
	_, err := io.WriteString(w, lines)
	return err
}

// checkUpgrade decides whether the etcd version of the settings may run on this host now.
func (w *host) checkUpgrade(ctx context.Context) (joiner.Plan, error) {
	_, o, err := watchStatus(ctx, w.s.policy, w.Observe)
	if err != nil {
		return joiner.Plan{}, exit.Refused(err)
	}
	if slices.ContainsFunc(o.Clusters, o.LeavesV2) {
		o.Disk.V2 = w.ownV2(o.Disk)
		w.askV2(ctx, &o)
	}
	return joiner.DecideUpgrade(w.s.policy, o), nil
}
