package cli

import (
	"context"
	"slices"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/command/snapshot"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func snapshotCommand(a *app) *cli.Command {
	return &cli.Command{
		Name:      "snapshot",
		Usage:     "save a backup of the cluster's data, and list, check or read the backups",
		UsageText: "elastic-etcd snapshot COMMAND [options]",
		Description: `A snapshot contains all keys at one point in time. elastic-etcd restore bootstraps a new cluster
from a snapshot.

EXAMPLE:
   elastic-etcd snapshot save && elastic-etcd snapshot check /var/backups/etcd`,
		Commands: []*cli.Command{
			snapshotSaveCommand(a), snapshotListCommand(a), snapshotCheckCommand(a), snapshotGetCommand(a), snapshotLogCommand(a), snapshotPruneCommand(a),
		},
		Action: needsCommand,
	}
}

type snapshotSaveCmd struct {
	*app
	save     snapshots.Job
	frequent bool
}

func snapshotSaveCommand(a *app) *cli.Command {
	cmd := &snapshotSaveCmd{app: a}
	return &cli.Command{
		Name:      "save",
		Usage:     "save a snapshot of the cluster, and delete old snapshots",
		UsageText: "elastic-etcd snapshot save [--dir DIR] [--recipient KEY] [--bucket URL] " + help.GlobalOptions,
		Description: `Downloads the data from a healthy member, verifies its hash and every database page, and prints
the path of the new file, etcd-TIME-CLUSTER-rREVISION.db. A file with such a name is always
complete. Only root can read it, because it contains all keys, including any secrets.

It then deletes the oldest snapshots of the same timeline (see snapshot list). Those of the
timer and those saved by hand are counted apart. It never deletes other files.

With --recipient, the data is encrypted with age as it arrives, and the file name ends in
.db.age. The host needs only the public key (age1...). If you pass several public keys, any one
of their private keys can decrypt the file.

An encrypted snapshot is then uploaded to URL/snapshots/, where URL is --bucket, or else
--discovery if that is a token in a bucket. A manifest beside it is signed with the cluster's
secret. A snapshot that is not encrypted is never uploaded to a bucket.

With --run, a program is run with the path as its only argument, for example to copy the file
off the host. It too gets only encrypted snapshots. It is run without a shell, and has a time
limit of one hour.

If an upload from a member fails, status and doctor say so until one succeeds. With
--metrics-dir, the time of the last success is written to ` + snapshots.MetricsFile + ` there.

With --frequent, it does what elastic-etcd-frequent.timer does: it records the revision and, if
the data has changed and a snapshot is due, saves a compressed one below frequent/. With
--snapshot-every=auto, each run saves the changes since the last run if the database has 20 MB, or
its compressed snapshot 2 MB. Full snapshots are then rare, once all members have a release that
reads changes. One member writes to the bucket. Without a bucket, each host writes to its
directory. It never runs the program, and does nothing while the member is stopped, a learner,
corrupt or without a quorum.

EXAMPLE:
   elastic-etcd snapshot save --recipient=recipient.txt --bucket=s3://backups/etcd

EXIT STATUS:
   75   no quorum responds, the disk is full, or the upload or the program of --run failed; in
        the last two cases, the snapshot is kept`,
		Flags:  slices.Concat([]cli.Flag{a.flags.format()}, cmd.saveFlags(), cmd.frequentFlags(), []cli.Flag{a.flags.unit(), a.flags.config()}),
		Action: a.loader.withReadableConfig(withoutArguments(cmd.run)),
	}
}

const snapshotBucketUsage = "upload encrypted snapshots to this `URL`, s3://BUCKET/PREFIX; no turns that off (default: the token, if it is in a bucket)"

func (cmd *snapshotSaveCmd) saveFlags() []cli.Flag {
	b := cmd.flags.withPrefix("snapshot-")
	return []cli.Flag{
		b.string(&cmd.save.Dir, "dir", backup.DefaultDir, "`directory` of the snapshots"),
		b.int(&cmd.save.Keep, "keep", backup.DefaultKeep, "`number` of daily snapshots to keep, and of manual ones"),
		&cli.StringSliceFlag{Name: "recipient", Destination: (*[]string)(&cmd.save.Recipients), Sources: b.variable("recipient"),
			Usage: "encrypt to this age public `key`, or to the keys in this file; repeat the flag or use commas for several"},
		b.string(&cmd.save.Bucket, "bucket", "", snapshotBucketUsage),
		b.string(&cmd.save.Program, "run", "", "run this executable `file` with the path of the new snapshot as its argument"),
		cmd.flags.metricsDir(&cmd.save.MetricsDir),
	}
}

