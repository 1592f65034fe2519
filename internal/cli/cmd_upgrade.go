package cli

import (
	"cmp"
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type upgradeCmd struct {
	*app
	to                    string
	thisHost, yes, dryRun bool
	ignorePatroni         bool
}

func upgradeCommand(a *app) *cli.Command {
	cmd := &upgradeCmd{app: a}
	return &cli.Command{
		Name:      "upgrade",
		Usage:     "upgrade all members to another etcd version, one at a time",
		UsageText: "elastic-etcd upgrade --to VERSION [--this-host] [--yes] [--dry-run] " + help.GlobalOptions,
		Description: `Install the elastic-etcd-etcd-MINOR packages on all hosts, and then run this command on one
member of a cluster that has a secret. It prints the upgrade path, which goes through every
minor version in between, and at a terminal it asks before it begins. Every host checks its
packages, settings and data against the whole path. The command then saves a snapshot, and
performs a rolling restart for each minor version. It does not edit any settings. After an
interruption, run it again to continue.

It can also switch a cluster from the distribution's etcd to these packages, or to a newer patch
release. It downgrades only after you have run etcdctl downgrade enable.

With --this-host, it upgrades only this host's member, by at most one minor version. That needs
no secret, and is safe to run on all hosts simultaneously.

EXAMPLES:
   elastic-etcd upgrade --to=3.7 --dry-run
   elastic-etcd upgrade --this-host --to=3.6

EXIT STATUS:
    0   the upgrade is complete, or there was nothing to do
   75   a host is down or busy, or the command was interrupted; run it again
   78   a host lacks a package or needs a different setting, its etcd has failed, or the upgrade
        causes an outage and --yes is missing`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "to", Destination: &cmd.to, Usage: "target `version`: a minor version such as 3.7, or an exact release, which must be installed"},
			&cli.BoolFlag{Name: "this-host", Destination: &cmd.thisHost, Usage: "upgrade only this host's member, by at most one minor version"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "do not ask, and accept the outages that the restarts cause in a cluster of one or two voters"},
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only print the upgrade path and check this host; change nothing"},
			ignorePatroniFlag(&cmd.ignorePatroni),
			a.flags.format(), a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(a.term.cancelOnHangup(withoutArguments(cmd.run))),
	}
}

func (cmd *upgradeCmd) run(ctx context.Context, _ *cli.Command) error {
	if cmd.to == "" {
		return exit.Usagef("no target version was given: pass --to=MINOR, such as --to=3.7")
	}

	goal, err := upgrade.ParseGoal(cmd.to)
	if err != nil {
		return exit.Usagef("--to: %w", err)
	}

	errNoUnit := exit.Usagef("no systemd unit is known to run etcd: pass --unit=UNIT, or upgrade manually with the help of elastic-etcd upgrade-check")
	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asMemberInUnit(errNoUnit))
	if err != nil {
		return err
	}
	defer disconnect()

	run := upgrade.Run{
		Member:        cmd.hosts.upgradeHandler(h, t),
		Goal:          goal,
		Yes:           cmd.yes,
		IgnorePatroni: cmd.ignorePatroni,
		Root:          cmd.in.hostRoot,
		Snapshots:     backup.ReadConfig(cmd.in.env).BeforeUpgrade(),
		Printer:       cmd.term.Printer,
	}
	run.DryRun, run.Snapshots.Meter = cmd.dryRun, cmd.term.progressMeter()
	if !cmd.term.IsJSON() && cmd.term.isInteractive() {
		run.Ask = cmd.term.askYesNo
	}

	do := run.WholeCluster
	if cmd.thisHost {
		do = run.ThisHost
	}

	result, failed := do(ctx) // without Landlock, because the checks run each etcd
	cmd.deed.isNone = !result.Changed
	return cmp.Or(failed, cmd.term.Result("the report", result))
}
