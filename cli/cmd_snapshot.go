package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

func snapshotCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "snapshot",
		Usage:     "save a backup of the cluster's data, or check one",
		UsageText: "elastic-etcd snapshot COMMAND [options]",
		Description: `A snapshot contains all keys at one point in time. elastic-etcd restore bootstraps a new cluster
from a snapshot.

EXAMPLE:
   elastic-etcd snapshot save && elastic-etcd snapshot check /var/backups/etcd`,
		Commands: []*cli.Command{snapshotSaveCommand(a), snapshotCheckCommand(a)},
		Action:   needsCommand,
	})
}

type snapshotSaveCmd struct {
	*app
	dir, program, metricsDir string
	recipients               []string
	keep                     int
}

func snapshotSaveCommand(a *app) *cli.Command {
	cmd := &snapshotSaveCmd{app: a}
	return a.command(&cli.Command{
		Name:      "save",
		Usage:     "save a snapshot of the cluster, and delete old snapshots",
		UsageText: "elastic-etcd snapshot save [--dir DIR] [--recipient KEY] [--run PROGRAM] " + help.GlobalOptions,
		Description: `Downloads the data from a healthy member, verifies its hash and every database page, and prints
the path of the new file, etcd-TIME-CLUSTER-rREVISION.db. A file with such a name is always
complete. Only root can read it, because it contains all keys, including any secrets.

It then deletes the oldest snapshots of the same cluster. It never deletes other files.

With --recipient, the data is encrypted with age as it arrives, and the file name ends in
.db.age. The host needs only the public key (age1...). If you pass several public keys, any one
of their private keys can decrypt the file.

With --run, a program is run with the path as its only argument, for example to copy the file
off the host. It is run without a shell, and has a time limit of one hour. With --metrics-dir,
the time of its last success is written to ` + uploadMetricsFile + ` in that directory.

EXAMPLE:
   elastic-etcd snapshot save --run=/usr/local/bin/copy-away

EXIT STATUS:
   75   no quorum responds, the disk is full, or the program of --run failed; in the last case,
        the snapshot is kept`,
		Flags:  slices.Concat([]cli.Flag{a.formatFlag()}, cmd.flags(), []cli.Flag{a.unitFlag(), a.configFlag()}),
		Action: a.withReadableConfig(a.withTextOrJSON(cmd.run)),
	})
}

func (cmd *snapshotSaveCmd) flags() []cli.Flag {
	a := cmd.app
	return []cli.Flag{
		&cli.StringFlag{Name: "dir", Destination: &cmd.dir, Value: backup.DefaultDir, Usage: "`directory` of the snapshots", Sources: a.variable("snapshot-dir")},
		&cli.IntFlag{Name: "keep", Destination: &cmd.keep, Value: backup.DefaultKeep, Usage: "`number` of this cluster's snapshots to keep", Sources: a.variable("snapshot-keep")},
		&cli.StringSliceFlag{Name: "recipient", Destination: &cmd.recipients, Usage: "encrypt to this age public `key`, or to the keys in this file; repeat the flag or use commas for several", Sources: a.variable("snapshot-recipient")},
		&cli.StringFlag{Name: "run", Destination: &cmd.program, Usage: "run this executable `file` with the path of the new snapshot as its argument", Sources: a.variable("snapshot-run")},
		a.metricsDirFlag(&cmd.metricsDir),
	}
}

func (cmd *snapshotSaveCmd) run(ctx context.Context, _ *cli.Command, asJSON bool) error {
	log, err := cmd.logger()
	if err != nil {
		return err
	}
	cmd.initUploadMetric(log)
	to := backup.Store{Dir: cmd.dir, Keep: cmd.keep, Recipients: cmd.recipients}
	if to.Keep < 1 {
		return exit.Usagef("--keep=%d must be at least 1", to.Keep)
	}
	if err := to.Recipients.Check(); err != nil {
		return err
	}
	program, err := backup.TrustedProgram("--run", cmd.program)
	if err != nil {
		return err
	}
	h, err := cmd.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()
	if program == "" { // the program of --run may need any access, so it gets no sandbox
		if err := cmd.confineHost(h, rightsToReadAll().AlsoWriting(to.Dir)); err != nil {
			return err
		}
	}
	to.Meter = cmd.progressMeter(h.Reporter.Log)
	saved, err := h.SaveSnapshot(ctx, to)
	if errors.Is(err, fs.ErrPermission) && to.Dir == backup.DefaultDir {
		return exit.Refused(fmt.Errorf("%w: run this as root, or pass a directory that you can write to as --dir", err))
	}
	if err != nil {
		return err
	}
	if err := cmd.print(saved, asJSON); err != nil {
		return err
	}
	if program != "" {
		if err := backup.RunProgram(ctx, program, saved.File, cmd.env, cmd.stderr); err != nil {
			return exit.NotNow(fmt.Errorf("%s was saved, but %s failed: %w", saved.File, program, err))
		}
		cmd.recordUpload(log, time.Now())
	}
	h.RecordSnapshot(ctx)
	return nil
}

