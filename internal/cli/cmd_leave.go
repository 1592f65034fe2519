package cli

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/leave"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/startblock"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type leaveCmd struct {
	*app
	atPowerOff, dryRun, ignorePatroni, ignoreKubernetes bool
}

func leaveCommand(a *app) *cli.Command {
	cmd := &leaveCmd{app: a}
	return &cli.Command{
		Name:      "leave",
		Usage:     "remove this host from its cluster permanently",
		UsageText: "elastic-etcd leave [--dry-run|--at-poweroff] [--ignore-patroni] [-o text|json] [--unit UNIT]\n   " + help.GlobalOptions,
		Description: `Transfers leadership if necessary, and removes this host's member from the cluster. It refuses
to remove the last voter. It waits, for up to --timeout, as long as the removal would put the
quorum at risk. etcd exits by itself once it has been removed. With --unit, the unit is stopped
as well, so that Restart= does not start etcd again.

If all other members have started so recently that a running Patroni may not know them, a host
without --group first waits for up to 11 times Patroni's ttl, in addition to --timeout. Such a
host refuses to leave if kube-apiserver uses no other member.

The data stays in place. A record beside it keeps etcd off, also after a reboot, and if another
unit wants it. The timers of elastic-etcd are disabled. setup or repair lets the host join again.

On a host with --group, elastic-etcd-leave.service runs this command with --at-poweroff. It then
removes dead voters first, and does not wait for other hosts that are restarting or joining. If
this host cannot leave, it stops etcd, and uploads a snapshot. Without systemd, it cannot
distinguish a reboot from a power-off, and always leaves. Such a host joins again if it boots.

EXAMPLES:
   elastic-etcd leave --dry-run
   elastic-etcd leave`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "at-poweroff", Destination: &cmd.atPowerOff, Usage: "leave only if this host has --group and is powering off"},
			&cli.BoolFlag{Name: "dry-run", Destination: &cmd.dryRun, Usage: "only print the steps, or why this host cannot leave now"},
			&cli.BoolFlag{Name: "ignore-patroni", Destination: &cmd.ignorePatroni, Usage: "do not wait until Patroni knows the other members"},
			&cli.BoolFlag{Name: "ignore-kubernetes", Destination: &cmd.ignoreKubernetes, Usage: "leave even if kube-apiserver uses no other member"},
			a.flags.format(), a.flags.unit(), a.flags.config(),
		},
		Action: a.loader.withWholeConfig(withoutArguments(cmd.run)),
	}
}

func (cmd *leaveCmd) run(ctx context.Context, c *cli.Command) error {
	awaitsPatroni := !cmd.ignorePatroni && !cmd.in.options.Fleet.Group // a group terminates its host whether or not that has left
	switch {
	case cmd.dryRun && cmd.atPowerOff:
		return exit.Usagef("--at-poweroff has no dry run: omit one of the two flags")
	case cmd.dryRun:
		return cmd.showDryRun(ctx, awaitsPatroni)
	case cmd.atPowerOff:
		return cmd.leaveAtPowerOff(ctx, c)
	}

	protectClients := func(ctx context.Context, h *host.Host, t *etcdunit.Target) (err error) {
		var o joiner.Observation
		if awaitsPatroni {
			if o, err = leave.AwaitPatroni(ctx, h, t); err != nil {
				return err
			}
		}
		return cmd.checkKubernetes(ctx, h, t, o)
	}

	var own conffile.Host
	if cmd.loader.hostConfig != nil { // otherwise the command line is about another etcd
		own = cmd.loader.host().For(cmd.in.unit)
	}
	shutdown := func(p joiner.Policy) advice.Advice { return confwrite.ShutdownAdvice(own, p.UnitIsGenerated) }

	return cmd.hosts.withOwnMember(ctx, cmd.in.options, func(h *host.Host, t *etcdunit.Target) error {
		s := h.Settings()
		rights := rightsOfMember(s).AlsoWriting(s.Policy.DataDir)
		if t.StartsWithoutDecision(s.HistoryDir) {
			rights = rights.AlsoWriting(filepath.Dir(startblock.Path(t.Name)))
		}
		if err := cmd.sandbox.confineHost(h, rights); err != nil {
			return err
		}
		if err := protectClients(ctx, h, t); err != nil {
			return err
		}

		plan, err := leave.ForGood(ctx, h, t, leave.Decision(shutdown))
		if err != nil {
			return err
		}
		return cmd.term.reportResult(h, plan)
	})
}

func (cmd *leaveCmd) checkKubernetes(ctx context.Context, h *host.Host, t *etcdunit.Target,
	o joiner.Observation,
) error {
	if cmd.ignoreKubernetes || cmd.in.options.Fleet.Group {
		return nil
	}
	return leave.CheckKubernetes(ctx, h, t, o)
}

func (cmd *leaveCmd) showDryRun(ctx context.Context, awaitsPatroni bool) error {
	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asMember(cmd.in.options))
	if err != nil {
		return err
	}
	defer disconnect()

	h.Reporter().History = nil // explain lists only real decisions
	if err := cmd.sandbox.confineHost(h, rightsToReadAll()); err != nil {
		return err
	}

	report, o, err := leave.DryRun(ctx, h, awaitsPatroni)
	if err != nil {
		return err
	}

	if err := cmd.checkKubernetes(ctx, h, t, o); err != nil {
		return err
	}

	return cmd.term.reportDryRun(h, report)
}

// leaveAtPowerOff is the ExecStop= of elastic-etcd-leave.service.
func (cmd *leaveCmd) leaveAtPowerOff(ctx context.Context, c *cli.Command) error {
	if due, err := leave.IsDue(ctx, cmd.in.options.Fleet.Group, cmd.term.log); !due {
		return err
	}

	run := leave.AtPowerOff{Log: cmd.term.log, Report: cmd.term.reportResult}
	save, err := cmd.configuredSnapshot()
	if err == nil {
		err = save.prepare()
	}

	if err != nil {
		cmd.term.log.Warnf("cannot save a snapshot: %v", err)
	} else {
		run.Last = &snapshots.Last{Job: &save.save, RetryUntil: time.Now().Add(leave.RetryTime), Show: save.show}
	}

	connected := false
	err = cmd.hosts.withOwnMember(ctx, cmd.in.options, func(h *host.Host, unit *etcdunit.Target) error {
		connected = true
		return run.Run(ctx, h, unit)
	}, leave.Adjust)

	// If the member's settings cannot be resolved, an ordinary snapshot may still succeed, because it needs fewer of
	// them.
	if !connected && run.Last != nil {
		return errors.Join(err, withoutArguments(save.run)(ctx, c))
	}

	return err
}

// configuredSnapshot returns the command snapshot save with the settings of this host.
func (cmd *leaveCmd) configuredSnapshot() (*snapshotSaveCmd, error) {
	save := &snapshotSaveCmd{app: cmd.app}
	flags := save.saveFlags()
	if err := setDefaults(flags); err != nil {
		return nil, err
	}
	return save, readVariables(flags)
}
