package maintain

import (
	"context"
	"fmt"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/joiner"
)

// NoSpace has the options of maintain --nospace.
type NoSpace struct {
	AssumeRoom bool          // the operator has checked the free space on the other hosts
	Job        snapshots.Job // has this host's settings for snapshots
	Meter      *progress.Meter
	// Consent shows a text, and returns nil if the operator agrees to the question.
	Consent func(ctx context.Context, preview output.Result, question string) error
}

// history keeps the revisions that a compaction discards.
type history interface {
	// keep returns the revision to compact to, which is at most the current one.
	keep(ctx context.Context, cluster joiner.ID, current int64) (int64, error)
}

// historySaver implements history with a snapshot.
type historySaver struct {
	*Run
	NoSpace
	saved   backup.Saved // zero unless this run has saved one
	failure error        // why it has not
}

func (s *historySaver) keep(ctx context.Context, cluster joiner.ID, current int64) (int64, error) {
	revision, err := s.save(ctx, cluster, current)
	if err == nil || ctx.Err() != nil {
		return revision, err
	}
	s.failure = exit.Errorf("the history is not compacted, because no snapshot has it: %w", err)
	return current, s.Consent(ctx, previewOfLoss(err, current), "Compact without a snapshot?")
}

// directoryTimeout keeps a dead network file system from blocking the rescue of a cluster.
const directoryTimeout = 30 * time.Second

func (s *historySaver) save(ctx context.Context, cluster joiner.ID, current int64) (int64, error) {
	to := s.Job.BeforeCompaction()
	to.Meter = s.Meter
	limited, cancel := context.WithTimeoutCause(ctx, directoryTimeout, fmt.Errorf("%s does not respond", to.Dir))
	defer cancel()

	latest, err := exit.RunInterruptibly(limited, func() (snapdir.Name, error) {
		latest, _ := snapdir.Latest(to.Dir, cluster) // triggers an automount
		return latest, s.Unit.CheckDisk(limited, to.Dir)
	})
	if err != nil {
		return 0, err
	}

	earlier, _ := backup.ReadHistory(ctx, s.Host.Store(cluster)) // a user who may not read it gets no snapshot either
	switch {
	case latest.Revision == current && time.Since(latest.At).Abs() < time.Hour: // an old one may be of another timeline
		s.Host.Log().Infof("the snapshot %s already has the revisions up to %d", latest, current)
		return current, nil
	case earlier.Encrypted && !s.Job.Encrypts():
		return 0, backup.ErrLacksRecipient
	case s.DryRun:
		s.RecordAction("save a snapshot in %s", to.Dir)
		return current, nil
	}

	if s.saved, s.latest, err = snapshots.Save(ctx, s.Host, to); err != nil {
		return 0, err
	}

	s.RecordAction("save the snapshot %s", s.saved.File)
	return min(current, s.saved.Revision), nil // the member that has sent it may lag
}

// queueUpload leaves the upload of the timer's snapshot to the task "snapshot", which does not wait for it.
func (s *historySaver) queueUpload() {
	if s.saved.File == "" || (!s.Job.Uploads() && s.Job.Program == "") {
		return
	}
	if err := statedir.UploadQueueOf(s.Host.Settings().HistoryDir).Add(s.saved.Manifest.Name); err != nil {
		s.Host.Log().Warnf("only this host has the snapshot with the old revisions: %v", err)
	}
}

// upload is for maintain --nospace. It runs last, because clients cannot write until the alarm is cleared.
func (s *historySaver) upload(ctx context.Context) {
	if s.saved.File == "" {
		return
	}

	err := s.Job.Check()
	if err == nil && s.Job.Uploads() {
		err = s.Job.Upload(ctx, s.Host, s.latest, s.saved, s.Meter)
	}
	if err != nil {
		s.Host.Log().Warnf("only this host has the snapshot with the old revisions: %v", err)
	}
}
