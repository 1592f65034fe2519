package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/client"
	"github.com/sttts/elastic-etcd/internal/command/clientcheck"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

type clientCmd struct {
	*app
	prefixes                      []string
	balancer, patroniVersion      string
	out, installedIn              string
	readOnly, replace, noPassword bool
	metricsOnly                   bool
	ignorePatroni, ignoreDefects  bool
	runAs                         string
}

func clientCommand(a *app) *cli.Command {
	cmd := &clientCmd{app: a}
	return &cli.Command{
		Name:      "client",
		Usage:     "manage the logins and certificates of applications",
		UsageText: "elastic-etcd client COMMAND [options]",
		Description: `Except for check, these commands need the cluster's secret. Run them as root on a member, or on
any other machine with --secret-file and --hosts.

EXAMPLE:
   elastic-etcd client add patroni --out /etc/patroni/etcd`,
		Commands: []*cli.Command{cmd.addCommand(), cmd.checkCommand(), cmd.renewCommand(), cmd.listCommand(), cmd.removeCommand(), cmd.envCommand()},
		Action:   needsCommand,
	}
}

func (cmd *clientCmd) outFlag() cli.Flag {
	return &cli.StringFlag{Name: "out", Destination: &cmd.out, Usage: "`directory` to write the client's files to"}
}

func (cmd *clientCmd) installedInFlag() cli.Flag {
	return &cli.StringFlag{
		Name:        "installed-in",
		Destination: &cmd.installedIn,
		Usage:       "`directory` in which the application will find the files, for use in the printed settings (default: the same as --out)",
	}
}

func (cmd *clientCmd) balancerFlag() cli.Flag {
	return &cli.StringFlag{
		Name:        "load-balancer",
		Destination: &cmd.balancer,
		Usage:       "print this `HOST[:PORT]` instead of the members' addresses (default: in a group, the first of --cert-names)",
	}
}

func (cmd *clientCmd) patroniVersionFlag() cli.Flag {
	return &cli.StringFlag{
		Name:        "patroni-version",
		Destination: &cmd.patroniVersion,
		Usage:       "print the settings for this `version` of Patroni (default: the installed one, or else settings that work with every version, but do not discover new members)",
	}
}

func (cmd *clientCmd) patroniFlag() cli.Flag {
	return &cli.BoolFlag{Name: "ignore-patroni", Destination: &cmd.ignorePatroni, Usage: "continue even if a running Patroni may lose its login"}
}

func (cmd *clientCmd) addCommand() *cli.Command {
	return &cli.Command{
		Name:      "add",
		Usage:     "create a login and a certificate, and print how to use them",
		UsageText: "elastic-etcd client add NAME [--prefix PREFIX] --out DIR [options] " + help.GlobalOptions,
		Description: `Writes the files ca.pem, client.pem, client-key.pem and password, and prints the settings for
Patroni and for etcdctl. The certificate is valid for ten years. Running the same command again
changes nothing.

--prefix is required, unless NAME contains "patroni" and Patroni's configuration is on this host.
The prefix is then the namespace in that configuration.

If the application has no setting for a password, pass --no-password. NAME then becomes the
certificate's common name, which etcd uses as the login, and the settings are for kube-apiserver.

For Prometheus, pass --metrics-only instead of --prefix. That certificate cannot be used to log
in, and the printed settings are for prometheus.yml.

Run this as root on a member, or on any other machine with --secret-file and --hosts.

EXAMPLES:
   elastic-etcd client add patroni --out /etc/patroni/etcd
   elastic-etcd client add myapp --prefix /myapp/ --out /etc/myapp/etcd`,
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "prefix", Destination: &cmd.prefixes, Usage: "give the client access to the keys with this `prefix`; can be repeated"},
			cmd.outFlag(), cmd.installedInFlag(), cmd.balancerFlag(), cmd.patroniVersionFlag(),
			&cli.BoolFlag{Name: "no-password", Destination: &cmd.noPassword,
				Usage: "let the client log in with its certificate, for an application that cannot send a password, " +
					"such as kube-apiserver; this works only with gRPC, so not with Patroni"},
			&cli.BoolFlag{Name: "metrics-only", Destination: &cmd.metricsOnly,
				Usage: "create only a certificate, without a login, with which Prometheus can scrape etcd's /metrics"},
			&cli.BoolFlag{Name: "read-only", Destination: &cmd.readOnly, Usage: "allow the client to read and watch the keys, but not to write them"},
			&cli.BoolFlag{Name: "replace", Destination: &cmd.replace,
				Usage: "replace the permissions of an existing client; it also gets a new password, unless --out contains its current one"},
			&cli.BoolFlag{Name: etcdauth.IgnoreDefectsFlag, Destination: &cmd.ignoreDefects,
				Usage: "add the client even if a defect of etcd lets it use the keys of other applications"},
			cmd.patroniFlag(),
			cmd.flags.format(), cmd.flags.unit(), cmd.flags.config(),
		},
		DisableSliceFlagSeparator: true, // a key may contain a comma
		Action:                    cmd.loader.withWholeConfig(cmd.withName(cmd.add)),
	}
}

