package snapshots

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/fspath"
	"github.com/sttts/elastic-etcd/internal/util/progress"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// Job saves a snapshot, copies it off the host, and records whether that has succeeded. The command snapshot save and its
// timer run it. For a power-off, see Last.
type Job struct {
	backup.Config
	MetricsDir string
	Env        environ.Vars
	Stderr     io.Writer
	Log        *logrus.Logger
	// IsScheduled means that the service runs the job, so nobody is there to repeat it.
	IsScheduled bool
	// IsOneOff means that nothing is known to repeat the job. It then creates no metric, whose age would raise an alert.
	IsOneOff bool

	// Check sets these.
	at             *bucket.Location // nil if there is no upload to a bucket
	trustedProgram string
}

// Check rejects invalid flags. It must be called before Run.
func (j *Job) Check() (err error) {
	j.initUploadMetric()
	if j.Keep < 1 {
		return exit.Usagef("--keep=%d must be at least 1", j.Keep)
	}
	if err := j.Recipients.Check(); err != nil {
		return err
	}
	if j.at, err = j.Location(); err != nil {
		return err
	}
	j.trustedProgram, err = program.Trusted("--run", j.Program)
	return err
}

// Run saves a snapshot, passes it to the function show, and then uploads it.
func (j *Job) Run(ctx context.Context, h *host.Host, meter *progress.Meter, show func(snapfile.Snapshot) error) error {
	if !j.IsScheduled {
		return j.saveAndUpload(ctx, h, meter, show)
	}

	isDone, err := j.uploadQueue(ctx, h, meter)
	if isDone {
		return err
	}
	return cmp.Or(j.saveAndUpload(ctx, h, meter, show), err)
}

func (j *Job) saveAndUpload(ctx context.Context, h *host.Host, meter *progress.Meter, show func(snapfile.Snapshot) error) error {
	to := j.saverOn(h.Settings().Backup)
	to.Meter = meter
	var o joiner.Observation
	saved, err := j.attempt(ctx, func() (saved backup.Saved, err error) {
		saved, o, err = Save(ctx, h, to)
		return saved, err
	})
	if errors.Is(err, fs.ErrPermission) && to.Dir == backup.DefaultDir {
		return exit.Refused(fmt.Errorf("%w: run this as root, or pass a directory that you can write to as --dir", err))
	}

	if err != nil {
		return err
	}

	if err := show(saved.Snapshot); err != nil {
		return err
	}

	return j.Upload(ctx, h, o, saved, meter)
}

// saverOn returns the Saver of the job on a host with these settings.
func (j *Job) saverOn(own backup.Config) backup.Saver {
	if j.IsScheduled {
		return j.Saver()
	}
	besideDaily := !own.TimerEnabled.IsZero() && fspath.IsSameFile(j.Directory(), own.Directory())
	return j.Manual(besideDaily)
}

// The attempts of a scheduled job outlast an election, or the restart of a member.
const (
	scheduledAttempts = 4
	attemptPause      = 5 * time.Second
)

// attempt calls save. A scheduled job repeats that after a temporary failure.
func (j *Job) attempt(ctx context.Context, save func() (backup.Saved, error)) (backup.Saved, error) {
	for attempt := 1; ; attempt++ {
		saved, err := save()
		mayRepeat := j.IsScheduled && attempt < scheduledAttempts && ctx.Err() == nil
		if !mayRepeat || exit.Code(err) != joiner.ExitNotNow {
			return saved, err
		}

		j.Log.Warnf("%v: trying again in %s", err, attemptPause)
		sleep.For(ctx, attemptPause)
	}
}

// Upload copies a snapshot off the host, and records the result.
func (j *Job) Upload(ctx context.Context, h *host.Host, o joiner.Observation, saved backup.Saved, meter *progress.Meter) error {
	if warning := j.Warning(); warning != "" {
		j.Log.Warn(warning)
	}

	var uploadErr error
	if j.leavesHost() {
		uploadErr = ConfirmUploads(ctx, h, o, rollout.ReportTimeout)
	}

	if uploadErr != nil {
		uploadErr = fmt.Errorf("not uploaded: %w", uploadErr)
	} else {
		uploadErr = errors.Join(uploadToBucket(ctx, h, o, j.at, saved, meter), j.runProgram(ctx, saved.File))
	}

	if saved.Manifest.Quorum {
		Recorder{Settings: h.Settings(), Store: h.Store, Log: h.Log()}.Record(ctx, o, j.leavesHost(), uploadErr)
	}

	if uploadErr != nil {
		failed := fmt.Errorf("%s was saved, but %w", saved.File, uploadErr)
		if j.CheckProgram() != nil {
			return exit.Refused(failed)
		}
		return exit.NotNow(failed)
	}

	j.recordUpload(time.Now())
	return nil
}

