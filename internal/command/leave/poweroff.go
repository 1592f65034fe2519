// Package leave implements leave --at-poweroff, with which a host of an auto-scaling group removes its member before it
// is destroyed.
package leave

import (
	"context"
	"errors"
	"io/fs"
	"os"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/poweroff"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sysroot"
	"github.com/sttts/elastic-etcd/joiner"
)

// IsDue reports whether this host has to leave its cluster now. If not, it logs why.
func IsDue(ctx context.Context, inGroup bool, log *logrus.Logger) (bool, error) {
	if !inGroup {
		log.Info("this host stays a member, because --group is not set")
		return false, nil
	}
	off, err := isPoweringOff(ctx)
	if err != nil {
		return false, exit.NotNow(err)
	}
	if !off {
		log.Info("this host stays a member, because it is not powering off")
	}
	return off, nil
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

// AtPowerOff removes the member of a host that powers off.
type AtPowerOff struct {
	Log          *logrus.Logger
	SaveSnapshot func() error
	Report       func(*host.Host, joiner.Plan) error
}

// Run leaves the cluster, over the connection that the function connected provides. If etcd is running and its member
// cannot leave, the cluster loses or lacks its quorum, so Run saves and uploads a snapshot. It cannot delegate that to
// the snapshot unit, because systemd starts no units during a shutdown.
func (p AtPowerOff) Run(ctx context.Context, connected func(work func(*host.Host, *etcdunit.Target) error) error) error {
	saveEarly := func() {
		if err := p.SaveSnapshot(); err != nil {
			p.Log.Warn(err)
		}
	}
	var plan joiner.Plan
	markStopped := func() {}
	err := connected(func(h *host.Host, _ *etcdunit.Target) (err error) {
		markStopped = func() { // it needs no connection to etcd
			if _, err := tokenstate.WriteHeartbeat(ctx, h.BucketToken(), h.Last, tokenstore.Beat{Stops: true}); err != nil {
				p.Log.Warnf("the bucket still says that a member is running, which delays a restore by a few minutes: %v", err)
			}
		}
		if plan, err = poweroff.Leave(ctx, h, saveEarly); err != nil {
			return err
		}
		return p.Report(h, plan)
	})
	left, etcdWasStopped := plan.Reason == joiner.LeaveDone, plan.Reason == joiner.HoldDone
	if left || etcdWasStopped {
		return err
	}
	err = errors.Join(p.SaveSnapshot(), err)
	markStopped() // only now, so that a restore waits for the upload
	return err
}
