package maintain

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	snapshotService = "elastic-etcd-snapshot.service"
	// groupSnapshotAge is how old the last snapshot of an auto-scaling group may get before maintain starts a new one.
	groupSnapshotAge = 24 * time.Hour
	// quickAttempts is how often the service is started for one purpose without a pause.
	quickAttempts = 3
	// snapshotRetry is the pause before each further attempt, so that a lasting failure is not repeated every minute.
	snapshotRetry = 10 * time.Minute
	// backupTimeout limits the wait for the destination of the snapshots.
	backupTimeout = 5 * time.Second
)

// startSnapshot starts the snapshots for which the daily timer would be too late: one for a destination that has none, and
// those of an auto-scaling group, whose hosts may be destroyed before their timer fires at midnight. The daily timer's
// service does the work, because it has the right sandbox, and enough time for an upload.
func startSnapshot(ctx context.Context, r *Run) error {
	if len(statedir.UploadQueueOf(r.Host.Settings().HistoryDir).Names()) > 0 {
		return startUpload(ctx, r)
	}
	if r.Host.Settings().Backup.TimerEnabled.IsZero() {
		return nil
	}

	reason := r.reasonForSnapshot(ctx, r.status())
	if reason == "" {
		return nil
	}

	service, err := r.Unit.Manager.State(ctx, snapshotService)
	if err != nil || !isIdle(service) {
		return err
	}

	attempts := statedir.AttemptsFileOf(r.Host.Settings().HistoryDir)
	purpose := snapshotPurpose(r.observeBackups(ctx, r.status()))
	mayBeQuick := attempts != "" && attempts.Count(purpose) < quickAttempts
	ranRecently := service.MainStarted != 0 && time.Since(service.Since).Abs() < snapshotRetry
	if ranRecently && !mayBeQuick {
		return nil
	}

	return r.Change(fmt.Sprintf("start %s, because %s", snapshotService, reason), func() error {
		err := attempts.Add(purpose)
		if err != nil && ranRecently { // quick attempts that are not counted would never end
			return err
		}
		return r.Unit.Manager.Restart(ctx, snapshotService) // unlike Start, Restart does not wait for the service
	})
}

// startUpload starts the service for the snapshots in its queue, unless that is still busy with an earlier one.
func startUpload(ctx context.Context, r *Run) error {
	service, err := r.Unit.Manager.State(ctx, snapshotService)
	hasJustFailed := service.Active == "failed" && time.Since(service.Since).Abs() < snapshotRetry
	if err != nil || !isIdle(service) || hasJustFailed {
		return err
	}
	return r.Change(fmt.Sprintf("start %s, to upload the snapshot from before a compaction", snapshotService), func() error {
		return r.Unit.Manager.Restart(ctx, snapshotService)
	})
}

// snapshotPurpose returns the key under which attempts are counted. It changes with the destination, the timeline and
// the need for a new signature, because earlier attempts then say nothing about the next one.
func snapshotPurpose(f snapcatalog.BackupFacts) string {
	to := f.Direct
	sum := sha256.Sum256(fmt.Appendln(nil, to.Kind, to.Place, to.PlaceID, to.LacksSignature, f.Timeline.ID))
	return fmt.Sprintf("%x", sum[:8])
}

func (r *Run) backupObserver(s joiner.Status) snapshots.Observer {
	return snapshots.Observer{Settings: r.Host.Settings(), Store: r.Host.Store(s.Cluster.ID), Timeout: backupTimeout}
}

// observeBackups reads the destination once for all tasks.
func (r *Run) observeBackups(ctx context.Context, s joiner.Status) snapcatalog.BackupFacts {
	if r.backups == nil {
		found := r.backupObserver(s).Observe(ctx, s)
		r.backups = &found
	}
	return *r.backups
}

// reasonForSnapshot returns why this host has to save a snapshot now, or "".
func (r *Run) reasonForSnapshot(ctx context.Context, s joiner.Status) string {
	var healthy []joiner.ID
	for _, m := range s.Cluster.Members {
		if s.IsHealthy(m) {
			healthy = append(healthy, m.ID)
		}
	}

	f := r.observeBackups(ctx, s)
	observer := r.backupObserver(s)
	// Direct is what this host has just found at its own destination, and is zero if it has none. Saver chooses the
	// same member on all hosts, so they need no lock.
	if f.Direct.Kind == "" || f.Saver(s.Cluster.Leader, healthy) != s.Self {
		return ""
	}

	failures := snapshots.FailedUploads(ctx, observer.Store, s)
	need := snapshotNeed{BackupFacts: f, group: r.Host.Settings().Policy.Group, alarms: s.Alarms(), anyFailed: len(failures) > 0, local: f.Direct.Newest}
	_, need.ownFailed = failures[s.Self]
	if f.Direct.Kind.IsUpload() {
		need.local = observer.Inspect(ctx, backup.Config{Dir: r.Host.Settings().Backup.Dir}, f.Timeline).Newest
	}

	return need.reason()
}

// snapshotNeed has the facts that decide whether a snapshot is due.
type snapshotNeed struct {
	snapcatalog.BackupFacts
	group                bool
	alarms               []string
	anyFailed, ownFailed bool      // the last upload of any host, and of this one
	local                time.Time // of the newest snapshot in this host's directory
}

func (n snapshotNeed) reason() string {
	newest := n.NewestIn(n.Direct)
	if n.Direct.Error != "" { // the uploads may work all the same
		newest = n.local
	}

	mayFailAgain := n.ownFailed || len(n.alarms) > 0 // with an alarm, a failure cannot be recorded
	switch {
	case slices.Contains(n.alarms, "CORRUPT") && !n.group: // the snapshot might not count, and would then be repeated
		return ""
	case mayFailAgain && !n.group && !n.local.IsZero():
		return "" // each attempt would replace one of the daily snapshots in the directory, so the next one is left to the timer
	case n.group && n.anyFailed:
		return "the upload of a snapshot failed"
	case newest.IsZero(), n.group && n.Now.Sub(newest) > groupSnapshotAge:
		return "the cluster has no recent snapshot"
	case n.Direct.LacksSignature: // after a rotation, the operator must be able to restore with the new secret alone
		return "the newest snapshot is not signed with the new secret"
	}

	return ""
}

func isIdle(service generator.State) bool {
	stopped := service.Active == "inactive" || service.Active == "failed"
	return service.Load == "loaded" && stopped && !service.Queued
}

// keepTimeline writes the timeline again if a client has deleted it. The leader's host also starts one if there has never been
// one, so that even a snapshot that is saved without a quorum has it. This host's etcd user might lack permission to write the
// key, so the task reports neither a write nor a failure of that. It also records the timeline on this host.
func keepTimeline(ctx context.Context, r *Run) error {
	s := r.status()
	keep := r.Host.Settings().KeyCopy().Sync
	if s.Cluster.Leader == s.Self {
		keep = r.Host.Settings().KeyCopy().EnsureTimeline
	}
	timeline, err := keep(ctx, r.Host.Store(s.Cluster.ID), s.Cluster.ID)
	if err != nil {
		r.Host.Log().Debugf("the cluster has no timeline: %v", err)
	}

	if err := r.Host.RecordTimeline(ctx, r.observed().Disk, timeline.ID); err != nil {
		return exit.WriteFailed(fmt.Errorf("record the timeline of this host's member: %w", err))
	}
	return nil
}
