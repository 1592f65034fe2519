package snapshots

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapdir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Replaced is the data that this host's member had before a recovery or a restore.
//
// Both end its timeline, whose last revisions the timer may not have saved yet. Those get a snapshot outside of the
// ring, of the same kind as before a compaction by elastic-etcd. That needs neither a ring nor the right to write to
// it, and cannot harm a ring that is ahead of this member.
type Replaced struct {
	Host      *host.Host
	Unit      *etcdunit.Target
	Observed  joiner.Observation // its Disk has the IDs of the data
	LastWrite time.Time          // when etcd last wrote to the data
	Dir       string             // a copy or an archive of the directory member
	// WasOutvoted is set if the host's verdict had outvoted the data before a recovery ended it.
	WasOutvoted bool
	// Restored is the timeline that a restore has started. It is zero after a recovery.
	Restored snapcatalog.Timeline
}

const (
	// A snapshot gets replacedTimeout, and another second for each replacedRate bytes.
	replacedTimeout = 15 * time.Second
	replacedRate    = 10_000_000
	// replacedListTimeout is short, because a needless snapshot does no harm.
	replacedListTimeout = 5 * time.Second
)

// Save saves the data unless the backups have all its revisions. It takes a limited time, and only warns of a failure.
func (r Replaced) Save(ctx context.Context) {
	config := r.Host.Settings().Backup
	_, savesFrequently := config.Schedule()
	hasBackups := savesFrequently || config.Dir != "" || config.URL() != "" || !config.TimerEnabled.IsZero()
	if _, err := os.Stat(r.Dir); err != nil || !hasBackups { // the operator deletes the copy in the end
		return
	}

	err := r.withCopy(func(m backup.Member, c backup.Copy) error { return r.saveIfMissing(ctx, m, c) })
	if err == nil {
		return
	}

	hint := advice.Of("to save them, fix the cause and run the same command again, before you delete %s", r.Dir)
	if r.isOfRestore() { // the same command may restore again, and lose the writes since
		hint = advice.Of("if you may need them, keep %s", r.Dir)
	}
	logrole.Warn(r.Host.Log(), advice.Warning{Text: err.Error(), Hint: hint})
}

func (r Replaced) isOfRestore() bool { return r.Restored.ID != "" }

// revisions is what messages call the revisions that are saved.
func (r Replaced) revisions() string {
	if r.isOfRestore() {
		return "the last revisions from before the restore"
	}
	return "the last revisions from before the recovery"
}

// withCopy opens the data through a link, because a backup.Member reads only a directory with the name member.
func (r Replaced) withCopy(use func(backup.Member, backup.Copy) error) error {
	target, err := filepath.Abs(r.Dir)
	if err != nil {
		return r.errUnsaved(err)
	}
	dataDir, err := os.MkdirTemp(memoryDir, "elastic-etcd-") // a disk may be full
	if err != nil {
		return r.errUnsaved(err)
	}
	defer os.RemoveAll(dataDir)
	if err := os.Symlink(target, filepath.Join(dataDir, "member")); err != nil {
		return r.errUnsaved(err)
	}

	// The status has no quorum, because none has confirmed this data.
	d := r.Observed.Disk
	member := backup.Member{DataDir: dataDir, ID: d.MemberID, Origin: OriginOf(r.Observed, d.ClusterID)}
	member.Status.Cluster = joiner.Cluster{ID: d.ClusterID, Members: d.Members}
	member.LastWrite = r.LastWrite

	var useErr error
	if err := member.WhileStopped(func(c backup.Copy) error { useErr = use(member, c); return nil }); err != nil {
		return r.errUnsaved(err)
	}
	return useErr
}

func (r Replaced) errUnsaved(cause error) error {
	return fmt.Errorf("the backups may lack %s: %w", r.revisions(), cause)
}

