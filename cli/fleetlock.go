package cli

import (
	"context"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/fleetlock"
	"github.com/sttts/elastic-etcd/joiner"
)

type fleetLockCmd struct {
	*app
	listen string
}

func fleetLockCommand(a *app) *cli.Command {
	cmd := &fleetLockCmd{app: a}
	return a.command(&cli.Command{
		Name:      "fleetlock",
		Usage:     "tell Zincati when this host may reboot (FleetLock)",
		UsageText: "elastic-etcd fleetlock [--listen ADDRESS] [--unit UNIT] " + globalOptions,
		Description: `It answers the FleetLock protocol for this host only, at a loopback address. A reboot is
granted as by elastic-etcd hold. The next one is granted when this host's etcd is back. Only
root and the users of services may ask, not people who are logged in.

EXAMPLE, in /etc/zincati/config.d/50-etcd.toml:
   updates.strategy = "fleet_lock"
   updates.fleet_lock.base_url = "http://127.0.0.1:8088/"`,
		Flags:  []cli.Flag{&cli.StringFlag{Name: "listen", Destination: &cmd.listen, Usage: "loopback `address` and port", Value: "127.0.0.1:8088"}, a.unitFlag(), a.configFlag()},
		Action: a.changing(cmd.run),
	})
}

func (cmd *fleetLockCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	log, err := newServiceLogger(cmd.logOptions, cmd.stderr)
	if err != nil {
		return err
	}
	l, err := fleetlock.Listen(cmd.listen)
	if err != nil {
		return err
	}
	if err := cmd.confine(log, rightsToWatch().AlsoWriting(keptIn(cmd.options.HistoryDir))); err != nil {
		return err
	}
	log.Infof("answering FleetLock clients at http://%s", l.Addr())
	notify(daemon.SdNotifyReady)
	return fleetlock.Serve(ctx, l, log, cmd.ofMember((*host).mayReboot), cmd.ofMember((*host).isBack))
}

// ofMember connects to the cluster for each question: the settings and the members change.
func (cmd *fleetLockCmd) ofMember(ask func(*host, context.Context) (bool, joiner.Plan, error)) fleetlock.Question {
	return func(ctx context.Context) (yes bool, plan joiner.Plan, err error) {
		t, err := cmd.etcdUnit(ctx)
		if err != nil {
			return false, plan, err
		}
		defer t.close()
		w, err := cmd.openOwnMember(t, cmd.options.WithoutDeadAfter())
		if err != nil {
			return false, plan, err
		}
		defer w.close()
		w.s.policy.FleetLock = true
		return ask(w, ctx)
	}
}

// mayReboot takes the hold for a FleetLock client.
func (w *host) mayReboot(ctx context.Context) (bool, joiner.Plan, error) {
	plan, err := joiner.RunHold(ctx, w.s.policy, w)
	return plan.Exit == joiner.ExitDone, plan, err
}

// isBack also unlocks, as the protocol says: a client that reports its steady state does not reboot.
func (w *host) isBack(ctx context.Context) (bool, joiner.Plan, error) {
	s, o, err := watchStatus(ctx, w.s.policy, w.Observe)
	if err != nil {
		return false, joiner.Plan{}, err
	}
	back, why := joiner.IsBack(w.s.policy, o)
	if hold := s.Cluster.Hold; !back || hold == nil || hold.Member != s.Self {
		return back, why, nil
	}
	w.s.policy.Releases = true
	plan, err := joiner.RunHold(ctx, w.s.policy, w)
	return plan.Exit == joiner.ExitDone, plan, err
}
