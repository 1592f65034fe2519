package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdconn"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdctl"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/membercerts"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

type clientCmd struct {
	*app
	prefixes                      []string
	out, installedIn              string
	readOnly, replace, noPassword bool
	metricsOnly                   bool
}

func clientCommand(a *app) *cli.Command {
	cmd := &clientCmd{app: a}
	return a.command(&cli.Command{
		Name:      "client",
		Usage:     "give an application its login and certificate",
		UsageText: "elastic-etcd client COMMAND [options]",
		Description: `These commands need the cluster's secret. Run them as root on a member, or anywhere with
--secret-file and --hosts.

EXAMPLE:
   elastic-etcd client add patroni --prefix /service/ --out /etc/patroni/etcd`,
		Commands: []*cli.Command{cmd.addCommand(), cmd.renewCommand(), cmd.listCommand(), cmd.removeCommand(), cmd.envCommand()},
		Action:   needsCommand,
	})
}

func (cmd *clientCmd) outFlag() cli.Flag {
	return &cli.StringFlag{Name: "out", Destination: &cmd.out, Usage: "`directory` for the files of the client"}
}

func (cmd *clientCmd) installedInFlag() cli.Flag {
	return &cli.StringFlag{Name: "installed-in", Destination: &cmd.installedIn, Usage: "`directory` in which the application will find these files, for the printed lines (default: that of --out)"}
}

func (cmd *clientCmd) addCommand() *cli.Command {
	return cmd.command(&cli.Command{
		Name:      "add",
		Usage:     "make a login and a certificate, and print how to use them",
		UsageText: "elastic-etcd client add NAME --prefix PREFIX --out DIR [options] " + help.GlobalOptions,
		Description: `It writes ca.pem, client.pem, client-key.pem and password, and prints the lines for Patroni
and for etcdctl. The certificate is valid for ten years. Run again, it changes nothing.

For an application that has no setting for a password, --no-password writes the name into the
certificate as its common name, which etcd takes for the login.

For Prometheus, give --metrics-only instead of --prefix. That certificate is no login, and the
printed lines are those for prometheus.yml.

EXAMPLE:
   elastic-etcd client add patroni --prefix /service/ --out /etc/patroni/etcd`,
		Flags: []cli.Flag{
			&cli.StringSliceFlag{Name: "prefix", Destination: &cmd.prefixes, Usage: "the client may use the keys with this `prefix`; can be repeated"},
			cmd.outFlag(), cmd.installedInFlag(),
			&cli.BoolFlag{Name: "no-password", Destination: &cmd.noPassword, Usage: "make the certificate the login, for an application without a password, such as kube-apiserver; gRPC only, so not for Patroni"},
			&cli.BoolFlag{Name: "metrics-only", Destination: &cmd.metricsOnly, Usage: "make a certificate without a login, with which Prometheus can scrape etcd's /metrics"},
			&cli.BoolFlag{Name: "read-only", Destination: &cmd.readOnly, Usage: "let it read and watch these keys, but not write them"},
			&cli.BoolFlag{Name: "replace", Destination: &cmd.replace, Usage: "give a client that exists these rights instead, and a new password unless --out has its own"},
			cmd.formatFlag(), cmd.unitFlag(), cmd.configFlag(),
		},
		DisableSliceFlagSeparator: true, // a key may have a comma
		Action:                    cmd.withWholeConfig(cmd.add),
	})
}

func (cmd *clientCmd) add(ctx context.Context, c *cli.Command) error {
	name, err := cmd.name(c)
	if err != nil {
		return err
	}
	client, err := cmd.requested(name)
	if err != nil {
		return err
	}
	return cmd.issue(ctx, name, func(h *host.Host, cluster *etcdauth.Cluster, out etcdauth.Out) (etcdauth.Issued, error) {
		warnOfPatronisPrefix(h, client)
		return cluster.Add(ctx, etcdauth.Addition{Client: client, Out: out, Replace: cmd.replace, Auth: h.AuthRequest(etcdauth.NewClient)})
	})
}

