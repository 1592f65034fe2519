package cli

import (
	"cmp"
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/snapshot"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

type snapshotListCmd struct{ *app }

func snapshotListCommand(a *app) *cli.Command {
	cmd := &snapshotListCmd{a}
	return &cli.Command{
		Name:      "list",
		Usage:     "list the snapshots, and the periods that they can restore",
		UsageText: "elastic-etcd snapshot list [-o text|json] " + help.GlobalOptions + " [DIR|URL]",
		Description: `Lists the snapshots by timeline. A timeline is one unbroken history of a cluster: a bootstrap, a
restore and a recovery each start a new one. Without an argument, it lists the bucket to which
this host uploads, or else its directory of snapshots.

Of the frequent snapshots, it shows the periods in which --at accepts every time, in the local
time zone, and the gaps between them. -o json lists each of them.

It reads only the manifests, so it needs no private key. In a bucket, it verifies them with the
cluster's secret.

EXAMPLES:
   elastic-etcd snapshot list
   elastic-etcd snapshot list --secret-file etcd.secret s3://backups/etcd

EXIT STATUS:
   75   the bucket cannot be read
   78   the directory does not exist, or cannot be read`,
		Flags:  []cli.Flag{timelineFlag(), formerSecretFlag(), a.flags.format(), a.flags.config()},
		Action: a.loader.withConfigUnlessPath(cmd.run),
	}
}

func (cmd *snapshotListCmd) run(ctx context.Context, c *cli.Command) error {
	snapshots, query, err := cmd.resolver.catalogOfArgument(ctx, c)
	if err != nil {
		return err
	}

	if at, own := cmd.snapshotsToRead(ctx, c, 0); own != nil {
		own(&query)
		defer cmd.resolver.mentionLongerHistories(ctx, at)
	}

	listing, err := snapshots.List(ctx)
	configured := cmd.resolver.configuredSnapshots()
	isOwnDir := cmd.loader.hostConfig != nil && !c.Args().Present() && !bucket.IsURL(configured)
	isEmpty := err == nil && len(listing.Snapshots) == 0
	switch {
	case isOwnDir && isEmpty:
		cmd.term.printMessage(format.WithHint("this host has no snapshot in "+format.Printable(configured)+" yet",
			advice.Of("to save one, run: `elastic-etcd snapshot save`").String()))
	case err != nil:
		return err
	case isEmpty:
		cmd.term.printMessage(snapshots.ErrEmpty().Error())
	}

	report := snapshot.NewList(listing, query)
	return cmd.term.deliverIfText("the list", output.Drawn(report.Text(), report, report.Draw))
}

// catalogOfArgument opens the directory or the bucket that the argument names, or else that of this host.
func (r resolver) catalogOfArgument(ctx context.Context, c *cli.Command) (none backup.Catalog, q snapcatalog.Query, err error) {
	isEmpty := c.Args().Present() && c.Args().First() == ""
	if c.Args().Len() > 1 || isEmpty {
		return none, q, exit.Usagef("%s takes at most one directory or s3:// URL, which must not be empty", c.FullName())
	}
	if q, err = snapshotQuery(c); err != nil {
		return none, q, err
	}
	snapshots, name, err := r.snapshotCatalog(ctx, c, cmp.Or(c.Args().First(), r.configuredSnapshots()))
	if name != "" {
		return none, q, exit.Usagef("the argument is not a directory: for a single snapshot, " +
			"run `elastic-etcd snapshot check`")
	}
	return snapshots, q, err
}
