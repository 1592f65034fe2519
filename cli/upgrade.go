package cli

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/joiner"
)

func (a *app) upgradeCheckCommand() *cli.Command {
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
			&cli.StringFlag{Name: "to", Usage: "`version` to install (default: that of the etcd that is installed)"},
			formatFlag(),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.reading(a.upgradeCheck),
	})
}

func (a *app) upgradeCheck(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := wantsJSON(c)
	if err != nil {
		return err
	}
	w, err := a.openToUpgrade(ctx, c)
	if err != nil {
		return err
	}
	defer w.close()
	_, o, err := watchStatus(ctx, w.s.policy, w.Observe)
	if err != nil {
		return exit.Refused(err)
	}
	if slices.ContainsFunc(o.Clusters, o.LeavesV2) {
		o.Disk.V2 = w.ownV2(o.Disk)
		w.askV2(ctx, &o)
	}
	plan := joiner.DecideUpgrade(w.s.policy, o)
	if err := printUpgrade(a.stdout, plan, asJSON); err != nil {
		return exit.Unexpected(fmt.Errorf("write the answer: %w", err))
	}
	if plan.Exit != joiner.ExitDone {
		return w.finish(plan)
	}
	return nil
}

// openToUpgrade connects to the cluster of this host. The etcd that may run here is the one
// of --to, or the one that is installed.
func (a *app) openToUpgrade(ctx context.Context, c *cli.Command) (*host, error) {
	s, err := a.anyMember(ctx, c, func(d unitDefaults) values { return readOnlyFlags{d} })
	if err != nil {
		return nil, err
	}
	if to := c.String("to"); to != "" {
		s.etcd = localEtcd{told: true}
		if s.etcd.version, err = etcdapi.ParseRelease(to); err != nil {
			return nil, exit.Usagef("--to: %w", err)
		}
	}
	return a.open(c, s)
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
