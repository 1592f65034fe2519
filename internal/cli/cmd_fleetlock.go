package cli

import (
	"context"
	"errors"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/fleetlock"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/joiner"
)

type fleetLockCmd struct {
	*app
	listen string
}

func fleetLockCommand(a *app) *cli.Command {
	cmd := &fleetLockCmd{app: a}
	return &cli.Command{
		Name:      "fleetlock",
		Usage:     "tell Zincati when it is safe to reboot this host (FleetLock)",
		UsageText: "elastic-etcd fleetlock [--listen ADDRESS] [--unit UNIT] " + help.GlobalOptions,
		Description: `Serves the FleetLock protocol on a loopback address, for this host only. It allows a reboot
under the same conditions as elastic-etcd hold, and allows the next reboot once this host's etcd
is back. Only root and system users can make requests, not ordinary users who are logged in.

EXAMPLE, in /etc/zincati/config.d/50-etcd.toml:
   updates.strategy = "fleet_lock"
   updates.fleet_lock.base_url = "http://127.0.0.1:8088/"`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "listen", Destination: &cmd.listen, Usage: "loopback `address` and port to listen on", Value: "127.0.0.1:8088"},
			a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(withoutArguments(cmd.run)),
	}
}

func (cmd *fleetLockCmd) run(ctx context.Context, _ *cli.Command) error {
	log, err := logging.NewForService(cmd.term.logOptions, cmd.term.stderr)
	if err != nil {
		return err
	}

	l, err := fleetlock.Listen(cmd.listen)
	if err != nil {
		return err
	}

	if err := cmd.sandbox.confine(log, rightsToReadAll().AlsoWriting(statedir.HistoryDir(cmd.in.options.HistoryDir))); err != nil {
		return err
	}

	log.Infof("answering FleetLock clients at http://%s", l.Addr())
	logging.Notify(daemon.SdNotifyReady)
	return fleetlock.Serve(ctx, l, log, cmd.withNewConnection(fleetlock.MayReboot), cmd.withNewConnection(fleetlock.IsBack))
}

// withNewConnection returns a fleetlock.Question that reconnects to the cluster for every request, because
// the settings and the members can change while the service is running.
func (cmd *fleetLockCmd) withNewConnection(ask func(context.Context, *host.Host) (bool, joiner.Plan, error)) fleetlock.Question {
	return func(ctx context.Context) (yes bool, plan joiner.Plan, err error) {
		member := cmd.resolver.asMember(cmd.in.options.WithoutDeadAfter())
		forFleetLock := func(s *settings.Settings) { s.Policy.FleetLock = true }
		h, _, disconnect, err := cmd.hosts.connect(ctx, member.with(forFleetLock, fromElsewhereWithoutUnit))
		if errors.Is(err, etcdunit.ErrSwitchedOff) { // as on a host that has left the cluster
			return true, plan, nil
		}
		if err != nil {
			return false, plan, err
		}
		defer disconnect()

		return ask(ctx, h)
	}
}
