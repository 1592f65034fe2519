package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/joiner"
)

func leaveCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "leave",
		Usage:     "remove this host from its cluster for good",
		UsageText: "elastic-etcd leave [--at-poweroff] [-o text|json] [--unit UNIT] " + help.GlobalOptions,
		Description: `It passes on the leadership if needed, and removes the member of this host. It refuses
if this is the last voter. It waits while the quorum would be at risk. A removed etcd ends by
itself. With --unit the unit is stopped, too, so that Restart= does not start it again.

The data stays in place. Disable the unit: the next start of etcd under elastic-etcd would
archive the data and join again.

With --group, elastic-etcd-leave.service runs it with --at-poweroff. It then removes dead voters
first, and waits for no restart and no join. If this host has to stay, it saves a snapshot.
Without systemd it cannot tell a reboot from a power-off, and always leaves.

EXAMPLE:
   elastic-etcd leave && systemctl disable --now etcd`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "at-poweroff", Usage: "leave only if this host has --group and is powering off"},
			a.formatFlag(),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withWholeConfig(func(ctx context.Context, c *cli.Command) error {
			if err := noArguments(c); err != nil {
				return err
			}
			if c.Bool("at-poweroff") {
				return a.leaveAtPowerOff(ctx, c)
			}
			return a.changeOwnMember(ctx, a.options, joiner.RunLeave)
		}),
	})
}
