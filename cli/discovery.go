package cli

import (
	"context"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/exit"
)

func discoveryCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "discovery",
		Usage:     "run the discovery service, and manage its tokens",
		UsageText: "elastic-etcd discovery COMMAND [options]",
		Description: `Hosts that boot with the same token found one cluster, and later hosts find it.

EXAMPLE:
   elastic-etcd discovery serve --listen=10.0.0.100:8087 --data=/var/lib/elastic-etcd-discovery.db &
   elastic-etcd discovery new --server=http://10.0.0.100:8087 --size=3`,
		Commands: []*cli.Command{discoveryServeCommand(a), discoveryNewCommand(a), discoveryShowCommand(a), discoveryGCCommand(a), discoveryDeleteCommand(a)},
		Action:   needsCommand,
	})
}

// needsCommand runs when no subcommand was given.
func needsCommand(_ context.Context, c *cli.Command) error {
	var names []string
	for _, sub := range c.Commands {
		if sub.Name != "help" {
			names = append(names, sub.Name)
		}
	}
	if c.Args().Present() {
		return noCommand(c, names)
	}
	return exit.Usagef("%s needs a command: %s", c.FullName(), strings.Join(names, " or "))
}
