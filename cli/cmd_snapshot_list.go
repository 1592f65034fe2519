package cli

import (
	"cmp"
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/snapshotlist"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

type snapshotListCmd struct{ *app }

func snapshotListCommand(a *app) *cli.Command {
	cmd := &snapshotListCmd{a}
	return &cli.Command{
		Name:      "list",
		Usage:     "list the snapshots in a directory or a bucket",
		UsageText: "elastic-etcd snapshot list [-o text|json] " + help.GlobalOptions + " [DIR|URL]",
		Description: `Lists the snapshots by timeline. A timeline is one unbroken history of a cluster: a bootstrap, a
restore and a recovery each start a new one. Without an argument, it lists the bucket to which
this host uploads, or else its directory of snapshots.

It reads only the manifests, so it needs no private key. In a bucket, it verifies them with the
cluster's secret.

EXAMPLES:
   elastic-etcd snapshot list
   elastic-etcd snapshot list --secret-file etcd.secret s3://backups/etcd

EXIT STATUS:
   75   the bucket cannot be read
   78   the directory cannot be read`,
		Flags:  []cli.Flag{timelineFlag(), formerSecretFlag(), a.flags.format(), a.flags.config()},
		Action: a.loader.withConfigUnlessPath(cmd.run),
	}
}

func (cmd *snapshotListCmd) run(ctx context.Context, c *cli.Command) error {
	if c.Args().Len() > 1 {
		return exit.Usagef("%s takes at most one directory or s3:// URL", c.FullName())
	}
	asJSON, err := cmd.term.wantsJSON()
	if err != nil {
		return err
	}
	query, err := snapshotQuery(c)
	if err != nil {
		return err
	}
	snapshots, name, err := cmd.resolver.snapshotCatalog(ctx, c, cmp.Or(c.Args().First(), cmd.resolver.configuredSnapshots()))
	if err != nil {
		return err
	}
	if name != "" {
		return exit.Usagef("the argument is not a directory: for a single snapshot, run elastic-etcd snapshot check")
	}
	listing, err := snapshots.List(ctx)
	if err != nil {
		return err
	}
	report := snapshotlist.NewReport(listing, query)
	if len(listing.Snapshots) == 0 {
		cmd.term.printMessage(snapshots.ErrEmpty().Error())
	}
	if asJSON {
		return format.WriteJSON(cmd.term.stdout, report)
	}
	return cmd.term.deliver("the list", []byte(report.Text()))
}
