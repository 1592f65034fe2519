package maintain

import (
	"context"
	"fmt"
	"regexp"

	"github.com/sttts/elastic-etcd/internal/ops/clusterconfexec"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/ops/upgrade"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/hostinfo"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// recordSample adds a health sample to the history that doctor analyzes. That happens in every run, so it is not
// reported as an action.
func recordSample(ctx context.Context, r *Run) error {
	r.Host.Health().RecordSample(ctx, r.observed())
	return nil
}

// recordPeers saves the members' addresses for a start without data. That is routine, and is not reported as an action.
func recordPeers(_ context.Context, r *Run) error {
	r.Host.RecordPeers(r.latest)
	return nil
}

// syncSettings keeps this host's copy of the cluster's settings, and its report of them, up to date.
func syncSettings(ctx context.Context, r *Run) error {
	member := clusterconfexec.Member{Host: r.Host, Unit: r.Unit}
	if !member.SharesSettings() {
		return nil
	}
	actions, err := member.Sync(ctx, r.status(), clusterconfexec.SyncOptions{DryRun: r.DryRun})
	for _, action := range actions {
		r.RecordAction("%s", action)
	}
	return err
}

// publishHostInfo updates this host's host info, the key in which a host publishes its version and its state for the
// other hosts. The key is only informational, and this host's etcd user might lack permission to write it, so the task
// reports neither a write nor a failure.
func publishHostInfo(ctx context.Context, r *Run) error {
	h := r.Host
	s := r.status()

	info := hostinfo.Info{
		Version:         r.Version,
		RolloutProtocol: hostinfo.Protocol,
		SegmentFormat:   backup.SegmentFormat,
		ReadsBridges:    true,
		Restart:         restart.Reasons(ctx, h, r.Unit, r.latest),
		Size:            max(h.Settings().Policy.Size, 0),
		BalancerName:    h.Settings().BalancerName,
	}
	backups := r.observeBackups(ctx, s)
	next := func(before hostinfo.Info) hostinfo.Info {
		info.Host = risk.CollectHostInfo(ctx, h.Settings(), r.Unit, s, backups.Timeline, before.Host)
		info.Backup = reportToPublish(before.Backup, backups.Direct)
		return info
	}

	if err := hostinfo.Publish(ctx, h.Store(s.Cluster.ID), s.Cluster.Members, s.Self, next); err != nil {
		h.Log().Debugf("the host info of this host was not updated: %v", err)
	}

	return nil
}

var numbers = regexp.MustCompile(`[0-9]+`)

// reportToPublish avoids a write every minute: it keeps a window that has hardly moved, and the text of an error in which only
// numbers such as ports have changed.
func reportToPublish(before, now snapcatalog.BackupReport) snapcatalog.BackupReport {
	if now.Kind == "" {
		return before
	}

	if now.Frequent.Began.Equal(before.Frequent.Began) && now.Frequent.Window.Resembles(before.Frequent.Window) {
		now.Frequent.Window = before.Frequent.Window
	}

	gist := func(text string) string { return fmt.Sprintf("%.120s", numbers.ReplaceAllString(text, "0")) }
	if gist(before.Error) == gist(now.Error) {
		now.Error = before.Error
	}
	if gist(before.Frequent.Cause) == gist(now.Frequent.Cause) {
		now.Frequent.Cause = before.Frequent.Cause
	}

	return now
}

// publishReadiness publishes whether this member's data is ready for the next minor version, so that the hosts of an
// auto-scaling group can upgrade the cluster when they boot from a newer image. The write is routine, and is not
// reported as an action.
func publishReadiness(ctx context.Context, r *Run) error {
	s := r.status()
	readiness := upgrade.ReadinessOn(r.Host, s)
	if !readiness.IsDue(ctx) {
		return nil
	}

	forced, err := readiness.Publish(ctx)
	if err != nil {
		return exit.NotNow(err)
	}

	if forced {
		r.RecordAction("make etcd save a raft snapshot, so that hosts with etcd %s can join", s.Cluster.Version.Next())
	}

	return nil
}