func (j *Job) leavesHost() bool { return j.at != nil || j.trustedProgram != "" }

// bucketAt returns a destination that signs with this host's secrets.
func bucketAt(at bucket.Location, s settings.Settings) (d backup.Destination, err error) {
	if d.Keys, err = s.ManifestKeys(""); err != nil {
		return d, err
	}
	d.Store, _, err = backup.OpenBucket(at, s.Bucket)
	return d, err
}

// uploadToBucket does nothing if at is nil.
func uploadToBucket(ctx context.Context, h *host.Host, o joiner.Observation, at *bucket.Location, saved backup.Saved, meter *progress.Meter) error {
	if at == nil {
		return nil
	}

	remote, err := bucketAt(*at, h.Settings())
	var m backup.Manifest
	if err == nil {
		saved.Manifest.Origin = OriginOf(o, *saved.Cluster)
		m, err = remote.Upload(ctx, saved, meter)
	}

	if err != nil {
		return fmt.Errorf("the bucket did not get it: %w", err)
	}

	h.Log().Infof("uploaded %s (%s) to the bucket %s", m.Name, format.Bytes(m.Size), at.Bucket)
	return nil
}

// runProgram does nothing if there is none. A missing recipient fails here and not in Check, so that the host still has
// its own snapshot.
func (j *Job) runProgram(ctx context.Context, file string) error {
	if j.trustedProgram == "" {
		return nil
	}
	if err := j.CheckProgram(); err != nil {
		return err
	}
	if err := program.Run(ctx, j.trustedProgram, file, j.Env, j.Stderr); err != nil {
		return fmt.Errorf("%s failed: %w", j.trustedProgram, err)
	}
	return nil
}

// MetricsFile is the file in --metrics-dir that snapshot save writes.
const MetricsFile = statedir.UploadMetrics

// initUploadMetric creates the metric before the first upload, so that an alert fires even if no upload
// ever succeeds. It removes the metric if neither this run nor the host's configuration asks for uploads any more.
func (j *Job) initUploadMetric() {
	if j.MetricsDir == "" {
		return
	}

	file := filepath.Join(j.MetricsDir, MetricsFile)
	if _, err := os.Stat(file); err != nil {
		j.recordUpload(time.Time{})
		return
	}

	if isMeantToUpload(j.Config) || isMeantToUpload(backup.ReadConfig(j.Env)) {
		return
	}

	if err := atomicfile.Remove(file); err != nil {
		j.Log.Warn(err)
	}
}

// isMeantToUpload is also true if the settings are wrong or incomplete.
func isMeantToUpload(to backup.Config) bool {
	_, invalid := to.Location()
	return to.Uploads() || to.Program != "" || invalid != nil || to.Warning() != ""
}

// recordUpload writes the time of the last successful upload. A failure is only a warning, because the
// snapshot matters more than its metric.
func (j *Job) recordUpload(succeeded time.Time) {
	at, invalid := j.Location()
	shouldUpload := j.Program != "" || at != nil || invalid != nil
	if !shouldUpload || j.MetricsDir == "" {
		return
	}
	if _, err := os.Stat(filepath.Join(j.MetricsDir, MetricsFile)); err != nil && j.IsOneOff {
		return
	}
	if err := render.WriteMetricsFile(j.MetricsDir, MetricsFile, render.UploadMetrics(succeeded)); err != nil {
		j.Log.Warn(err)
	}
}

// CheckDisk fails if the disk of the directory is not mounted, because the snapshot would end up on the disk below the mount
// point. It only warns if a bucket gets the snapshot. Call it after Check.
func (j *Job) CheckDisk(ctx context.Context, t *etcdunit.Target) error {
	dir, _ := filepath.Abs(j.Dir)
	_, _ = os.ReadDir(dir) // triggers an automount
	err := t.CheckDisk(ctx, dir)
	if err == nil {
		return nil
	}
	if j.at == nil {
		return exit.NotNow(err)
	}
	j.Log.Warn(err)
	return nil
}
