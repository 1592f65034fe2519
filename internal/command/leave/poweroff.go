// Package leave implements leave --at-poweroff, with which a host of an auto-scaling group removes its member before it
// is destroyed.
package leave

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/ops/tokenstate"
	"github.com/sttts/elastic-etcd/internal/state/tokenstore"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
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

// RetryTime is how long a host that powers off retries its upload. It is just below TimeoutStopSec= of the unit.
const RetryTime = 14 * time.Minute

// AtPowerOff removes the member of a host that powers off.
type AtPowerOff struct {
	Log    *logrus.Logger
	Last   *snapshots.Last // nil if the settings for snapshots are invalid
	Report func(*host.Host, joiner.Plan) error
}

// Run leaves the cluster. If the data could be lost with this host, it then stops etcd and uploads a snapshot. It cannot
// delegate that to the snapshot unit, because systemd starts no units during a shutdown.
func (p AtPowerOff) Run(ctx context.Context, h *host.Host, unit *etcdunit.Target) error {
	stopCopying := p.copyWhileWaiting(ctx, h.Settings)
	plan, err := removeOwnMember(ctx, h)
	hasLeft := plan.Reason == joiner.LeaveDone
	stopCopying(!hasLeft)
	if err == nil {
		err = p.Report(h, plan)
	}
	if p.Last != nil && mayHaveLastCopy(h.Last, hasLeft) {
		stopEtcd := func(ctx context.Context) error { return stopUnit(ctx, unit.Name, h.Settings.Policy.DataDir) }
		err = errors.Join(p.Last.Final(ctx, h, stopEtcd), err)
	}
	if hasLeft {
		return err
	}
	// Only now, so that a restore waits for the upload.
	if _, err := tokenstate.WriteHeartbeat(ctx, h.BucketToken(), h.Last, tokenstore.Beat{Stops: true}); err != nil {
		p.Log.Warnf("the bucket still says that a member is running, which delays a restore by a few minutes: %v", err)
	}
	return err
}

// copyWhileWaiting uses connections of its own, because a Host is not safe for concurrent use.
func (p AtPowerOff) copyWhileWaiting(ctx context.Context, s settings.Settings) (stop func(finishFirst bool)) {
	if p.Last == nil {
		return func(bool) {}
	}
	s.Policy.PowersOff = true
	return copyInBackground(ctx, func(ctx context.Context) error {
		h, err := host.New(s, logging.NewReporter(p.Log))
		if err != nil {
			return err
		}
		defer h.Close()
		return p.Last.Interim(ctx, h)
	}, p.Log)
}
