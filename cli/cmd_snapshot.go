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
		Usage:     "save the data of the cluster in a file, and check such files",
		UsageText: "elastic-etcd snapshot COMMAND [options]",
		Description: `A snapshot has all keys at one moment. elastic-etcd restore founds a cluster from one.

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
		Usage:     "save a snapshot of the cluster, and delete old ones",
		UsageText: "elastic-etcd snapshot save [--dir DIR] [--recipient KEY] [--run PROGRAM] " + help.GlobalOptions,
		Description: `It gets the data from a healthy member, checks its hash and every page of the database, and
prints the path of the new file: etcd-TIME-CLUSTER-rREVISION.db. A file with this name is always
complete. Only root can read it: it has all keys, also secrets.

Then it deletes the oldest snapshots of the same cluster. It never deletes other files.

With --recipient, it encrypts the file with age as the data arrives, and the name ends with .db.age.
The host needs only the public key (age1...). Each of several keys can decrypt the file.

With --run, a program gets the path as its only argument, for example to copy the file to another
place. No shell runs it. It may take an hour. With --metrics-dir, the time of its last success
goes to ` + uploadMetricsFile + ` there.

EXAMPLE:
   elastic-etcd snapshot save --run=/usr/local/bin/copy-away

EXIT CODES: 75 if no quorum answers, or there is no room. Also if the program fails: then the
snapshot stays.`,
		Flags:  slices.Concat([]cli.Flag{a.formatFlag()}, cmd.flags(), []cli.Flag{a.unitFlag(), a.configFlag()}),
		Action: a.withReadableConfig(cmd.run),
	})
}

func (cmd *snapshotSaveCmd) flags() []cli.Flag {
	a := cmd.app
	return []cli.Flag{
		&cli.StringFlag{Name: "dir", Destination: &cmd.dir, Value: backup.DefaultDir, Usage: "`directory` of the snapshots", Sources: a.variable("snapshot-dir")},
		&cli.IntFlag{Name: "keep", Destination: &cmd.keep, Value: backup.DefaultKeep, Usage: "`number` of snapshots to keep of this cluster", Sources: a.variable("snapshot-keep")},
		&cli.StringSliceFlag{Name: "recipient", Destination: &cmd.recipients, Usage: "encrypt for this public `key` of age, or the keys in this file; repeat it, or use commas", Sources: a.variable("snapshot-recipient")},
		&cli.StringFlag{Name: "run", Destination: &cmd.program, Usage: "run this program with the path of the new `file`", Sources: a.variable("snapshot-run")},
		a.metricsDirFlag(&cmd.metricsDir),
	}
}

func (cmd *snapshotSaveCmd) run(ctx context.Context, c *cli.Command) error {
	if err := noArguments(c); err != nil {
		return err
	}
	asJSON, err := cmd.wantsJSON()
	if err != nil {
		return err
	}
	log, err := cmd.logger()
	if err != nil {
		return err
	}
	cmd.expectUpload(log)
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
	if program == "" { // a program may need any right
		if err := cmd.confineHost(h, rightsToWatch().AlsoWriting(to.Dir)); err != nil {
			return err
		}
	}
	to.Meter = cmd.meter(h.Reporter.Log)
	saved, err := h.SaveSnapshot(ctx, to)
	if errors.Is(err, fs.ErrPermission) && to.Dir == backup.DefaultDir {
		return exit.Refused(fmt.Errorf("%w: run this as root, or give a directory of your own as --dir", err))
	}
	if err != nil {
		return err
	}
	if err := cmd.print(saved, asJSON); err != nil {
		return err
	}
	if program != "" {
		if err := backup.RunProgram(ctx, program, saved.File, cmd.env, cmd.stderr); err != nil {
			return exit.NotNow(fmt.Errorf("%s is saved, but %s failed: %w", saved.File, program, err))
		}
		cmd.recordUpload(log, time.Now())
	}
	h.RecordSnapshot(ctx)
	return nil
}

// uploadMetricsFile is the file in --metrics-dir that snapshot save writes.
const uploadMetricsFile = "elastic-etcd-upload.prom"

// expectUpload writes the metric before the first upload, so that there is an alert if none ever
// succeeds.
func (cmd *snapshotSaveCmd) expectUpload(log *logrus.Logger) {
	if _, err := os.Stat(filepath.Join(cmd.metricsDir, uploadMetricsFile)); err != nil {
		cmd.recordUpload(log, time.Time{})
	}
}

// recordUpload only warns if it fails, because the snapshot matters more than its metric.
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

// print prints the path, for scripts.
func (cmd *snapshotSaveCmd) print(s backup.Snapshot, asJSON bool) error {
	if asJSON {
		return cmd.showSnapshot(s, true)
	}
	return cmd.deliver("the path of the snapshot", []byte(s.File+"\n"))
}

func snapshotCheckCommand(a *app) *cli.Command {
	return a.command(&cli.Command{
		Name:      "check",
		Usage:     "check that a snapshot is complete, and show what is in it",
		UsageText: "elastic-etcd snapshot check [--identity FILE] [-o text|json] FILE",
		Description: `It compares the content with the hash at the end of the file, and reads every page of the
database. If FILE is a directory, it checks the newest snapshot in it. If it is -, it reads
standard input. A snapshot that is encrypted with age needs --identity.

EXAMPLE:
   elastic-etcd snapshot check /var/backups/etcd

EXIT CODES: 78 if the file is damaged or is not a snapshot, or if no identity decrypts it.`,
		Flags:  []cli.Flag{identityFlag(), a.formatFlag()},
		Action: a.checkSnapshot,

		DisableSliceFlagSeparator: true, // a path may have a comma
	})
}

func identityFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "identity", Usage: "decrypt with a secret key in this `file` of age-keygen; may be repeated"}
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
	s.Stdin, s.TempDir, s.Meter = os.Stdin, a.env.Get("TMPDIR"), a.meter(log)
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
