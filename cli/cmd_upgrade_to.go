package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

type upgradeCmd struct {
	*app
	to                    string
	thisHost, yes, dryRun bool
	ignorePatroni         bool
}

func upgradeCommand(a *app) *cli.Command {
	cmd := &upgradeCmd{app: a}
	return a.command(&cli.Command{
		Name:      "upgrade",
		Usage:     "move all members to another version of etcd, one at a time",
		UsageText: "elastic-etcd upgrade --to VERSION [--this-host] [--yes] [--dry-run] " + help.GlobalOptions,
		Description: `Install the packages elastic-etcd-etcd-MINOR on all hosts, and run it on one member of a cluster
with a secret. It prints its route through each minor between. Every host checks its packages,
settings and data against the whole route. Then it saves a snapshot, and the members restart one
at a time for each minor. It edits no settings. After an interruption, run it again.

It also moves a cluster from the distribution's etcd onto the packages, and to a newer patch
release. It goes back only after etcdctl downgrade enable.

--this-host takes only the member of this host, by one minor at most. It needs no secret, and is
safe on all hosts at once.

EXAMPLES:
   elastic-etcd upgrade --to=3.7 --dry-run
   elastic-etcd upgrade --this-host --to=3.6

EXIT CODES:
    0   it is done, or nothing was to do
   75   a host is down or busy, or the command was interrupted: run it again
   78   a host needs a package or another setting, its etcd has failed, or an outage needs --yes`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Destination: &cmd.to, Usage: "the `version`: a minor such as 3.7, or the release that must be installed"},
			&cli.BoolFlag{Name: "this-host", Destination: &cmd.thisHost, Usage: "upgrade only the member of this host, by one step"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "accept the outages of a cluster of one or two voters"},
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "print the route, check this host, and change nothing"},
			ignorePatroniFlag(&cmd.ignorePatroni),
			a.formatFlag(), a.unitFlag(), a.configFlag(),
		},
		Action: a.withWholeConfig(a.whileAttended(cmd.run)),
	})
}

func (cmd *upgradeCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	if cmd.to == "" {
		return exit.Usagef("no version: give --to=MINOR, such as --to=3.7")
	}
	goal, err := upgrade.ParseGoal(cmd.to)
	if err != nil {
		return exit.Usagef("--to: %w", err)
	}
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()
	if t.Manager == nil {
		return exit.Usagef("no systemd unit is known to run etcd: give --unit=UNIT, or upgrade by hand with elastic-etcd upgrade-check")
	}
	h, err := cmd.openOwnMember(ctx, t, cmd.options.WithoutDeadAfter())
	if err != nil {
		return err
	}
	defer h.Close()
	run := upgrade.Run{Member: cmd.upgradePart(h, t), Goal: goal, Yes: cmd.yes, IgnorePatroni: cmd.ignorePatroni, Root: cmd.hostRoot, Snapshots: backup.BeforeUpgrade(cmd.env), Out: cmd.stdout}
	run.DryRun, run.Snapshots.Meter = cmd.dryRun, cmd.meter(h.Reporter.Log)
	if asJSON {
		run.Out = io.Discard
	}
	do := run.WholeCluster
	if cmd.thisHost {
		do = run.ThisHost
	}
	result, failed := do(ctx) // without Landlock, because the checks run each etcd
	if asJSON {
		err = format.WriteJSON(cmd.stdout, result)
	} else {
		err = result.WriteText(cmd.stdout)
	}
	if err != nil {
		return cmp.Or[error](failed, exit.Unexpected(fmt.Errorf("write the report: %w", err)))
	}
	return failed
}

// upgradePart returns this host's member as an upgrade sees it.
func (a *app) upgradePart(h *host.Host, t *etcdunit.Target) upgrade.Member {
	return upgrade.Member{Host: h, Unit: t, Packages: etcdbin.Of(a.hostRoot, t.Name)}
}