func (cmd *snapshotSaveCmd) run(ctx context.Context, _ *cli.Command) error {
	cmd.save.Dir = cmd.save.Directory() // an empty variable means the default, which the sandbox has to allow
	if cmd.frequent {
		return cmd.runFrequent(ctx)
	}

	save := &cmd.save
	if err := cmd.prepare(); err != nil {
		return err
	}

	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asObserver(false))
	if err != nil {
		return err
	}
	defer disconnect()

	if err := save.CheckDisk(ctx, t); err != nil {
		return err
	}

	// The program of --run may need any access.
	if save.Program == "" {
		cmd.sandbox.bucket = save.Bucket
		rights := rightsToReadAll().AlsoWriting(save.Dir, save.MetricsDir, statedir.HistoryDir(h.Settings().HistoryDir))
		if err := cmd.sandbox.confineHost(h, rights); err != nil {
			return err
		}
	}

	save.IsScheduled = generator.OwnUnit() == snapshots.Service
	// The timer saves nothing on a host that has left the cluster. But if the service's sandbox hides the data
	// directory, the host only seems to have left. It then saves the snapshot, which comes from etcd's API and not from
	// that directory.
	mayHaveLeft := save.IsScheduled && t.CheckDataVisible(ctx, snapshots.Service, h.Settings().Policy) == nil
	if mayHaveLeft && snapshots.HasLeft(ctx, h, t.StartRecord(h.Settings()).IsRecorded) {
		return save.Skip()
	}

	return save.Run(ctx, h, cmd.term.progressMeter(), cmd.show)
}

// prepare completes the job, and checks it.
func (cmd *snapshotSaveCmd) prepare() error {
	save := &cmd.save
	save.Token = cmd.in.options.Sources.DiscoveryURL
	save.Env = cmd.in.env
	save.Stderr = cmd.term.stderr
	save.Log = cmd.term.log
	save.IsOneOff = !cmd.mayBeRepeated()
	return save.Check()
}

// mayBeRepeated reports whether later snapshots are likely to renew the upload metric. A run without a terminal may
// come from cron or from the operator's own timer, whose failures the metric has to show.
func (cmd *snapshotSaveCmd) mayBeRepeated() bool {
	_, isTerminal := cmd.term.Terminal()
	conf := cmd.loader.hostConfig
	asksForMetric := conf == nil || slices.Contains(conf.Overridden, "metrics-dir")
	return !isTerminal || asksForMetric || !backup.TimerEnabledAt(cmd.in.hostRoot).IsZero()
}

func (cmd *snapshotSaveCmd) show(s snapfile.Snapshot) error {
	if cmd.term.IsJSON() {
		return cmd.term.showSnapshot(s)
	}
	return cmd.term.Deliver("the path of the snapshot", output.Verbatim(s.File+"\n"))
}

type snapshotCheckCmd struct {
	*app
	drill drillOptions
	write string
}

func snapshotCheckCommand(a *app) *cli.Command {
	cmd := &snapshotCheckCmd{app: a}
	return &cli.Command{
		Name:      "check",
		Usage:     "check that a snapshot is intact, and describe or export it",
		UsageText: "elastic-etcd snapshot check [--restore|--write PATH] " + help.GlobalOptions + " [FILE|DIR|URL]",
		Description: `Verifies the contents against the hash at the end of the file, and reads every database page.

If FILE is a directory, the latest snapshot in it is checked. If FILE is -, the snapshot is read
from standard input. For a snapshot that is encrypted with age, pass --identity. It may also
be compressed with gzip, zstd or zip, up to an unpacked size of 16 GiB.

Without an argument, the snapshot is the latest of this host's cluster, in its bucket or else in
its directory. A name from snapshot list is looked up there too. With --at, it is the one that
contains that moment. If changes were saved after a frequent snapshot, they are checked too, and
added to a copy in TMPDIR or /var/tmp. A damaged frequent snapshot or file with changes is skipped
with a warning, unless you name the snapshot.

An s3:// URL names one snapshot in a bucket, or the latest one of a token or of --bucket. It is
first compared with its signed manifest, which needs --secret-file except on a member. If the
cluster has no secret, name one snapshot.

With --restore, the snapshot is also restored into a private directory in TMPDIR or /var/tmp. An
etcd that listens only on Unix sockets is started there, and its keys are counted. The directory
is then deleted. This needs etcd, but neither root nor a password, and can run
beside a member. With --serve, you can read from that etcd with etcdctl until you press Ctrl-C.

With --write, the data of the chosen moment is also written to a new file, which etcdutl and
elastic-etcd restore accept. It is neither encrypted nor compressed, and only its owner can read
it. If PATH is a directory, the file is named etcd-TIME-CLUSTER-rREVISION.db.

EXAMPLES:
   elastic-etcd snapshot check --restore /var/backups/etcd
   elastic-etcd snapshot check --at=2h --write=/root
   elastic-etcd snapshot check --identity backup.key --secret-file etcd.secret s3://backups/etcd

EXIT STATUS:
   75   the bucket cannot be read, or the temporary directory or that of --write has no room
   78   the file is damaged, is not a snapshot, does not match a signed manifest, or cannot be
        decrypted with any of the identities; with --restore, etcd is missing or the restore fails;
        with --write, the file exists`,
		Flags: append(cmd.drillFlags(), cmd.writeFlag(),
			atFlag(), identityFlag(), timelineFlag(), formerSecretFlag(), a.flags.format(), a.flags.hookedUnit(), a.flags.config()),
		Action: func(ctx context.Context, c *cli.Command) error {
			if !cmd.drill.requested() {
				return a.loader.withConfigUnlessPath(0, cmd.run)(ctx, c)
			}
			return a.loader.withReadableConfig(cmd.run)(ctx, c)
		},

		DisableSliceFlagSeparator: true, // a path may contain a comma
	}
}