func (cmd *clientCmd) add(ctx context.Context, name string) error {
	requested, err := cmd.requestedClient(name)
	if err != nil {
		return err
	}
	return cmd.issue(ctx, name, func(h *host.Host, cluster *etcdauth.Cluster, out etcdauth.Out) (etcdauth.Issued, error) {
		addition := etcdauth.Addition{Client: requested, Out: out, Replace: cmd.replace, IgnoresDefects: cmd.ignoreDefects}
		issued, err := client.Add(ctx, h, cluster, addition, cmd.ignorePatroni)
		if len(cmd.prefixes) == 0 {
			issued.OmitNamespace()
		}
		return issued, err
	})
}

// requestedClient returns the client that the flags of add describe.
func (cmd *clientCmd) requestedClient(name string) (etcdauth.Client, error) {
	forLogin := len(cmd.prefixes) > 0 || cmd.readOnly || cmd.noPassword || cmd.replace
	switch {
	case cmd.metricsOnly && forLogin:
		return etcdauth.Client{}, exit.Usagef("--metrics-only creates no login, so it cannot be combined with --prefix, --read-only, --no-password or --replace")
	case cmd.metricsOnly:
		return etcdauth.NewMetricsClient(name)
	}

	prefixes := cmd.prefixes
	switch {
	case !cmd.isForPatroni(name):
	case len(prefixes) > 0:
		prefixes = client.PatroniPrefixes(cmd.term.log, prefixes)
	default:
		prefix, err := client.LocalPatroniPrefix(cmd.term.log, cmd.in.hostRoot)
		if err != nil {
			return etcdauth.Client{}, err
		}
		prefixes = []string{prefix}
	}

	requested, err := etcdauth.NewClientOf(name, prefixes, cmd.readOnly)
	if cmd.noPassword {
		requested = requested.WithoutPassword()
	}

	return requested, err
}

func (cmd *clientCmd) isForPatroni(name string) bool {
	sendsPassword := !cmd.noPassword && !cmd.metricsOnly
	return sendsPassword && (strings.Contains(name, "patroni") || cmd.patroniVersion != "")
}

func (cmd *clientCmd) checkPatroniVersion() error {
	if _, isVersion := patroni.IsOld(cmd.patroniVersion); cmd.patroniVersion != "" && !isVersion {
		return exit.Usagef("--patroni-version=%s is not a version such as 4.1.1", cmd.patroniVersion)
	}
	return nil
}

