package cli

import (
	"cmp"
	"context"
	"slices"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/snapshot"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
)

type snapshotPruneCmd struct {
	*app
	keep        snapcatalog.Thinning
	yes, dryRun bool
	unencrypted bool
}

func snapshotPruneCommand(a *app) *cli.Command {
	cmd := &snapshotPruneCmd{app: a}
	return &cli.Command{
		Name:      "prune",
		Usage:     "thin out the old snapshots in a directory or a bucket",
		UsageText: "elastic-etcd snapshot prune [--dry-run] [--yes] [-o text|json] " + help.GlobalOptions + " [DIR|URL]",
		Description: `Hosts delete nothing in a bucket, so run this from time to time with credentials that may. It
shows what it would delete, and asks.

In each timeline, it keeps the recent snapshots, and the last one of some days, weeks and months.
These count back from the timeline's newest snapshot, so nothing expires if backups stop. It
deletes frequent snapshots only if their timeline has ended, and is older than --keep-within, and
with them the changes that no remaining snapshot needs. It never deletes the last snapshot of a
timeline, or one that it cannot verify.

With --unencrypted, it instead deletes all unencrypted snapshots that an encrypted one of the same
cluster has succeeded, whatever their age. Their moments can then not be restored.

EXAMPLE:
   elastic-etcd snapshot prune --dry-run --secret-file etcd.secret s3://backups/etcd

EXIT STATUS:
   75   the bucket cannot be read, or a snapshot cannot be deleted
   78   the directory cannot be read, or you did not agree`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only show what would be deleted"},
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "do not ask for consent"},
			&cli.BoolFlag{Name: "unencrypted", Destination: &cmd.unencrypted, Usage: "delete the snapshots from before encryption was turned on, and no others"},
			&cli.StringFlag{Name: "keep-within", Value: "7d", Usage: "keep all snapshots of this `duration`"},
			&cli.IntFlag{Name: "keep-daily", Value: 30, Destination: &cmd.keep.Days, Usage: "keep one snapshot a day for this `number` of days"},
			&cli.IntFlag{Name: "keep-weekly", Value: 12, Destination: &cmd.keep.Weeks, Usage: "keep one snapshot a week for this `number` of weeks"},
			&cli.IntFlag{Name: "keep-monthly", Value: 24, Destination: &cmd.keep.Months, Usage: "keep one snapshot a month for this `number` of months"},
			timelineFlag(), formerSecretFlag(), a.flags.format(), a.flags.hookedUnit(), a.flags.config(),
		},
		Action: a.loader.withConfigUnlessPath(0, cmd.run),
	}
}

func (cmd *snapshotPruneCmd) run(ctx context.Context, c *cli.Command) error {
	plan, err := cmd.plan(ctx, c)
	if err != nil {
		return err
	}

	if cmd.dryRun || len(plan.Snapshots) == 0 {
		return cmd.term.Result("the result", plan)
	}

	if err := cmd.term.consent(cmd.yes)(ctx, plan, "Delete these snapshots?"); err != nil {
		return err
	}

	if err := plan.Delete(ctx, cmd.term.progressMeter()); err != nil {
		return err
	}

	return cmd.term.Result("the result", output.Drawn(plan, plan.DrawDone))
}

func (cmd *snapshotPruneCmd) plan(ctx context.Context, c *cli.Command) (p snapshot.Pruning, err error) {
	var isDuration bool
	if cmd.keep.Within, isDuration = timespec.Length(c.String("keep-within")); !isDuration {
		return p, exit.Usagef("--keep-within=%q is not a duration such as 36h or 7d", c.String("keep-within"))
	}

	if cmd.unencrypted && slices.ContainsFunc([]string{"keep-within", "keep-daily", "keep-weekly", "keep-monthly"}, c.IsSet) {
		return p, exit.Usagef("--unencrypted deletes snapshots of any age, so it cannot be used with the --keep flags")
	}

	if min(cmd.keep.Days, cmd.keep.Weeks, cmd.keep.Months) < 0 {
		return p, exit.Usagef("--keep-daily, --keep-weekly and --keep-monthly must not be negative")
	}

	at, query, err := cmd.resolver.storeArgument(c)
	if err != nil {
		return p, err
	}

	snapshots, err := cmd.resolver.finderFor(ctx, c, at).Catalog(at)
	if err != nil {
		return p, err
	}

	snapshots.ListsAll = true
	listing, err := snapshots.ListReadable(ctx)
	err = cmp.Or(err, listing.CheckForks())
	for _, warning := range listing.Unread() {
		cmd.term.log.Warn(warning)
	}
	if err == nil && len(listing.Snapshots) == 0 {
		cmd.term.printMessage(snapshots.ErrEmpty().Error())
	}

	prunable := listing.Prunable(cmd.keep, query.Now)
	if cmd.unencrypted {
		prunable = listing.PlainLeftovers()
	}

	p = snapshot.PlanPruning(listing, prunable, query)
	p.DryRun = cmd.dryRun
	return p, err
}
