package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/client"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
)

type authCmd struct {
	*app
	ignorePatroni bool
}

func authCommand(a *app) *cli.Command {
	cmd := &authCmd{app: a}
	return &cli.Command{
		Name:      "auth",
		Usage:     "enable authentication in a cluster that was bootstrapped without a secret",
		UsageText: "elastic-etcd auth COMMAND [options]",
		Description: `A cluster that is bootstrapped with a secret enables authentication automatically. Use this
command for a cluster that was given its secret later.

EXAMPLE:
   elastic-etcd auth enable`,
		Commands: []*cli.Command{{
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
			Flags:  []cli.Flag{ignorePatroniFlag(&cmd.ignorePatroni), a.flags.unit(), a.flags.config()},
			Action: a.loader.withWholeConfig(withoutArguments(cmd.enable)),
		}},
		Action: needsCommand,
	}
}

func (cmd *authCmd) enable(ctx context.Context, _ *cli.Command) error {
	return cmd.hosts.asAdmin(ctx, "", func(h *host.Host, cluster *etcdauth.Cluster) error {
		return client.EnableAuth(ctx, h, cluster, cmd.ignorePatroni)
	})
}