func (cmd *clientCmd) checkCommand() *cli.Command {
	return &cli.Command{
		Name:      "check",
		Usage:     "check whether Patroni can use etcd, and explain why not",
		UsageText: "elastic-etcd client check FILE [options]",
		Description: `Reads Patroni's configuration from a file or directory, and from the PATRONI_* variables of its
unit and of this command. It connects to each host as Patroni would, runs patronictl list as
Patroni's user, and prints the first cause of a failure with the line to change. Run it on
Patroni's host. It works with any etcd, needs neither root nor the secret, changes no key, and
takes at most 10 seconds.

EXAMPLE:
   elastic-etcd client check /etc/patroni/config.yml

EXIT STATUS:
    0   Patroni can use etcd, but there may be warnings
   75   etcd is unreachable, is too slow or has no quorum
   78   a setting of Patroni or etcd must change`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "patroni-version", Destination: &cmd.patroniVersion, Usage: "check for this `version` of Patroni (default: the installed one)"},
			&cli.StringFlag{Name: "run-as", Destination: &cmd.runAs, Usage: "check as this Unix `user` (default: for root, that of Patroni's unit or postgres; otherwise you)"},
			cmd.flags.format(),
		},
		Action: cmd.check,
	}
}

// check sets up no sandbox, because patronictl would inherit it, and could fail where Patroni works.
func (cmd *clientCmd) check(ctx context.Context, c *cli.Command) error {
	file, err := argument(c, "FILE")
	if err := cmp.Or(err, cmd.checkPatroniVersion()); err != nil {
		return err
	}
	cmd.term.console.SetActivity("Connecting as Patroni would")
	report, err := clientcheck.Run(ctx, clientcheck.Options{Path: file, Env: cmd.in.env, Version: cmd.patroniVersion, User: cmd.runAs})
	if err := cmp.Or(err, ctx.Err()); err != nil {
		return err
	}
	return cmp.Or(cmd.term.Result("the report", report), report.Err())
}

func (cmd *clientCmd) renewCommand() *cli.Command {
	return &cli.Command{
		Name:      "renew",
		Usage:     "reissue a client's CA file and certificate, and keep its password",
		UsageText: "elastic-etcd client renew NAME --out DIR [options] " + help.GlobalOptions,
		Description: `Clients need this when the secret is rotated. The new CA file contains the CA of every secret in
the secret file, and the new certificate is signed with the secret that the members currently
sign with. A new certificate has a new private key, whose file keeps its owner and mode. A
certificate from the last 24 hours is kept if it is signed with that secret.

Run this as root on a member, or on any other machine with --secret-file and --hosts.

EXAMPLE:
   elastic-etcd client renew patroni --out /etc/patroni/etcd`,
		Flags: []cli.Flag{
			cmd.outFlag(), cmd.installedInFlag(), cmd.balancerFlag(), cmd.patroniVersionFlag(), cmd.flags.format(), cmd.flags.unit(), cmd.flags.config(),
		},
		Action: cmd.loader.withWholeConfig(cmd.withName(cmd.renew)),
	}
}

func (cmd *clientCmd) renew(ctx context.Context, name string) error {
	return cmd.issue(ctx, name, func(_ *host.Host, cluster *etcdauth.Cluster, out etcdauth.Out) (etcdauth.Issued, error) {
		return cluster.Renew(ctx, name, out)
	})
}

// withName wraps an action that takes the argument NAME.
func (cmd *clientCmd) withName(action func(ctx context.Context, name string) error) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		name, nameErr := argument(c, "NAME")
		if err := cmp.Or(nameErr, etcdauth.CheckReserved(name)); err != nil {
			return err
		}
		return action(ctx, name)
	}
}