// requested returns the client that the flags of add describe.
func (cmd *clientCmd) requested(name string) (etcdauth.Client, error) {
	forLogin := len(cmd.prefixes) > 0 || cmd.readOnly || cmd.noPassword || cmd.replace
	switch {
	case cmd.metricsOnly && forLogin:
		return etcdauth.Client{}, exit.Usagef("--metrics-only makes no login, so it does not go with --prefix, --read-only, --no-password or --replace")
	case cmd.metricsOnly:
		return etcdauth.NewMetricsClient(name)
	}
	client, err := etcdauth.NewClientOf(name, cmd.prefixes, cmd.readOnly)
	if cmd.noPassword {
		client = client.WithoutPassword()
	}
	return client, err
}

func (cmd *clientCmd) renewCommand() *cli.Command {
	return cmd.command(&cli.Command{
		Name:      "renew",
		Usage:     "write a client's CA file and certificate anew, and keep its password",
		UsageText: "elastic-etcd client renew NAME --out DIR [options] " + help.GlobalOptions,
		Description: `The CA file gets all secrets of the secret file, and the certificate is signed with the one
that the members sign with. A key in the directory is kept. A rotation of the secret needs this.

EXAMPLE:
   elastic-etcd client renew patroni --out /etc/patroni/etcd`,
		Flags:  []cli.Flag{cmd.outFlag(), cmd.installedInFlag(), cmd.formatFlag(), cmd.unitFlag(), cmd.configFlag()},
		Action: cmd.withWholeConfig(cmd.renew),
	})
}

func (cmd *clientCmd) renew(ctx context.Context, c *cli.Command) error {
	name, err := cmd.name(c)
	if err != nil {
		return err
	}
	return cmd.issue(ctx, name, func(_ *host.Host, cluster *etcdauth.Cluster, out etcdauth.Out) (etcdauth.Issued, error) {
		return cluster.Renew(ctx, name, out)
	})
}

// name returns the argument. It also rejects a wrong -o, before anything is changed.
func (cmd *clientCmd) name(c *cli.Command) (string, error) {
	name, err := argument(c, "NAME")
	if err == nil {
		_, err = cmd.wantsJSON()
	}
	if err != nil {
		return "", err
	}
	return name, etcdauth.CheckReserved(name)
}

// issue lets write fill --out, and prints the result.
func (cmd *clientCmd) issue(ctx context.Context, name string, write func(*host.Host, *etcdauth.Cluster, etcdauth.Out) (etcdauth.Issued, error)) error {
	installedIn, err := etcdauth.InstalledIn(cmd.installedIn)
	if err != nil {
		return err
	}
	out, err := etcdauth.OpenOut(cmd.out, name)
	if err != nil {
		return err
	}
	return cmd.asAdmin(ctx, string(out), func(h *host.Host, cluster *etcdauth.Cluster) error {
		cluster.PeerNames = settings.SplitList(h.Settings.EtcdConf.Get("peer-cert-allowed-cn"))
		issued, err := write(h, cluster, out)
		if err != nil {
			return err
		}
		issued.InstalledIn = installedIn
		h.ReportAuth(cluster, issued.Auth)
		for _, warning := range append(cluster.Warnings(issued.Auth), issued.Warnings()...) {
			h.Reporter.Log.Warn(warning)
		}
		size := cmp.Or(cluster.Status.Cluster.Size, h.Settings.Policy.Size)
		if h.Settings.Policy.Group { // its size is a maximum
			size, _ = h.Last.Discovery.GroupMinimum()
		}
		if voters := cluster.Status.Voters; voters < size {
			h.Reporter.Log.Warnf("the cluster has %d of its %d voters, and the printed lines name only those: once all have joined, give the application what elastic-etcd endpoints prints", voters, size)
		}
		if cmd.common.format == "json" {
			return cmd.writeJSON("", "the client", issued.JSON())
		}
		return cmd.deliver("the client", []byte(issued.Text()))
	})
}

func (cmd *clientCmd) listCommand() *cli.Command {
	return cmd.command(&cli.Command{
		Name:      "list",
		Usage:     "print the clients and their rights",
		UsageText: "elastic-etcd client list [options] " + help.GlobalOptions,
		Description: `It lists all users of etcd but root, also those that etcdctl has added.

EXAMPLE:
   elastic-etcd client list`,
		Flags:  []cli.Flag{cmd.formatFlag(), cmd.unitFlag(), cmd.configFlag()},
		Action: cmd.withReadableConfig(cmd.list),
	})
}

