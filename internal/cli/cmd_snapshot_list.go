package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/snapshot"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/ui/help"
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

Of the frequent snapshots and the changes that were saved after them, it shows the periods in which
--at accepts every time, in the local time zone, and the gaps between them. -o json lists each of
these snapshots, with the revision and the time that its changes reach. A warning names the latest
writes if a damaged or missing file has lost them.

It reads only the manifests, so it needs no private key. In a bucket, it verifies them with the
cluster's secret.

EXAMPLES:
   elastic-etcd snapshot list
   elastic-etcd snapshot list --secret-file etcd.secret s3://backups/etcd

EXIT STATUS:
   75   the bucket cannot be read
   78   the directory cannot be read, or does not exist; a host that has never saved a snapshot,
        and is not set up to save any, needs none`,
		Flags:  []cli.Flag{timelineFlag(), formerSecretFlag(), a.flags.format(), a.flags.hookedUnit(), a.flags.config()},
		Action: a.loader.withConfigUnlessPath(0, cmd.run),
	}
}

func (cmd *snapshotListCmd) run(ctx context.Context, c *cli.Command) error {
	at, query, err := cmd.resolver.storeArgument(c)
	if err != nil {
		return err
	}

	finder := cmd.resolver.finderFor(ctx, c, at)
	catalog, err := finder.Catalog(at)
	if err != nil {
		return err
	}
	if text := finder.LongerHistories(ctx, at); text != "" {
		defer cmd.term.printMessage(text)
	}

	listing, err := catalog.ListReadable(ctx)
	isOwnDir := cmd.loader.hostConfig != nil && !at.IsTyped && at.Kind == snapshots.Directory
	isEmpty := err == nil && len(listing.Snapshots) == 0
	isAbsent := errors.Is(err, fs.ErrNotExist)
	switch {
	case isOwnDir && isAbsent && finder.ExpectsDir():
		gone := fmt.Errorf("%s, the directory of this host's snapshots, does not exist", format.Printable(at.Text))
		return exit.Refused(gone).WithHint(advice.Of("if it is on another disk, mount that; " +
			"otherwise, to start again with a new snapshot, run: `elastic-etcd snapshot save`"))
	case isOwnDir && (isEmpty || isAbsent):
		cmd.term.printMessage(format.WithHint("this host has no snapshot in "+format.Printable(at.Text)+" yet",
			advice.Of("to save one, run: `elastic-etcd snapshot save`").String()))
	case err != nil:
		return err
	case isEmpty:
		cmd.term.printMessage(catalog.ErrEmpty().Error())
	}

	for _, warning := range listing.Unread() {
		cmd.term.log.Warn(warning)
	}

	report := snapshot.NewList(listing, finder.WithOwnTimeline(ctx, at, query))
	return cmd.term.Result("the list", report)
}

// storeArgument reads the argument of a command that takes a directory or a bucket, and --timeline.
func (r resolver) storeArgument(c *cli.Command) (at snapshots.Place, q snapcatalog.Query, err error) {
	at = r.placeArgument(c, 0)
	if c.Args().Len() > 1 || at.Text == "" {
		return at, q, exit.Usagef("%s takes at most one directory or s3:// URL, which must not be empty", c.FullName())
	}

	q, err = snapshotQuery(c)
	if err == nil && at.Snapshot != "" {
		err = exit.Usagef("the argument is not a directory: for a single snapshot, run `elastic-etcd snapshot check`")
	}
	return at, q, err
}