func (cmd *snapshotCheckCmd) run(ctx context.Context, c *cli.Command) error {
	if c.Args().Len() > 1 {
		return exit.Usagef("%s takes at most one file, directory or s3:// URL", c.FullName())
	}

	query, err := snapshotQuery(c)
	if err != nil {
		return err
	}

	target, err := cmd.target(c)
	if err != nil {
		return err
	}

	at := cmd.resolver.placeArgument(c, 0)
	finder := cmd.resolver.finderFor(ctx, c, at)
	source, err := finder.Find(ctx, at, finder.WithOwnTimeline(ctx, at, query))
	if err != nil {
		return err
	}

	if cmd.drill.requested() {
		return cmd.runDrill(ctx, source)
	}
	if target != nil {
		return cmd.runWrite(ctx, source, *target)
	}

	s, err := source.Check(ctx)
	if err != nil {
		return err
	}

	if c.IsSet("identity") && !s.Encrypted {
		cmd.term.log.Warn("this snapshot is not encrypted, so it does not show whether --identity is the right key")
	}

	return cmd.term.showSnapshot(s)
}

func (term *terminal) showSnapshot(s snapfile.Snapshot) error {
	if err := term.Result("the result", snapshot.Checked{Snapshot: s}); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

func (cmd *snapshotCheckCmd) writeFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "write", Destination: &cmd.write,
		Usage: "also write it, unencrypted, to a new file at this `path`, or in this directory",
	}
}

// target returns nil without --write.
func (cmd *snapshotCheckCmd) target(c *cli.Command) (*snapshot.Target, error) {
	switch {
	case !c.IsSet("write"):
		return nil, nil
	case cmd.drill.requested():
		return nil, exit.Usagef("--write cannot be used with --restore or --serve: write the file first, and then check it")
	}
	target, err := snapshot.NewTarget(cmd.write)
	return &target, err
}

func (cmd *snapshotCheckCmd) runWrite(ctx context.Context, source snapfile.Source, to snapshot.Target) error {
	result, err := to.Write(ctx, source)
	if err != nil {
		return err
	}

	if result.Encrypted {
		cmd.term.log.Warnf("%s is not encrypted, unlike the snapshot: delete it once you are done", result.Written.File)
	}

	if err := cmd.term.Result("the result", result); err != nil {
		return exit.WriteFailed(err)
	}
	return nil
}

// drillOptions are the flags of snapshot check --restore.
type drillOptions struct {
	restore, serve bool
	etcdutl        string
}

func (o drillOptions) requested() bool { return o.restore || o.serve }

func (cmd *snapshotCheckCmd) drillFlags() []cli.Flag {
	return []cli.Flag{
		&cli.BoolFlag{Name: "restore", Destination: &cmd.drill.restore, Usage: "also restore it into a temporary directory, and read from an etcd there"},
		&cli.BoolFlag{Name: "serve", Destination: &cmd.drill.serve, Usage: "like --restore, but keep that etcd running until Ctrl-C"},
		cmd.flags.string(&cmd.drill.etcdutl, "etcdutl", "", "executable `file` of etcdutl (default: one in PATH or in a package of etcd, otherwise built in)"),
	}
}

func (cmd *snapshotCheckCmd) runDrill(ctx context.Context, source snapfile.Source) (err error) {
	d := snapshot.Drill{TempDir: source.TempDirOrDefault(), Serve: cmd.drill.serve, Began: time.Now(), Meter: source.Meter}
	installed := etcdbin.Of(cmd.in.hostRoot, "").Installed()
	if d.Etcds, err = snapshot.FindEtcds(ctx, cmd.in.options.EtcdBinary, installed); err != nil {
		return err
	}

	r, err := restore.Options{Etcdutl: cmd.drill.etcdutl, Bump: new(int64), HostRoot: cmd.in.hostRoot}.Open(ctx, source)
	if err != nil {
		return err
	}
	defer r.File.Close()

	d.File = r.File
	d.Snapshot = r.Snapshot
	d.Etcdutl = r.Program
	return d.Run(ctx, func(result snapshot.DrillResult) error {
		// With --serve, the command then waits for Ctrl-C. An open console would show that wait as work in progress.
		cmd.term.console.Close()
		result.Etcdctl = etcdbin.Etcdctl(installed)
		return cmd.term.Result("the result", result)
	})
}