func (r Replaced) saveIfMissing(ctx context.Context, m backup.Member, c backup.Copy) error {
	s := r.Host.Settings()
	if r.isOfRestore() && !r.Restored.HasReplaced(c.Manifest.Timeline.ID) {
		return nil // nothing would keep a later restore from taking that snapshot for the latest
	}

	limit := replacedTimeout + time.Duration(c.Manifest.Size/replacedRate)*time.Second
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	done := "the cluster serves again"
	if r.isOfRestore() {
		done = "the snapshot is restored"
	}
	logrole.Activity.In(r.Host.Log()).Infof("%s; backing up %s, for at most %s (Ctrl-C is safe)",
		done, r.revisions(), limit)

	if wasNeverUsed(c) || r.savedRevision(ctx, c.Manifest.Timeline) >= c.Manifest.Revision {
		return nil
	}

	history, _ := m.History() // the Saver also looks at the last file
	switch {
	case history.Encrypted && !s.Backup.Encrypts():
		return r.errUnsaved(backup.ErrLacksRecipient)
	case r.WasOutvoted || host.IsOutvoted(s.HistoryDir, r.Observed.Disk):
		r.Host.Log().Warn(r.errUnsaved(errors.New("this host's data differed from that of the other members")))
		return nil
	}

	job := &Job{Config: s.Backup, Log: r.Host.Log()}
	job.Dir = job.Directory()
	var uploadErr error
	job.at, uploadErr = job.Location()
	fileErr := inParallel(
		func() error { return r.saveFile(ctx, *job, c, limit) },
		func() error { uploadErr = errors.Join(uploadErr, r.upload(ctx, job, c, limit)); return nil },
	)

	// A restore looks in the bucket first, and then in this host's directory.
	switch isUploaded := job.at != nil && uploadErr == nil; {
	case isUploaded || (fileErr == nil && uploadErr == nil):
		return nil
	case fileErr == nil:
		return fmt.Errorf("only this host has %s, up to %d: %w", r.revisions(), c.Manifest.Revision, uploadErr)
	case uploadErr != nil:
		return r.errUnsaved(fmt.Errorf("%w; %w", fileErr, uploadErr))
	}
	return r.errUnsaved(fileErr)
}

// savedRevision returns how far the backups of a timeline reach, or 0 if that is unknown.
func (r Replaced) savedRevision(ctx context.Context, t snapcatalog.Timeline) int64 {
	s := r.Host.Settings()
	listing, _ := inTime(ctx, replacedListTimeout, func(ctx context.Context) (_ backup.Listing, err error) {
		store, err := backup.OpenStore(s.Backup.WriteTo(), s.Bucket)
		if err != nil {
			return backup.Listing{}, err
		}
		return backup.CatalogOf(store, s.SigningKeys()).ListReadable(ctx)
	})

	saved := snapcatalog.HistoryOf(listing.WithSubstitutes().ForRules().Entries, t).Entries
	if len(saved) == 0 || t.ID == "" { // snapshots without a timeline may be of an earlier cluster with the same ID
		return 0
	}
	return saved[len(saved)-1].Revision
}

func (r Replaced) saveFile(ctx context.Context, job Job, c backup.Copy, limit time.Duration) error {
	job.at = nil // so that a missing disk is an error
	to := job.BeforeCompaction()
	to.DataDir = r.Host.Settings().Policy.DataDir
	saved, err := inTime(ctx, limit, func(ctx context.Context) (_ backup.Saved, err error) {
		if err := job.CheckDisk(ctx, r.Unit); err != nil {
			return backup.Saved{}, err
		}
		if err := CreateDir(to.Dir); err != nil {
			return backup.Saved{}, err
		}
		if err := r.recordRestore(ctx, to.Dir); err != nil {
			return backup.Saved{}, err
		}

		// The recovered cluster may be saving its first snapshot.
		for ; ; sleep.For(ctx, retryPause) {
			saved, err := to.SaveCopy(ctx, c)
			if !errors.Is(err, snapdir.ErrBusy) || ctx.Err() != nil {
				return saved, err
			}
		}
	})
	// An error that comes with a file only says that older snapshots were not deleted.
	if saved.File == "" {
		return fmt.Errorf("%s: %w", to.Dir, err)
	}

	logrole.Detail.In(r.Host.Log()).Infof("saved %s in %s", r.revisions(), saved.File)
	return nil
}

// recordRestore precedes the snapshot in a directory or a bucket. The operator has passed its revisions over, so a
// later restore must not take them for the latest data.
func (r Replaced) recordRestore(ctx context.Context, at string) error {
	if !r.isOfRestore() {
		return nil
	}

	s := r.Host.Settings()
	store, err := backup.OpenStore(at, s.Bucket)
	if err != nil {
		return err
	}
	return backup.RecordFork(ctx, store, s.SigningKeys(), r.Restored)
}

// upload does nothing without a bucket.
func (r Replaced) upload(ctx context.Context, job *Job, c backup.Copy, limit time.Duration) error {
	if job.at == nil {
		return nil
	}

	_, err := inTime(ctx, limit, func(ctx context.Context) (_ struct{}, err error) {
		if err := ConfirmUploads(ctx, r.Host, r.Observed, 0); err != nil {
			return struct{}{}, err
		}
		if err := r.recordRestore(ctx, job.URL()); err != nil {
			return struct{}{}, err
		}
		return struct{}{}, (&Last{Job: job}).upload(ctx, r.Host.Settings(), c, time.Time{})
	})
	if err != nil {
		return fmt.Errorf("the bucket %s: %w", job.at.Bucket, err)
	}
	return nil
}
