// Package snapshotsave implements the command snapshot save: it saves a snapshot, copies it off the host, and records
// whether that has succeeded.
package snapshotsave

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

	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/progress"
)

// Command is one invocation of snapshot save.
type Command struct {
	Dir, Bucket, Program, MetricsDir string
	Recipients                       []string
	Keep                             int
	Token                            string // the value of --discovery
	PowersOff                        bool   // save a snapshot even without a quorum
	Env                              environ.Vars
	Stderr                           io.Writer
	Log                              *logrus.Logger

	// Check sets these.
	at             *bucket.Location // nil if there is no upload to a bucket
	trustedProgram string
}

// Check rejects invalid flags. It must be called before Run.
func (c *Command) Check() (err error) {
	c.initUploadMetric()
	if c.Keep < 1 {
		return exit.Usagef("--keep=%d must be at least 1", c.Keep)
	}
	if err := snapfile.Recipients(c.Recipients).Check(); err != nil {
		return err
	}
	if c.at, err = c.destination().Location(); err != nil {
		return err
	}
	c.trustedProgram, err = program.Trusted("--run", c.Program)
	return err
}

// Run saves a snapshot, passes it to the function show, and then uploads it.
func (c *Command) Run(ctx context.Context, h *host.Host, meter *progress.Meter, show func(snapfile.Snapshot) error) error {
	to := backup.Store{Dir: c.Dir, Keep: c.Keep, Recipients: c.Recipients, Meter: meter}
	save := snapshots.Save
	if c.PowersOff {
		save = snapshots.SaveLast
	}
	saved, err := save(ctx, h, to)
	if errors.Is(err, fs.ErrPermission) && to.Dir == backup.DefaultDir {
		return exit.Refused(fmt.Errorf("%w: run this as root, or pass a directory that you can write to as --dir", err))
	}
	if err != nil {
		return err
	}
	if err := show(saved); err != nil {
		return err
	}
	if warning := c.destination().Warning(); warning != "" {
		c.Log.Warn(warning)
	}
	uploadErr := errors.Join(uploadToBucket(ctx, h, c.at, saved, to.Meter), c.runProgram(ctx, c.trustedProgram, saved.File))
	if !saved.WithoutQuorum {
		snapshots.Recorder{Settings: h.Settings, Store: h.Store, Log: h.Reporter.Log}.Record(ctx, h.Last, c.at != nil || c.trustedProgram != "", uploadErr)
	}
	if uploadErr != nil {
		return exit.NotNow(fmt.Errorf("%s was saved, but %w", saved.File, uploadErr))
	}
	c.recordUpload(time.Now())
	return nil
}

func (c *Command) destination() backup.Destination {
	return backup.Destination{Bucket: c.Bucket, Token: c.Token, Encrypted: len(c.Recipients) > 0}
}

// uploadToBucket does nothing if at is nil.
func uploadToBucket(ctx context.Context, h *host.Host, at *bucket.Location, saved snapfile.Snapshot, meter *progress.Meter) error {
	if at == nil {
		return nil
	}
	keys, keysErr := h.Settings.ManifestKeys("")
	remote, _, err := backup.OpenRemote(*at, h.Settings.Bucket, keys)
	var m backup.Manifest
	if err = cmp.Or(keysErr, err); err == nil {
		m, err = remote.Upload(ctx, saved, snapshots.OriginOf(h.Last, *saved.Cluster), meter)
	}
	if err != nil {
		return fmt.Errorf("the bucket did not get it: %w", err)
	}
	h.Reporter.Log.Infof("uploaded %s (%s) to the bucket %s", m.Name, format.Bytes(m.Size), at.Bucket)
	return nil
}

// runProgram does nothing if path is "".
func (c *Command) runProgram(ctx context.Context, path, file string) error {
	if path == "" {
		return nil
	}
	if err := program.Run(ctx, path, file, c.Env, c.Stderr); err != nil {
		return fmt.Errorf("%s failed: %w", path, err)
	}
	return nil
}

// MetricsFile is the file in --metrics-dir that snapshot save writes.
const MetricsFile = "elastic-etcd-upload.prom"

// initUploadMetric creates the metric before the first upload, so that an alert fires even if no upload
// ever succeeds.
func (c *Command) initUploadMetric() {
	if _, err := os.Stat(filepath.Join(c.MetricsDir, MetricsFile)); err != nil {
		c.recordUpload(time.Time{})
	}
}

// recordUpload writes the time of the last successful upload. A failure is only a warning, because the
// snapshot matters more than its metric.
func (c *Command) recordUpload(succeeded time.Time) {
	at, invalid := c.destination().Location()
	shouldUpload := c.Program != "" || at != nil || invalid != nil
	if !shouldUpload || c.MetricsDir == "" {
		return
	}
	if err := render.WriteMetricsFile(c.MetricsDir, MetricsFile, render.UploadMetrics(succeeded)); err != nil {
		c.Log.Warn(err)
	}
}
