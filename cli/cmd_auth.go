package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/client"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/admin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
)

type authCmd struct {
	*app
	ignorePatroni bool
}

func authCommand(a *app) *cli.Command {
	cmd := &authCmd{app: a}
	return a.command(&cli.Command{
		Name:      "auth",
		Usage:     "enable authentication in a cluster that was bootstrapped without a secret",
		UsageText: "elastic-etcd auth COMMAND [options]",
		Description: `A cluster that is bootstrapped with a secret enables authentication automatically. Use this
command for a cluster that was given its secret later.

EXAMPLE:
   elastic-etcd auth enable`,
		Commands: []*cli.Command{a.command(&cli.Command{
			Name:      "enable",
			Usage:     "enable authentication, with the admin certificate as the login of root",
			UsageText: "elastic-etcd auth enable [--unit UNIT] " + help.GlobalOptions,
			Description: `Afterwards etcd rejects every application that does not log in, so first create a login for each
application with elastic-etcd client add. All members must already be running with the secret.
An old version of Patroni must be paused first.

If the user root does not exist, it is created without a password. If it exists, it keeps its
password.

EXAMPLE:
   elastic-etcd auth enable`,
			Flags:  []cli.Flag{ignorePatroniFlag(&cmd.ignorePatroni), a.unitFlag(), a.configFlag()},
			Action: a.withWholeConfig(withoutArguments(cmd.enable)),
		})},
		Action: needsCommand,
	})
}

func (cmd *authCmd) enable(ctx context.Context, _ *cli.Command) error {
	return cmd.asAdmin(ctx, "", func(h *host.Host, cluster *etcdauth.Cluster) error {
		return client.EnableAuth(ctx, h, cluster, cmd.ignorePatroni)
	})
}

// asAdmin connects to the cluster as etcd's user root, and calls the function work. That is possible on
// any host that has the secret. The sandbox then allows writes only below writableDir.
func (a *app) asAdmin(ctx context.Context, writableDir string, work func(*host.Host, *etcdauth.Cluster) error) error {
	h, err := a.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()
	if h.Settings.CAs == nil {
		return client.ErrNoSecret()
	}
	if err := a.confineHost(h, rightsToReadAll().AlsoWriting(writableDir)); err != nil {
		return err
	}
	cluster, err := admin.Of(h).Dial(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	return work(h, cluster)
}
