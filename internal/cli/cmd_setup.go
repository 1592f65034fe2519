package cli

import (
	"context"
	"slices"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/setup"
	"github.com/sttts/elastic-etcd/internal/ui/help"
)

type setupCmd struct {
	*app
	setup setup.Command
}

const setupDescription = `Installs the secret so that only root can read it, writes and checks
/etc/elastic-etcd/elastic-etcd.conf, and enables and starts etcd and the timer that renews its
certificates. It then waits until etcd is serving, and shows what etcd is waiting for. Ctrl-C
stops only this wait.

Run the same command on every host, in any order. With --new, the listed hosts bootstrap a
cluster once all of them have shown that they are empty. It remains in effect until the host has
become a member. The other global options that you pass are saved in the configuration file.

A member is named after its entry in --hosts, or after its address if it is not listed. Use
--name to choose another name, --address if the host has several addresses, and --etcd-version
to choose among the installed packages of etcd.

If an address, a DNS record or a disk is not available yet, the host is set up anyway, and
etcd's unit waits for it. Only invalid input makes setup fail immediately. If Debian's etcd
package has started an empty cluster, setup archives its data. It keeps the data of a member of
this cluster, such as a disk from an earlier host, and refuses to run on any other data.

A new host also gets a daily snapshot, a higher priority for etcd and, with etcd 3.4, pre-vote.
Turn these off with --daily-snapshot=no, --priority=no and --pre-vote=no. A later run changes
them only if you pass the flag, so pass yes to add them to a host that was set up without them.
With the daily snapshot, a new host also gets --snapshot-every=auto, for frequent snapshots.

With --snapshot-recipient, snapshots are encrypted, and are uploaded to the bucket of the token
or to --snapshot-bucket. A snapshot that is not encrypted is never uploaded to a bucket.
setup tries --snapshot-bucket for up to three seconds, and warns if it cannot be used.

If firewalld or ufw blocks etcd's ports, setup prints the command that opens them. It runs that
command only with --open-firewall.

If the host has no unit for etcd, setup creates the user, the data directory and the unit for
the elastic-etcd-etcd-MINOR packages. With --unit-only it does nothing else.

Use --group if an auto-scaling group creates and destroys the hosts. All hosts then run the same
command, with a discovery token and without --new. A host leaves the cluster when it powers off,
and new hosts join, up to seven members. In a lifecycle hook, omit --no-block: setup then exits
with status 0 only once this host is a voter. --group=false turns this mode off again.

Running setup again updates the configuration file, and never restarts an etcd that is serving.
Until the host has been part of a cluster, you can also correct the host list or the secret in
this way.

EXAMPLES:
   elastic-etcd setup --secret-file etcd.secret --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --new
   cat etcd.secret | elastic-etcd setup --secret-file=- --hosts 10.0.0.1,10.0.0.2,10.0.0.3
   elastic-etcd setup --secret-file etcd.secret --hosts 10.0.0.1,10.0.0.2,10.0.0.3 --no-start
   elastic-etcd setup --secret-file etcd.secret --discovery URL --group --no-block
   elastic-etcd setup --signing-secret-file etcd.secret --hosts 10.0.0.1,10.0.0.2,10.0.0.3

EXIT STATUS:
    0   etcd is serving as a voter (--no-block: etcd is starting; --no-start: the host is set up)
    2   invalid input, such as --group with --new and a host list; nothing was changed
   75   the host is set up, but is not a voter after --dead-after plus --timeout; it keeps trying
   78   the host already has other data, another configuration or another secret, or the start
        of etcd was refused`

func setupCommand(a *app) *cli.Command {
	cmd := &setupCmd{app: a}
	return &cli.Command{
		Name:        "setup",
		Usage:       "make this host a member of a cluster with mutual TLS and authentication",
		UsageText:   "elastic-etcd setup --secret-file FILE --hosts LIST [--new] [options] " + help.GlobalOptions,
		Description: setupDescription,
		Flags: slices.Concat([]cli.Flag{
			anyCase(&cli.StringFlag{Name: "daily-snapshot", Destination: &cmd.setup.DailySnapshot,
				Usage: "`yes|no`: enable or disable the timer that saves a snapshot every day (default: yes on a new host)"}),
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.setup.DryRun, Usage: "only show the changes, and make none"},
			anyCase(&cli.StringFlag{Name: "inherit", Destination: &cmd.setup.Inherit,
				Usage: "`yes|no`: take over the tuning and the listeners of the members " +
					"(default: yes in the first run, except with --no-block, --group or a token)"}),
			&cli.BoolFlag{Name: "no-block", Destination: &cmd.setup.NoBlock, Usage: "do not wait for etcd to start, for example in user data or a playbook"},
			&cli.BoolFlag{Name: "no-start", Destination: &cmd.setup.NoStart, Usage: "enable etcd but do not start it, so that you can run restore first"},
			&cli.BoolFlag{Name: "open-firewall", Destination: &cmd.setup.OpenFirewall, Usage: "open etcd's ports in firewalld or ufw, now and permanently"},
			&cli.BoolFlag{Name: "standby", Sources: a.flags.variable("standby"),
				Usage: "make this a spare host, which waits without a time limit until a member dies or leaves; setup does not wait"},
			&cli.StringFlag{Name: "metrics-dir", Sources: a.flags.variable("metrics-dir"),
				Usage: "enable the timer that writes metrics to this `directory` (node_exporter's --collector.textfile.directory)"},
			&cli.BoolFlag{Name: "unit-only", Destination: &cmd.setup.UnitOnly,
				Usage: "only create the user, the data directory and the unit for the packages of etcd; " +
					"use this if you write the configuration yourself"},
		}, a.flags.snapshotSettings(), []cli.Flag{
			a.flags.unitWithUsage("systemd `unit` that runs etcd (default: etcd.service)"),
			a.flags.format(),
		}),
		Action: a.loader.withEnv(withoutArguments(cmd.run)),
	}
}

func (cmd *setupCmd) run(ctx context.Context, c *cli.Command) error {
	run := &cmd.setup
	run.Flags, run.New, run.SecretFile = givenFlags(c), cmd.in.options.Fleet.New, cmd.in.options.Fleet.SecretPath()
	run.ReadHost = cmd.loader.readAgain
	run.Env = cmd.in.env
	run.Printer = cmd.term.Printer
	run.Stderr = cmd.term.stderr
	run.Console = cmd.term.console
	run.Standby = c.Bool("standby")
	return run.Run(ctx, configChecker())
}