// uploadMetricsFile is the file in --metrics-dir that snapshot save writes.
const uploadMetricsFile = "elastic-etcd-upload.prom"

// initUploadMetric creates the metric before the first upload, so that an alert fires even if no upload
// ever succeeds.
func (cmd *snapshotSaveCmd) initUploadMetric(log *logrus.Logger) {
	if _, err := os.Stat(filepath.Join(cmd.metricsDir, uploadMetricsFile)); err != nil {
		cmd.recordUpload(log, time.Time{})
	}
}

// recordUpload writes the time of the last successful upload. A failure is only a warning, because the
// snapshot matters more than its metric.
func (cmd *snapshotSaveCmd) recordUpload(log *logrus.Logger, succeeded time.Time) {
	if cmd.program == "" || cmd.metricsDir == "" {
		return
	}
	text, err := render.MetricsText(render.UploadMetrics(succeeded))
	if err == nil {
		err = writeMetrics(cmd.metricsDir, uploadMetricsFile, text)
	}
	if err != nil {
		log.Warn(err)
	}
}

// print prints the result of snapshot save. As text, that is only the path of the file, so that scripts
// can use it.
func (cmd *snapshotSaveCmd) print(s backup.Snapshot, asJSON bool) error {
	if asJSON {
		return cmd.showSnapshot(s, true)
	}
	return cmd.deliver("the path of the snapshot", []byte(s.File+"\n"))
}

func snapshotCheckCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "check",
		Usage:     "check that a snapshot is intact, and show what it contains",
		UsageText: "elastic-etcd snapshot check [--identity FILE] [-o text|json] FILE",
		Description: `Verifies the contents against the hash at the end of the file, and reads every database page.

If FILE is a directory, the newest snapshot in it is checked. If FILE is -, the snapshot is read
from standard input. For a snapshot that is encrypted with age, pass --identity.

EXAMPLE:
   elastic-etcd snapshot check /var/backups/etcd

EXIT STATUS:
   78   the file is damaged, is not a snapshot, or cannot be decrypted with any of the identities`,
		Flags:  []cli.Flag{identityFlag(), a.formatFlag()},
		Action: a.checkSnapshot,

		DisableSliceFlagSeparator: true, // a path may contain a comma
	})
}

func identityFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "identity", Usage: "decrypt with a private key from this `file`, as written by age-keygen; can be repeated"}
}

// snapshotSource returns the snapshot that the argument and --identity name.
func (a *app) snapshotSource(c *cli.Command) (s backup.Source, err error) {
	if s.Path, err = argument(c, "file or directory"); err != nil {
		return s, err
	}
	log, err := a.logger()
	if err != nil {
		return s, err
	}
	s.Stdin, s.TempDir, s.Meter = os.Stdin, a.env.Get("TMPDIR"), a.progressMeter(log)
	s.Identities, err = backup.ReadIdentities(c.StringSlice("identity"))
	return s, err
}

func (a *app) checkSnapshot(ctx context.Context, c *cli.Command) error {
	source, err := a.snapshotSource(c)
	if err != nil {
		return err
	}
	asJSON, err := a.wantsJSON()
	if err != nil {
		return err
	}
	s, err := source.Check(ctx)
	if err != nil {
		return err
	}
	return a.showSnapshot(s, asJSON)
}

func (a *app) showSnapshot(s backup.Snapshot, asJSON bool) error {
	write := backup.WriteText
	if asJSON {
		write = func(w io.Writer, s backup.Snapshot) error { return format.WriteJSON(w, s) }
	}
	if err := write(a.stdout, s); err != nil {
		return exit.WriteFailed(fmt.Errorf("write the result: %w", err))
	}
	return nil
}