// issue creates the client's files in --out by calling the function write, and prints the result.
func (cmd *clientCmd) issue(ctx context.Context, name string, write func(*host.Host, *etcdauth.Cluster, etcdauth.Out) (etcdauth.Issued, error)) error {
	installedIn, err := etcdauth.InstalledIn(cmd.installedIn)
	if err != nil {
		return err
	}

	if err := cmd.checkPatroniVersion(); err != nil {
		return err
	}

	isCurrentPatroni := cmd.isForCurrentPatroni(ctx, name, installedIn)
	out, err := etcdauth.OpenOut(cmd.out, name)
	if err != nil {
		return err
	}

	work := func(h *host.Host, cluster *etcdauth.Cluster) error {
		cluster.PeerNames = settings.SplitList(h.Settings().EtcdConf.Get("peer-cert-allowed-cn"))
		var balancer string
		if cmd.balancer != "" {
			if balancer, err = cluster.BalancerURL(ctx, cmd.balancer); err != nil {
				return err
			}
		}

		issued, err := write(h, cluster, out)
		if err != nil {
			return err
		}

		issued.InstalledIn = installedIn
		issued.Balancer = balancer
		issued.CurrentPatroni = isCurrentPatroni
		client.Complete(ctx, h, cluster, &issued)
		if err := cmd.printIssued(h, issued); err != nil {
			return err
		}
		return cmd.endFormerAccess(ctx, h, cluster, issued, out)
	}

	if cmd.replace { // it may have to restart the members
		return cmd.hosts.asUnconfinedAdmin(ctx, work)
	}
	return cmd.hosts.asAdmin(ctx, string(out), work)
}

// isForCurrentPatroni reports whether the client is known to be a Patroni that needs none of the settings for old ones.
func (cmd *clientCmd) isForCurrentPatroni(ctx context.Context, name string, installedIn etcdauth.Out) bool {
	version := cmd.patroniVersion
	mayRunHere := cmd.isForPatroni(name) && installedIn == ""
	if version == "" && mayRunHere {
		version = patroni.InstalledVersion(ctx)
	}

	isOld, isVersion := patroni.IsOld(version)
	return isVersion && !isOld
}

func (cmd *clientCmd) printIssued(h *host.Host, issued etcdauth.Issued) error {
	_, isTerminal := cmd.term.Terminal()
	if err := cmd.term.Deliver("the client", output.Of(cmd.settings(issued, isTerminal), issued.JSON())); err != nil {
		return err
	}

	if cmd.isForPatroni(issued.Client.Name) && issued.JSON().Patroni != nil {
		hint := patroni.HowToCheck(h.Options().Root)
		logrole.Detail.In(h.Log()).Info(hint)
		cmd.term.console.Print(func(p *screen.Page) { p.Verbatim(etcdauth.FoldComments("\n# " + hint.Capitalized().String())) })
	}
	return nil
}

// endFormerAccess ends the watches of a client that has lost a password or a prefix, in this run or in one that failed.
func (cmd *clientCmd) endFormerAccess(ctx context.Context, h *host.Host, cluster *etcdauth.Cluster, issued etcdauth.Issued, out etcdauth.Out) error {
	isUnfinished := !issued.RevokedAt.IsZero() && !client.HasRestartedSince(ctx, h, cluster.Status.Cluster, issued.RevokedAt)
	if issued.Revokes || isUnfinished {
		if err := client.EndWatches(ctx, h, cluster.Status.Cluster, issued.Client.Name, cmd.restartAll); err != nil {
			return err
		}
	}

	if cmd.replace {
		out.FinishRevocation()
	}
	return nil
}

// settings returns the settings of a client. Scripts read them from a pipe, which therefore always gets those for
// Patroni. A terminal shows them only if the client seems to be Patroni.
func (cmd *clientCmd) settings(issued etcdauth.Issued, isTerminal bool) string {
	if !isTerminal {
		return issued.Text()
	}

	text := issued.GeneralText()
	if cmd.isForPatroni(issued.Client.Name) || issued.Client.MayBePatroni() {
		text = issued.Text()
	}
	return format.PrintableLines(etcdauth.FoldComments(text))
}

func (cmd *clientCmd) listCommand() *cli.Command {
	return &cli.Command{
		Name:      "list",
		Usage:     "list the clients and their permissions",
		UsageText: "elastic-etcd client list [options] " + help.GlobalOptions,
		Description: `Lists all etcd users except root, including those that were added with etcdctl.

Run this as root on a member, or on any other machine with --secret-file and --hosts.

EXAMPLE:
   elastic-etcd client list`,
		Flags:  []cli.Flag{cmd.flags.format(), cmd.flags.unit(), cmd.flags.config()},
		Action: cmd.loader.withReadableConfig(withoutArguments(cmd.list)),
	}
}

