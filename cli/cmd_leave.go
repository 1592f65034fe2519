package cli

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/poweroff"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
	"github.com/sttts/elastic-etcd/joiner"
)

func leaveCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "leave",
		Usage:     "remove this host from its cluster permanently",
		UsageText: "elastic-etcd leave [--at-poweroff] [-o text|json] [--unit UNIT] " + help.GlobalOptions,
		Description: `Transfers leadership if necessary, and removes this host's member from the cluster. It refuses
to remove the last voter. It waits, for up to --timeout, as long as the removal would put the
quorum at risk. etcd exits by itself once it has been removed. With --unit, the unit is stopped
as well, so that Restart= does not start etcd again.

The data stays in place. Disable the unit, because otherwise elastic-etcd archives the data and
joins the cluster again the next time etcd starts.

On a host with --group, elastic-etcd-leave.service runs this command with --at-poweroff. It then
removes dead voters first, and does not wait for other hosts that are restarting or joining. If
this host cannot leave, it saves a snapshot. Without systemd, it cannot distinguish a reboot
from a power-off, and always leaves.

EXAMPLE:
   elastic-etcd leave && systemctl disable --now etcd`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "at-poweroff", Usage: "leave only if this host has --group and is powering off"},
			a.formatFlag(),
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withWholeConfig(withoutArguments(a.leave)),
	})
}

func (a *app) leave(ctx context.Context, c *cli.Command) error {
	if c.Bool("at-poweroff") {
		return a.leaveAtPowerOff(ctx, c)
	}
	return a.changeOwnMember(ctx, a.options, joiner.RunLeave)
}

// leaveAtPowerOff is the ExecStop= of elastic-etcd-leave.service. If etcd is running and its member
// cannot leave, the cluster loses or lacks its quorum, so this function saves and uploads a snapshot. It
// cannot delegate that to the snapshot unit, because systemd starts no units during a shutdown.
func (a *app) leaveAtPowerOff(ctx context.Context, c *cli.Command) error {
	log, err := a.logger()
	if err != nil {
		return err
	}
	if !a.options.Fleet.Group {
		log.Info("this host stays a member, because --group is not set")
		return nil
	}
	off, err := isPoweringOff(ctx)
	if err != nil {
		return exit.NotNow(err)
	}
	if !off {
		log.Info("this host stays a member, because it is not powering off")
		return nil
	}
	save, err := a.configuredSnapshot()
	if err != nil {
		log.Warnf("cannot save a snapshot: %v", err)
	}
	saveSnapshot := func() error {
		if save == nil {
			return nil
		}
		return a.withTextOrJSON(save.run)(ctx, c)
	}
	saveEarly := func() {
		if err := saveSnapshot(); err != nil {
			log.Warn(err)
		}
	}
	var plan joiner.Plan
	markStopped := func() {}
	err = a.withOwnMember(ctx, a.options, func(h *host.Host, _ *etcdunit.Target) (err error) {
		markStopped = func() { // it needs no connection to etcd
			if err := tokenstate.WriteLastHeartbeat(ctx, h.BucketToken(), h.Last); err != nil {
				log.Warnf("the bucket still says that a member is running, which delays a restore by a few minutes: %v", err)
			}
		}
		if plan, err = poweroff.Leave(ctx, h, saveEarly); err != nil {
			return err
		}
		return a.reportResult(h, plan)
	})
	left, etcdWasStopped := plan.Reason == joiner.LeaveDone, plan.Reason == joiner.HoldDone
	if left || etcdWasStopped {
		return err
	}
	err = errors.Join(saveSnapshot(), err)
	markStopped() // only now, so that a restore waits for the upload
	return err
}

// isPoweringOff reports whether the host is powering off. Without systemd it assumes so, because there
// only a shutdown script passes --at-poweroff.
func isPoweringOff(ctx context.Context) (bool, error) {
	// This is the same test as in sd_booted(3). A host without systemd may still have other files in
	// /run/systemd, such as those of elogind.
	if _, err := os.Stat(sysroot.Path(generator.RuntimeDir)); errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	return generator.PowersOff(ctx)
}

// configuredSnapshot returns the command snapshot save with the settings of this host.
func (a *app) configuredSnapshot() (*snapshotSaveCmd, error) {
	save := &snapshotSaveCmd{app: a, powersOff: true}
	flags := save.flags()
	for _, f := range flags {
		if err := f.PreParse(); err != nil { // sets its default
			return nil, err
		}
	}
	if err := readVariables(flags); err != nil {
		return nil, err
	}
	return save, nil
}
