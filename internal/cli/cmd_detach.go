package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/detach"
)

func detachCommand(a *app) *cli.Command {
	var run detach.Command
	return &cli.Command{
		Name:      "detach",
		Usage:     "let this host's member start without elastic-etcd from now on",
		UsageText: "elastic-etcd detach [--new [--hosts LIST]] [--yes] [--unit UNIT]",
		Description: `Copies the command and the settings of the running etcd to /etc, disables elastic-etcd's units,
and appends .detached to the names of its configuration files. It does not restart etcd, and
the host remains a member. Afterwards you can remove elastic-etcd, but nothing renews the
certificates.

On a host without data or membership, etcd stays unable to start, because its own settings could
bootstrap a second cluster. If all hosts of an adopted cluster were wiped, --new allows that
bootstrap. It is refused while a former member answers. Unless elastic-etcd-maintain.timer has
kept the record of the members current, it needs --hosts with all hosts that may have one.

EXAMPLE:
   elastic-etcd detach --yes

EXIT STATUS:
   78   a member's etcd is not running, a copy of its settings would not be enough, or a former
        member answers or may be unknown; nothing was changed`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "new", Destination: &run.New, Usage: "let etcd's own settings bootstrap a new cluster"},
			&cli.BoolFlag{Name: "yes", Destination: &run.Yes, Usage: "make the changes, instead of only showing them"},
			a.flags.hookedUnit(),
		},
		Action: a.loader.withEnv(withoutArguments(func(ctx context.Context, _ *cli.Command) error {
			run.New = run.New || a.in.options.Fleet.New // the global flag, before the command
			run.Hosts = a.in.options.Fleet.Hosts
			run.Unit = a.in.unit
			run.Config = a.loader.host()
			run.Log = a.term.log
			run.Printer = a.term.Printer
			run.Settings = configChecker().Settings
			return run.Run(ctx)
		})),
	}
}