func (cmd *clientCmd) list(ctx context.Context, _ *cli.Command) error {
	return cmd.hosts.asAdmin(ctx, "", func(h *host.Host, cluster *etcdauth.Cluster) error {
		all, err := cluster.List(ctx)
		if err != nil {
			return err
		}
		if !all.Auth && !cmd.term.IsJSON() {
			h.Log().Warn(etcdauth.AuthIsOff)
		}
		return cmd.term.Result("the clients", output.Drawn(all, client.DrawListing(all)))
	})
}

func (cmd *clientCmd) removeCommand() *cli.Command {
	return &cli.Command{
		Name:      "remove",
		Usage:     "delete a client's user and role",
		UsageText: "elastic-etcd client remove NAME [options] " + help.GlobalOptions,
		Description: `The client loses its login at once. If any member has an open watch, all members then restart,
one at a time, because nothing else ends a watch. The keys that the client has stored are kept.
Until the secret is rotated, its certificate can still create leases, and so fill the database.

Run this as root on a member. On any other machine, with --secret-file and --hosts, it cannot
restart the members.

EXAMPLE:
   elastic-etcd client remove myapp

EXIT STATUS:
    0   the client has no access
   78   nothing was changed, because Patroni needs the login; or the login is gone, but a watch may
        remain, because a restart would cause an outage; or auth is off`,
		Flags:  []cli.Flag{cmd.patroniFlag(), cmd.flags.format(), cmd.flags.unit(), cmd.flags.config()},
		Action: cmd.loader.withWholeConfig(cmd.term.cancelOnHangup(cmd.withName(cmd.remove))),
	}
}

// remove runs without Landlock, as restart does.
func (cmd *clientCmd) remove(ctx context.Context, name string) error {
	return cmd.hosts.asUnconfinedAdmin(ctx, func(h *host.Host, cluster *etcdauth.Cluster) error {
		removal, err := client.Removal{Name: name, IgnorePatroni: cmd.ignorePatroni, RestartAll: cmd.restartAll}.Run(ctx, h, cluster)
		if err != nil || !cmd.term.IsJSON() {
			return err
		}
		return cmd.term.Deliver("the removal", output.Of("", removal))
	})
}

func (cmd *clientCmd) restartAll(ctx context.Context) error {
	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asMemberInUnit(restart.ErrNoUnit))
	if err != nil {
		return err
	}
	defer disconnect()

	_, err = restartAll(ctx, h, t, restart.Options{}, cmd.ignorePatroni)
	return err
}

func (cmd *clientCmd) envCommand() *cli.Command {
	return &cli.Command{
		Name:      "env",
		Usage:     "print the variables that connect etcdctl to this host's member as root",
		UsageText: "elastic-etcd client env [options] " + help.GlobalOptions,
		Description: `The variables contain the paths of the admin certificate and key, and nothing secret. They also
put the newest installed package of etcd first in PATH, because the distribution's etcdctl lacks
newer commands. No member is contacted.

EXAMPLE:
   eval "$(elastic-etcd client env)"; etcdctl get --prefix /`,
		Flags:  []cli.Flag{cmd.flags.format(), cmd.flags.unit(), cmd.flags.config()},
		Action: cmd.loader.withReadableConfig(withoutArguments(cmd.printEnv)),
	}
}

func (cmd *clientCmd) printEnv(ctx context.Context, _ *cli.Command) error {
	s, err := cmd.resolver.observerSettings(ctx, cmd.in.options.WithoutDeadAfter())
	if err != nil {
		return err
	}
	admin, err := client.AdminAccess(ctx, s)
	if err != nil {
		return err
	}
	admin.Program = etcdbin.Etcdctl(etcdbin.Of(cmd.in.hostRoot, "").Installed())
	return cmd.term.Deliver("the variables", output.Of(admin.Exports(), admin.Variables()))
}
