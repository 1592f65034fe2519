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
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
	"github.com/sttts/elastic-etcd/joiner"
)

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

// isLeavingAtPowerOff reports whether this run is a unit's ExecStop= on a host with --group that is powering
// off. Such a host leaves the cluster, so a restart lock would only delay it and the other hosts that
// are leaving at the same time.
func (cmd *holdCmd) isLeavingAtPowerOff(ctx context.Context) bool {
	if !cmd.options.Fleet.Group || cmd.env.Get("SERVICE_RESULT") == "" {
		return false
	}
	off, _ := generator.PowersOff(ctx)
	return off
}
