package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/detach"
)

func detachCommand(a *app) *cli.Command {
	var yes bool
	return &cli.Command{
		Name:      "detach",
		Usage:     "let this host's member start without elastic-etcd from now on",
		UsageText: "elastic-etcd detach [--yes]",
		Description: `Copies the command and the settings of the running etcd to /etc, disables elastic-etcd's units,
and appends .detached to the names of its configuration files. It does not restart etcd, and
the host remains a member. Afterwards you can remove elastic-etcd, but nothing renews the
certificates.

EXAMPLE:
   elastic-etcd detach --yes

EXIT STATUS:
   78   etcd is not running, or a copy of its settings would not be enough; nothing was changed`,
		Flags: []cli.Flag{&cli.BoolFlag{Name: "yes", Destination: &yes, Usage: "make the changes, instead of only showing them"}},
		Action: a.loader.withEnv(withoutArguments(func(ctx context.Context, _ *cli.Command) error {
			return detach.Run(ctx, yes, a.term.log)
		})),
	}
}
