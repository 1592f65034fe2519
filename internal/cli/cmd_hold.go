package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ui/help"
)

type holdCmd struct {
	*app
	release, protectPatroni bool
}

func holdCommand(a *app) *cli.Command {
	cmd := &holdCmd{app: a}
	return &cli.Command{
		Name:      "hold",
		Usage:     "take the cluster's restart lock, so that this host can reboot safely",
		UsageText: "elastic-etcd hold [--release] [--protect-patroni=false] [-o text|json] [--unit UNIT]\n   " + help.GlobalOptions,
		Description: `Run this before a reboot. It waits until all voters are healthy and no other host is stopping
its etcd or changing the membership, and then takes the restart lock. Until this host's etcd has
started again, other hosts wait before they restart or leave. For the first two minutes, new
hosts also wait before they join.

If you decide not to stop etcd after all, release the lock with --release.

If this host runs a Patroni node, hold also waits for the nodes of the same cluster whose hosts
have rebooted, until they replicate again, but for at most 15 minutes. It refuses if an old
Patroni is not paused, because that may demote its primary when a member restarts. During a
shutdown, it does neither.

EXAMPLE:
   elastic-etcd hold && systemctl reboot

EXIT STATUS:
    0   it is safe to stop etcd
   75   another host or Patroni node was not back within --timeout
   78   Patroni must be paused first`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "release", Destination: &cmd.release, Usage: "release this host's restart lock"},
			&cli.BoolFlag{Name: "protect-patroni", Destination: &cmd.protectPatroni, Value: true,
				Usage: "wait for Patroni's replicas, and refuse if an old Patroni may demote its primary"},
			a.flags.format(), a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(withoutArguments(cmd.run)),
	}
}

func (cmd *holdCmd) run(ctx context.Context, c *cli.Command) error {
	if !cmd.release && cmd.onlyHoldUnitStops(ctx) {
		cmd.term.log.Infof("not taking the restart lock: %s is being stopped, but the host and etcd keep running", generator.HoldUnit)
		return nil
	}
	if !cmd.release && cmd.isLeavingAtPowerOff(ctx) {
		return nil
	}

	member := cmd.resolver.asMember(cmd.in.options.WithoutDeadAfter()).with(fromElsewhereWithoutUnit)
	// A caller that passes the peer URLs names the member itself, and so may run on another machine. That does not
	// apply to the hold unit (see onlyHoldUnitStops), in which the flag may be set only because the unit gets the
	// host's configuration as variables.
	if namesMember := c.IsSet("initial-advertise-peer-urls") && generator.OwnUnit() != generator.HoldUnit; namesMember {
		member = member.with(fromElsewhere)
	}

	return cmd.hosts.withMember(ctx, member, func(h *host.Host, t *etcdunit.Target) error {
		if err := cmd.sandbox.confineHost(h, rightsOfMember(h.Settings())); err != nil {
			return err
		}
		plan, err := restart.Hold(ctx, h, t, restart.HoldOptions{Release: cmd.release, ProtectPatroni: cmd.protectPatroni, IsShutdown: cmd.stopsUnit()})
		if err != nil {
			return err
		}
		return cmd.term.reportResult(h, plan)
	})
}

// stopsUnit reports whether this run is a unit's ExecStop=, for which systemd sets this variable.
func (cmd *holdCmd) stopsUnit() bool { return cmd.in.env.Get("SERVICE_RESULT") != "" }

// onlyHoldUnitStops reports whether this run is the ExecStop= of the hold unit (generator.HoldUnit),
// and only that unit is being stopped, as with systemctl disable --now. The unit exists to take the
// restart lock at shutdown, and etcd's next start releases the lock. If etcd keeps running, nothing
// would ever release it. If systemd does not answer, the host is assumed to be shutting down.
func (cmd *holdCmd) onlyHoldUnitStops(ctx context.Context) bool {
	if !cmd.stopsUnit() {
		return false
	}
	t, err := cmd.resolver.etcdUnit(ctx)
	if err != nil {
		return false
	}
	defer t.Close()
	return generator.HoldStopsAlone(ctx, t.Name)
}

// isLeavingAtPowerOff reports whether this run is a unit's ExecStop= on a host with --group that is powering
// off. Such a host leaves the cluster, so a restart lock would only delay it and the other hosts that
// are leaving at the same time.
func (cmd *holdCmd) isLeavingAtPowerOff(ctx context.Context) bool {
	if !cmd.in.options.Fleet.Group || !cmd.stopsUnit() {
		return false
	}
	off, _ := generator.PowersOff(ctx)
	return off
}
