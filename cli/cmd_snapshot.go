package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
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
	dir, bucket, program, metricsDir string
	recipients                       []string
	keep                             int
	powersOff                        bool // save a snapshot even without a quorum
}

func snapshotSaveCommand(a *app) *cli.Command {
	cmd := &snapshotSaveCmd{app: a}
	return a.command(&cli.Command{
		Name:      "save",
		Usage:     "save a snapshot of the cluster, and delete old snapshots",
		UsageText: "elastic-etcd snapshot save [--dir DIR] [--recipient KEY] [--bucket URL] " + help.GlobalOptions,
		Description: `Downloads the data from a healthy member, verifies its hash and every database page, and prints
the path of the new file, etcd-TIME-CLUSTER-rREVISION.db. A file with such a name is always
complete. Only root can read it, because it contains all keys, including any secrets.

It then deletes the oldest snapshots of the same cluster. It never deletes other files.

With --recipient, the data is encrypted with age as it arrives, and the file name ends in
.db.age. The host needs only the public key (age1...). If you pass several public keys, any one
of their private keys can decrypt the file.

An encrypted snapshot is then uploaded to URL/snapshots/, where URL is --bucket, or else
--discovery if that is a token in a bucket. A manifest beside it is signed with the cluster's
secret. A snapshot that is not encrypted is never uploaded to a bucket.

With --run, a program is run with the path as its only argument, for example to copy the file
off the host. It is run without a shell, and has a time limit of one hour.

If an upload from a member fails, status and doctor say so until one succeeds. With
--metrics-dir, the time of the last success is written to ` + uploadMetricsFile + ` there.

EXAMPLE:
   elastic-etcd snapshot save --recipient=recipient.txt --bucket=s3://backups/etcd

EXIT STATUS:
   75   no quorum responds, the disk is full, or the upload or the program of --run failed; in
        the last two cases, the snapshot is kept`,
		Flags:  slices.Concat([]cli.Flag{a.formatFlag()}, cmd.flags(), []cli.Flag{a.unitFlag(), a.configFlag()}),
		Action: a.withReadableConfig(a.withTextOrJSON(cmd.run)),
	})
}

const snapshotBucketUsage = "upload encrypted snapshots to this `URL`, s3://BUCKET/PREFIX; no turns that off (default: the token, if it is in a bucket)"