func (cmd *clientCmd) list(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	return cmd.asAdmin(ctx, "", func(h *host.Host, cluster *etcdauth.Cluster) error {
		all, err := cluster.List(ctx)
		if err != nil {
			return err
		}
		if asJSON {
			return cmd.writeJSON("", "the clients", all)
		}
		if !all.Auth {
			h.Reporter.Log.Warn(etcdauth.AuthIsOff)
		}
		var b bytes.Buffer
		t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		format.Row(t, "CLIENT", "RIGHTS")
		for _, client := range all.Clients {
			format.Row(t, client.Name, client.Describe())
		}
		t.Flush()
		return cmd.show("the clients", b.Bytes())
	})
}

func (cmd *clientCmd) removeCommand() *cli.Command {
	return cmd.command(&cli.Command{
		Name:      "remove",
		Usage:     "delete the user and the role of a client",
		UsageText: "elastic-etcd client remove NAME [options] " + help.GlobalOptions,
		Description: `Its keys stay. Its open watches go on until each member has restarted. Its certificate gives no
right to any key, but can grant leases and so fill the database, until the secret is rotated.

EXAMPLE:
   elastic-etcd client remove patroni`,
		Flags:  []cli.Flag{cmd.formatFlag(), cmd.unitFlag(), cmd.configFlag()},
		Action: cmd.withWholeConfig(cmd.remove),
	})
}

func (cmd *clientCmd) remove(ctx context.Context, c *cli.Command) error {
	name, err := cmd.name(c)
	if err != nil {
		return err
	}
	return cmd.asAdmin(ctx, "", func(h *host.Host, cluster *etcdauth.Cluster) error {
		removal, err := cluster.Remove(ctx, name)
		if err != nil {
			return err
		}
		h.Reporter.Log.Infof("client %s is removed, and its keys stay. Its certificate stays valid until the secret is rotated, but gives no right to any key while auth is on", name)
		for _, warning := range append(etcdauth.AfterRemoval(), cluster.Warnings(etcdauth.Auth{On: removal.Auth})...) {
			h.Reporter.Log.Warn(warning)
		}
		if cmd.common.format == "json" {
			return cmd.writeJSON("", "the removal", removal)
		}
		return nil
	})
}

func (cmd *clientCmd) envCommand() *cli.Command {
	return cmd.command(&cli.Command{
		Name:      "env",
		Usage:     "print the variables with which etcdctl is root at this host's member",
		UsageText: "elastic-etcd client env [options] " + help.GlobalOptions,
		Description: `They name the admin's files, and contain nothing secret. No member is asked. They put the newest
package of etcd first in PATH, because the distribution's etcdctl lacks newer commands.

EXAMPLE:
   eval "$(elastic-etcd client env)"; etcdctl get --prefix /`,
		Flags:  []cli.Flag{cmd.formatFlag(), cmd.unitFlag(), cmd.configFlag()},
		Action: cmd.withReadableConfig(cmd.printEnv),
	})
}

func (cmd *clientCmd) printEnv(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	admin, err := cmd.adminAccess(ctx)
	switch {
	case err != nil:
		return err
	case asJSON:
		return cmd.writeJSON("", "the variables", admin.Variables())
	}
	admin.Program = etcdbin.Etcdctl(etcdbin.Of(cmd.hostRoot, "").Installed())
	return cmd.show("the variables", []byte(admin.Exports()))
}

func (cmd *clientCmd) adminAccess(ctx context.Context) (none etcdctl.Access, err error) {
	s, err := cmd.observerSettings(ctx, cmd.options.WithoutDeadAfter())
	switch {
	case err != nil:
		return none, err
	case s.CAs == nil:
		return none, errNoSecret()
	case s.Certs == nil || len(s.OwnClientURLs) == 0:
		return none, exit.Usagef("only a member has the admin's files: run this on one, with the flags of its start, such as --data-dir")
	}
	dir := s.Certs.Dir
	if _, err := boundedfile.Read(dir.Path(membercerts.AdminKeyFile)); err != nil {
		return none, exit.Refused(fmt.Errorf("%w: run this as root, on a member whose etcd has started", err))
	}
	var urls []string
	for _, url := range s.OwnClientURLs {
		urls = append(urls, etcdconn.Dialer{}.LocalURL(ctx, url))
	}
	return etcdctl.Access{Endpoint: strings.Join(urls, ","), CA: dir.Path(membercerts.CAFile), Cert: dir.Path(membercerts.AdminFile), Key: dir.Path(membercerts.AdminKeyFile)}, nil
}
