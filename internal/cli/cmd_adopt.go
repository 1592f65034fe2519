package cli

import (
	"context"
	"fmt"
	"slices"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/adopt"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/ui/help"
)

type adoptCmd struct {
	*app
	yes bool
	all bool
}

func adoptCommand(a *app) *cli.Command {
	cmd := &adoptCmd{app: a}
	return &cli.Command{
		Name:      "adopt",
		Usage:     "let elastic-etcd manage an etcd that is already running on this host",
		UsageText: "elastic-etcd adopt [--all] [--yes] [--unit UNIT] [-o text|json] " + help.GlobalOptions,
		Description: `Reads the members and the cluster size from the running cluster, and the certificates from
etcd's settings. It then shows the resulting /etc/elastic-etcd/elastic-etcd.conf. With --yes it
also writes that file and reloads systemd. It restarts nothing and overwrites nothing.

With --all, it also installs the secret and enables the timers for maintenance and snapshots. That
secret only signs, so etcd keeps its URLs, certificates and users. --all also completes a host
that was adopted without it.

The global options that you pass are saved in the file. If the cluster has authentication
enabled, pass --user and --password-file.

EXAMPLES:
   elastic-etcd adopt
   elastic-etcd adopt --yes --all --signing-secret-file etcd.secret
   elastic-etcd adopt --yes --user=root --password-file=/etc/elastic-etcd/password

EXIT STATUS:
    0   the file was shown or written, or an earlier run has already written it
   75   etcd is not running, or its cluster has no quorum
   78   the host already has another configuration, access was denied, etcd would not start, or
        it runs apart from the cluster that its settings name`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "write the configuration, instead of only showing it"},
			&cli.BoolFlag{Name: "all", Destination: &cmd.all, Usage: "also turn on maintenance, snapshots and the commands for the whole cluster; needs --signing-secret-file"},
			a.flags.unitWithUsage("systemd `unit` that runs etcd (default: detected from the running etcd)"),
			a.flags.format(),
		},
		Action: a.loader.withEnv(withoutArguments(cmd.run)),
	}
}

func (cmd *adoptCmd) run(ctx context.Context, c *cli.Command) error {
	run := adopt.Command{
		Yes:              cmd.yes,
		All:              cmd.all,
		Unit:             cmd.in.unit,
		WrapperPassesEnv: cmd.in.options.WrapperPassesEnv,
		Options:          cmd.in.options,
		Env:              cmd.in.env,
		ReadHost:         cmd.loader.readAgain,
		Checker:          configChecker(),
	}
	cmd.term.console.SetActivity("Checking etcd and its cluster")
	report, err := run.Run(ctx, givenFlags(c))
	if err != nil {
		return err
	}

	return cmd.term.Result("the report", report)
}

// givenFlags returns the flags that were set on the command line or by a variable, and that can be
// saved in a configuration file.
func givenFlags(c *cli.Command) confwrite.Flags {
	given := confwrite.Flags{}
	for _, f := range slices.Concat(c.Root().Flags, c.Flags) {
		local, canBeLocal := f.(cli.LocalFlag)
		isLocal := canBeLocal && local.IsLocal()
		if f.IsSet() && help.Variable(f) != "" && !isLocal {
			given[f.Names()[0]] = fmt.Sprint(f.Get())
		}
	}
	return given
}