func (cmd *snapshotSaveCmd) flags() []cli.Flag {
	a := cmd.app
	return []cli.Flag{
		&cli.StringFlag{Name: "dir", Destination: &cmd.dir, Value: backup.DefaultDir, Usage: "`directory` of the snapshots", Sources: a.variable("snapshot-dir")},
		&cli.IntFlag{Name: "keep", Destination: &cmd.keep, Value: backup.DefaultKeep, Usage: "`number` of this cluster's snapshots to keep", Sources: a.variable("snapshot-keep")},
		&cli.StringSliceFlag{Name: "recipient", Destination: &cmd.recipients, Usage: "encrypt to this age public `key`, or to the keys in this file; repeat the flag or use commas for several", Sources: a.variable("snapshot-recipient")},
		&cli.StringFlag{Name: "bucket", Destination: &cmd.bucket, Usage: snapshotBucketUsage, Sources: a.variable("snapshot-bucket")},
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
	at, err := cmd.destination().Location()
	if err != nil {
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
	// The program of --run may need any access, and a host that powers off may still have to record that it has left.
	if program == "" && !cmd.powersOff {
		if err := cmd.confineHost(h, rightsToReadAll().AlsoWriting(to.Dir, cmd.metricsDir)); err != nil {
			return err
		}
	}
	to.Meter = cmd.progressMeter(h.Reporter.Log)
	save := snapshots.Save
	if cmd.powersOff {
		save = snapshots.SaveLast
	}
	saved, err := save(ctx, h, to)
	if errors.Is(err, fs.ErrPermission) && to.Dir == backup.DefaultDir {
		return exit.Refused(fmt.Errorf("%w: run this as root, or pass a directory that you can write to as --dir", err))
	}
	if err != nil {
		return err
	}
	if err := cmd.print(saved, asJSON); err != nil {
		return err
	}
	if warning := cmd.destination().Warning(); warning != "" {
		log.Warn(warning)
	}
	uploadErr := errors.Join(uploadToBucket(ctx, h, at, saved, to.Meter), cmd.runProgram(ctx, program, saved.File))
	if !saved.WithoutQuorum {
		snapshots.Recorder{Settings: h.Settings, API: h.API, Log: h.Reporter.Log}.Record(ctx, h.Last, at != nil || program != "", uploadErr)
	}
	if uploadErr != nil {
		return exit.NotNow(fmt.Errorf("%s was saved, but %w", saved.File, uploadErr))
	}
	cmd.recordUpload(log, time.Now())
	return nil
}

func (cmd *snapshotSaveCmd) destination() backup.Destination {
	return backup.Destination{Bucket: cmd.bucket, Token: cmd.options.Sources.DiscoveryURL, Encrypted: len(cmd.recipients) > 0}
}

// uploadToBucket does nothing if at is nil.
func uploadToBucket(ctx context.Context, h *host.Host, at *bucket.Location, saved backup.Snapshot, meter *backup.Meter) error {
	if at == nil {
		return nil
	}
	keys, keysErr := manifestKeys(h.Settings, "")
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

// runProgram does nothing if program is "".
func (cmd *snapshotSaveCmd) runProgram(ctx context.Context, program, file string) error {
	if program == "" {
		return nil
	}
	if err := backup.RunProgram(ctx, program, file, cmd.env, cmd.stderr); err != nil {
		return fmt.Errorf("%s failed: %w", program, err)
	}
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
	at, invalid := cmd.destination().Location()
	shouldUpload := cmd.program != "" || at != nil || invalid != nil
	if !shouldUpload || cmd.metricsDir == "" {
		return
	}
	if err := render.WriteMetricsFile(cmd.metricsDir, uploadMetricsFile, render.UploadMetrics(succeeded)); err != nil {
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
		UsageText: "elastic-etcd snapshot check [--identity FILE] [-o text|json] " + help.GlobalOptions + " FILE|URL",
		Description: `Verifies the contents against the hash at the end of the file, and reads every database page.

If FILE is a directory, the newest snapshot in it is checked. If FILE is -, the snapshot is read
from standard input. For a snapshot that is encrypted with age, pass --identity.

An s3:// URL names one snapshot in a bucket, or the latest one of a token or of --bucket. It is
first compared with its signed manifest, which needs --secret-file except on a member. If the
cluster has no secret, name one snapshot.

EXAMPLES:
   elastic-etcd snapshot check /var/backups/etcd
   elastic-etcd snapshot check --identity backup.key --secret-file etcd.secret s3://backups/etcd

EXIT STATUS:
   75   the bucket cannot be read
   78   the file is damaged, is not a snapshot, does not match a signed manifest, or cannot be
        decrypted with any of the identities`,
		Flags: []cli.Flag{identityFlag(), formerSecretFlag(), a.formatFlag(), a.configFlag()},
		Action: func(ctx context.Context, c *cli.Command) error {
			if !bucket.IsURL(c.Args().First()) { // a file can be checked even if the configuration is broken
				return a.checkSnapshot(ctx, c)
			}
			return a.withReadableConfig(a.checkSnapshot)(ctx, c)
		},

		DisableSliceFlagSeparator: true, // a path may contain a comma
	})
}

func (a *app) checkSnapshot(ctx context.Context, c *cli.Command) error {
	source, err := a.snapshotSource(ctx, c)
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

func identityFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "identity", Usage: "decrypt with a private key from this `file`, as written by age-keygen; can be repeated"}
}

func formerSecretFlag() cli.Flag {
	return &cli.StringFlag{Name: "former-secret-file", Usage: "also accept a snapshot in a bucket that was signed with the secret in this `file`, before a rotation"}
}

// snapshotSource returns the snapshot that the argument and --identity name.
func (a *app) snapshotSource(ctx context.Context, c *cli.Command) (s backup.Source, err error) {
	if s.Path, err = argument(c, "file, directory or s3:// URL"); err != nil {
		return s, err
	}
	log, err := a.logger()
	if err != nil {
		return s, err
	}
	identities, err := backup.ReadIdentities(c.StringSlice("identity"))
	if err == nil && bucket.IsURL(s.Path) {
		s, err = a.findInBucket(ctx, c, s.Path, log)
	}
	s.Identities, s.Stdin, s.TempDir, s.Meter = identities, os.Stdin, a.env.Get("TMPDIR"), a.progressMeter(log)
	return s, err
}

func (a *app) findInBucket(ctx context.Context, c *cli.Command, url string, log *logrus.Logger) (none backup.Source, err error) {
	at, err := bucket.Parse(url)
	if err != nil {
		return none, exit.Usagef("%w", err)
	}
	s, err := a.observerSettings(ctx, a.options)
	if err != nil {
		return none, err
	}
	keys, err := manifestKeys(s, c.String("former-secret-file"))
	if err != nil {
		return none, err
	}
	remote, name, err := backup.OpenRemote(at, s.Bucket, keys)
	if err != nil {
		return none, exit.Usagef("%w", err)
	}
	source, warnings, err := remote.Find(ctx, name)
	for _, warning := range warnings {
		log.Warn(warning)
	}
	return source, err
}

// manifestKeys returns the keys for the manifests of snapshots. A secret that cannot be used is an error, because it
// would otherwise turn the verification off.
func manifestKeys(s settings.Settings, formerSecretFile string) (rollout.Keys, error) {
	if s.Secret && s.CAs == nil {
		return nil, exit.Refused(errors.New("snapshots in a bucket are signed with the secret, which cannot be used: to see why, run elastic-etcd check-config as root"))
	}
	keys := s.CAs.RolloutKeys()
	if formerSecretFile != "" {
		former, err := secret.ReadFile(formerSecretFile)
		if err != nil {
			return nil, exit.Usagef("--former-secret-file: %w", err)
		}
		maps.Copy(keys, former.RolloutKeys())
	}
	return keys, nil
}
