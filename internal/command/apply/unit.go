package apply

import (
	"context"
	"errors"
	"syscall"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/start"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Unit is the start.Destination that writes a drop-in for etcd's unit.
type Unit struct {
	Next *etcdunit.Start

	hasBackstop bool
}

// CheckWritable implements start.Destination.
func (u Unit) CheckWritable(s settings.Settings) error {
	if err := u.Next.CheckDeliverable(s.BootstrapConfig()); err != nil {
		return err
	}
	return s.CheckWrapper()
}

// CheckProxy implements start.Destination.
func (u Unit) CheckProxy(ctx context.Context, s settings.Settings, peerURLs []string) (isGuess bool, err error) {
	return false, u.Next.CheckProxyTo(ctx, s.PeerProxy, peerURLs)
}

// Deliver implements start.Destination. It also records with which binary and settings the unit starts.
func (u Unit) Deliver(ctx context.Context, h *host.Host, d start.Decision) error {
	t, o, config := u.Next, d.Observation, *d.Plan.Config
	t.Etcd.Release = o.EtcdRelease
	t.Etcd.Binary = h.Etcd().Chosen.Etcd

	proxy := t.PlanProxy(ctx, h.Settings(), o, config)
	if proxy.Warning != "" {
		h.Log().Warn(proxy.Warning)
	}
	t.NoProxy = proxy.NoProxy

	if err := t.Unit.MarkWiring(t.HostRoot); err != nil {
		h.Log().Debugf("the drop-ins will outlive the configuration until the next boot: %v", err)
	}

	t.ReloadTimeout = max(h.Settings().Timeout-time.Since(d.Began), etcdunit.MinReloadTimeout)
	notWritten := t.Write(ctx, config, h.Log().Infof)
	hasIdleData := o.Disk.State == joiner.DiskData && !o.Disk.Running
	resumesAnyway := isOwnFailure(notWritten) && ctx.Err() == nil && hasIdleData && t.ResumesAsLoaded(ctx, config)
	if notWritten != nil && !resumesAnyway {
		return notWritten
	}

	if err := u.recordForBackstop(h.Settings(), o.EtcdVersion); err != nil {
		h.Log().Warnf("the backstop of %s will not know of this decision: %v", t.Name, err)
	}

	if resumesAnyway { // the start is not recorded, so status shows that a restart is due if the settings differ
		h.Log().Warnf("etcd resumes with the settings that systemd has loaded, because they cannot be updated: %v", notWritten)
		return nil
	}

	if !o.Disk.Running {
		h.RecordEtcd(o)
	}
	recordStart(h, t.Target, o.Disk, config.More)
	startShutdownUnits(ctx, h.Log(), t.Target)
	return nil
}

// isOwnFailure reports whether a file could not be written, or systemd has not reloaded. Any other error of a delivery
// is a refusal, because etcd would start with the wrong settings.
func isOwnFailure(err error) bool {
	_, isFromKernel := errors.AsType[syscall.Errno](err)
	return err != nil && (isFromKernel || exit.Code(err) != joiner.ExitNeedsHuman)
}

func (u Unit) recordForBackstop(s settings.Settings, etcd joiner.Version) error {
	switch files := permitFiles(u.Next.Name); {
	case u.Next.Wiring == etcdunit.ByBackstop:
		return files.recordOwnDecision()
	case u.hasBackstop:
		return files.grant(s, etcd)
	}
	return nil
}

// recordStart saves the settings of this start, so that later commands can tell whether a restart would
// change anything, and uses up those that config set has left for it. It does nothing if the unit will not start after this
// decision.
func recordStart(h *host.Host, t *etcdunit.Target, d joiner.Disk, derived []joiner.Setting) {
	if !t.StartFollows(d.Running) {
		return
	}

	s := h.Settings()
	if err := s.Cluster.File.ClearPending(); err != nil {
		h.Log().Warnf("if etcd fails with the new settings of config set, its next start uses them again: %v", err)
	}

	// From now on, repeating an interrupted restore would discard writes.
	if err := statedir.JobFileOf(t.HostRoot).Finish("restore"); err != nil {
		h.Log().Warnf("status may still show an earlier restore as unfinished: %v", err)
	}

	s.Etcd, s.Derived = h.Etcd().Source, derived // a bootstrap may have added the default compaction
	if err := restart.RecordStart(s, t); err != nil {
		h.Log().Warnf("status will not be able to show whether this etcd needs a restart: %v", err)
	}
}

// startShutdownUnits starts the units that act at a shutdown before etcd runs. A failure does not keep etcd down, and
// systemd then starts them after etcd.
func startShutdownUnits(ctx context.Context, log *logrus.Logger, t *etcdunit.Target) {
	if t.Manager == nil {
		return
	}
	if err := t.Manager.StartShutdownUnits(ctx); err != nil {
		log.Warnf("if this host shuts down before etcd has started, it may neither take the restart lock nor leave the cluster: %v", err)
	}
}
