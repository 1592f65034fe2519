package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/help"
	"github.com/sttts/elastic-etcd/joiner"
)

func leaveCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "leave",
		Usage:     "remove this host from its cluster for good",
		UsageText: "elastic-etcd leave [-o text|json] [--unit UNIT] " + help.GlobalOptions,
		Description: `It passes on the leadership if needed, and removes the member of this host. It refuses
if this is the last voter. It waits while the quorum would be at risk. A removed etcd ends by
itself. With --unit the unit is stopped, too, so that Restart= does not start it again.

The data stays in place. Disable the unit: the next start of etcd under elastic-etcd would
archive the data and join again.

EXAMPLE:
   elastic-etcd leave && systemctl disable --now etcd`,
		Flags: []cli.Flag{
			a.formatFlag(),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withWholeConfig(func(ctx context.Context, c *cli.Command) error {
			if err := noArguments(c); err != nil {
				return err
			}
			return a.changeOwnMember(ctx, a.options, joiner.RunLeave)
		}),
	})
}
