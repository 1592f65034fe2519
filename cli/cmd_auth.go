package cli

import (
	"context"
	"errors"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdauth"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

type authCmd struct {
	*app
	ignorePatroni bool
}

func authCommand(a *app) *cli.Command {
	cmd := &authCmd{app: a}
	return a.command(&cli.Command{
		Name:      "auth",
		Usage:     "switch auth on in a cluster that is older than its secret",
		UsageText: "elastic-etcd auth COMMAND [options]",
		Description: `A cluster that a secret founds gets auth by itself.

EXAMPLE:
   elastic-etcd auth enable`,
		Commands: []*cli.Command{a.command(&cli.Command{
			Name:      "enable",
			Usage:     "switch auth on, with the admin's certificate as the login of root",
			UsageText: "elastic-etcd auth enable [--unit UNIT] " + help.GlobalOptions,
			Description: `From then on, etcd refuses every application that does not log in. So first give each one
its login with elastic-etcd client add. All members must run with the secret. A new user root
gets no password, and one that exists keeps its own. An old Patroni must be paused first.

EXAMPLE:
   elastic-etcd auth enable`,
			Flags:  []cli.Flag{ignorePatroniFlag(&cmd.ignorePatroni), a.unitFlag(), a.configFlag()},
			Action: a.withWholeConfig(cmd.enable),
		})},
		Action: needsCommand,
	})
}

func (cmd *authCmd) enable(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	return cmd.asAdmin(ctx, "", func(h *host.Host, cluster *etcdauth.Cluster) (err error) {
		var afterwards []string
		if !cmd.ignorePatroni {
			if afterwards, err = h.GuardPatroniFromAuth(ctx, cluster.Status.Cluster); err != nil {
				return err
			}
		}
		auth, err := cluster.SettleAuth(ctx, h.AuthRequest(etcdauth.Request))
		if err == nil && !auth.Switched {
			h.Reporter.Log.Infof("auth is on already in cluster %s", cluster.Status.Cluster.ID)
		}
		h.ReportAuth(cluster, auth)
		if auth.Switched {
			for _, step := range afterwards {
				h.Reporter.Log.Warn(step)
			}
		}
		return err
	})
}

// asAdmin connects to the cluster as etcd's user root, on any host that has the secret. The work may
// write below one directory.
func (a *app) asAdmin(ctx context.Context, writes string, work func(*host.Host, *etcdauth.Cluster) error) error {
	h, err := a.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()
	if h.Settings.CAs == nil {
		return errNoSecret()
	}
	if err := a.confineHost(h, rightsToWatch().AlsoWriting(writes)); err != nil {
		return err
	}
	cluster, err := h.DialAdmin(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	return work(h, cluster)
}

func errNoSecret() error {
	return exit.With(exit.CodeUsage, errors.New("this command needs the cluster's secret: run it as root on a host that elastic-etcd setup has set up, or give --secret-file and --hosts")).About("secret-file")
}
