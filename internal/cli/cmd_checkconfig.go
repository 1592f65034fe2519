package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/checkconfig"
	"github.com/sttts/elastic-etcd/internal/command/maintain"
)

func checkConfigCommand(a *app) *cli.Command {
	return &cli.Command{
		Name:      "check-config",
		Usage:     "check this host's configuration for errors",
		UsageText: "elastic-etcd check-config [-o text|json] [--unit UNIT]",
		Description: `Reads the files in /etc/elastic-etcd and the kernel command line, as the systemd generator does,
and queries systemd about etcd's unit. For each problem it prints one line: where it is, what is
wrong, and what to do. As root, it also makes a trial start of an isolated etcd with the settings.

It changes nothing. It uses the network only if etcd has peer TLS, to check that the running
members accept this host's certificate.

EXAMPLE:
   elastic-etcd check-config && elastic-etcd restart --if-changed

EXIT STATUS:
    0   there are no errors, but there may be warnings
    6   this host has no configuration
   78   the configuration has errors`,
		Flags: []cli.Flag{a.flags.format(), a.flags.unitWithUsage("systemd `unit` whose hook to check, if several have one")},
		Action: withoutArguments(func(ctx context.Context, _ *cli.Command) error {
			a.term.announce("checking the configuration")
			return a.loader.askForUnit(func() error { return configChecker().Run(ctx, a.loader.host().For(a.in.unit), a.term.Printer) })
		}),
	}
}

func configChecker() checkconfig.Checker {
	return checkconfig.Checker{Names: knownNames(), CheckMaintain: maintain.CheckVariables}
}
