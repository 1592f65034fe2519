// Package leave has the parts of the command leave that surround the removal of this host's member, which package
// joiner decides. An ordinary leave first checks that neither Patroni nor kube-apiserver depends on this member alone.
// The package also has the dry run.
//
// With leave --at-poweroff, a host of an auto-scaling group removes its member before it is destroyed. If it may have
// the last copy of the data, it also uploads a snapshot. The group's hosts may find each other through a token in a
// bucket. The members keep rewriting a heartbeat there, and no restore begins while that shows a running member.
//
// Status.IsHealthy reports whether a member is healthy. Without a quorum, it reports whether the member answers.
package leave

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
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
// delegate that to the snapshot unit, because systemd starts no units during a shutdown. The settings of h must have
// passed Adjust.
func (p AtPowerOff) Run(ctx context.Context, h *host.Host, unit *etcdunit.Target) error {
	stopCopying := p.copyWhileWaiting(ctx, h.Settings())
	plan, o, err := removeOwnMember(ctx, h)
	hasLeft := plan.Reason == joiner.LeaveDone
	stopCopying(!hasLeft)
	if err == nil {
		err = p.Report(h, plan)
	}

	if p.Last != nil && mayHaveLastCopy(o, hasLeft) {
		stopEtcd := func(ctx context.Context) error { return stopUnit(ctx, unit.Name, h.Settings().Policy.DataDir) }
		err = errors.Join(p.Last.Final(ctx, h, o, stopEtcd), err)
	}

	if hasLeft {
		return err
	}

	// The heartbeat says only now that this member has stopped, so that a restore waits for the upload.
	if _, err := tokenstate.WriteHeartbeat(ctx, h.BucketToken(), o, tokenstore.Beat{Stops: true}); err != nil {
		p.Log.Warnf("the bucket still says that a member is running, which delays a restore by a few minutes: %v", err)
	}

	return err
}

// copyWhileWaiting uses connections of its own, because a Host is not safe for concurrent use.
func (p AtPowerOff) copyWhileWaiting(ctx context.Context, s settings.Settings) (stop func(finishFirst bool)) {
	if p.Last == nil {
		return func(bool) {}
	}
	return copyInBackground(ctx, func(ctx context.Context) error {
		h, err := host.New(s, logging.NewReporter(p.Log), host.Options{})
		if err != nil {
			return err
		}
		defer h.Close()
		return p.Last.Interim(ctx, h)
	}, p.Log)
}

// mayHaveLastCopy reports whether the data could be lost with this host, after its attempt to leave.
func mayHaveLastCopy(o joiner.Observation, hasLeft bool) bool {
	d := o.Disk
	switch {
	case d.MemberID == 0:
		return false
	case hasLeft: // it is not enough that a sound voter remains, because that one may be leaving at the same moment
		return slices.ContainsFunc(o.Clusters, hasCorruptMember)
	case d.Running:
		return true
	}

	wasRemoved := d.Departure != nil || d.Removed
	hasNotServed := d.NeverStarted || d.Recovery.Open()
	othersServe := len(o.Clusters) > 0 && !slices.ContainsFunc(o.Clusters, hasCorruptMember)
	return !wasRemoved && !hasNotServed && !othersServe
}

func hasCorruptMember(c joiner.Cluster) bool {
	return slices.Contains(joiner.Status{Cluster: c}.Alarms(), "CORRUPT")
}

// stopUnit asks etcd to stop cleanly, and does not wait for it. Without systemd, unit is "".
func stopUnit(ctx context.Context, unit, dataDir string) error {
	if unit != "" {
		systemd, err := generator.Connect(ctx)
		if err != nil {
			return err
		}
		defer systemd.Close()
		return systemd.StopNow(ctx, unit)
	}

	if pid := datadir.Process(dataDir); pid != 0 {
		return syscall.Kill(pid, syscall.SIGTERM)
	}

	if d, _ := datadir.Read(dataDir, ""); d.Running {
		return fmt.Errorf("cannot find the process that uses %q", dataDir)
	}

	return nil
}

const (
	// firstCopyAfter is long enough for a host that can leave at once, and leaves most of joiner.PowerOffTime for the upload.
	firstCopyAfter = 4 * time.Second
	copyInterval   = 10 * time.Second
	retryInterval  = 2 * time.Second
)

// copyInBackground calls save at intervals, because the cloud may cut the power long before a host has given up on
// leaving. It does so in the background, so that an upload never delays the removal that preserves the quorum.
//
// The function stop interrupts save, and waits for it. With finishFirst, a running call may finish unless an earlier one
// has succeeded, because there may be no time to upload a large database from the start again.
func copyInBackground(ctx context.Context, save func(context.Context) error, log *logrus.Logger) (stop func(finishFirst bool)) {
	ctx, interrupt := context.WithCancel(ctx)
	waiting, endWait := context.WithCancel(ctx)
	var succeeded atomic.Bool
	done := make(chan struct{})
	go func() {
		defer close(done)
		for pause := firstCopyAfter; ; {
			select {
			case <-waiting.Done():
				return
			case <-time.After(pause):
			}
			if err := save(ctx); err == nil {
				succeeded.Store(true)
				pause = copyInterval
			} else if ctx.Err() == nil {
				log.Warn(err)
				pause = retryInterval
			}
		}
	}()

	return func(finishFirst bool) {
		endWait()
		if finishFirst && !succeeded.Load() {
			<-done
		}
		interrupt()
		<-done
	}
}
