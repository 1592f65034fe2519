package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type upgradeCheckCmd struct {
	*app
	to string
}

func upgradeCheckCommand(a *app) *cli.Command {
	cmd := &upgradeCheckCmd{app: a}
	return &cli.Command{
		Name:      "upgrade-check",
		Usage:     "check whether this host can switch to another etcd version now",
		UsageText: "elastic-etcd upgrade-check [--to VERSION] [-o text|json] [--unit UNIT] " + help.GlobalOptions,
		Description: `Run this on each host before you upgrade or downgrade its etcd manually, for example in a
container. In other cases, elastic-etcd upgrade performs all the steps for you. This command
changes nothing, and prints what to run next.

It exits with status 0 if all of the following are true:
- The version is compatible with the cluster. It is the same minor version, the next one, or an
  older one for which etcd's own downgrade has been enabled.
- All members report their version, and none has a known defect that affects the upgrade.
- The new etcd would neither fail on one of this host's settings, nor ignore a setting that
  currently has an effect.
- No other host is stopping its etcd or changing the membership.
- All other members are healthy.
- The other members keep a quorum. A cluster of one or two voters is an exception: it is
  unavailable until etcd is back.

EXAMPLE:
   elastic-etcd upgrade-check --to=3.6.18`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Destination: &cmd.to,
				Usage: "`version` that you plan to install, " +
					"or the minor version of an installed package (default: the version of the installed etcd)"},
			a.flags.format(), a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withReadableConfig(withoutArguments(cmd.run)),
	}
}

func (cmd *upgradeCheckCmd) run(ctx context.Context, _ *cli.Command) error {
	h, t, disconnect, err := cmd.hosts.connect(ctx, role(cmd.settingsToCheck).with(fromElsewhere))
	if err != nil {
		return err
	}
	defer disconnect()

	cmd.term.announce("checking the members and the settings")
	plan, err := upgrade.CheckByHand(ctx, h, t, cmd.in.env)
	if err != nil {
		return err
	}

	if err := cmd.term.Result("the result", render.Upgrade(plan)); err != nil {
		return err
	}

	if plan.Exit != joiner.ExitDone {
		return h.Finish(plan)
	}

	return nil
}

// settingsToCheck returns the settings of an observer. The etcd version to check is that of --to, or by
// default the installed one.
func (cmd *upgradeCheckCmd) settingsToCheck(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	s, err := confload.Resolve(ctx, cmd.resolver.settingsInput(t.Current(), cmd.in.options.WithoutDeadAfter()), confload.Observer)
	if err != nil || cmd.to == "" {
		return s, err
	}
	if s.Etcd, err = upgrade.EtcdOfVersion(ctx, cmd.to, s.Etcd, etcdbin.Of(cmd.in.hostRoot, t.Name).Installed()); err != nil {
		return s, exit.Usagef("--to: %w", err)
	}
	return s, nil
}
