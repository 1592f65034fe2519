package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/command/remoterestore"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/firstaid"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

type restoreCmd struct {
	*app
	yes, bumpGiven      bool
	asIs, snapshotUsers bool
	bump                int
	etcdutl             string

	remote, withdraw, offer bool
	snapshotBucket          string
}

const restoreDescription = `restore has three jobs, one for each line above. FILE is a snapshot, a directory or s3:// URL with
snapshots, or - for standard input. The latest data is restored, unless you pass --at.

GET KEYS BACK, with --keys or --all-keys:
The cluster keeps running, and you can use any machine. restore lists the keys that differ, asks,
writes them as a client would, and prints how to undo that. Without FILE, it reads etcd's history,
or else this host's snapshots. It skips keys with a lease, and the state of elastic-etcd and
Patroni. It also skips a key that a client writes meanwhile, and then exits with status 78.

RESTORE THE CLUSTER ON THIS HOST, if the data of all members is lost:
In a group, first suspend the replacement of hosts. Run repair --for-restore --yes on the other
hosts. restore stops an etcd here that is alone without a quorum, creates a new cluster of this
host, and prints how the others join. It refuses if an old member is running, if this host has
data and --yes is missing, or if the snapshot is damaged or too new for etcd or etcdutl here.
This host's directory of snapshots stands for its bucket too.
Only the keys go back in time: the users are the latest ones in this host's old data or in the
backups, and auth stays on. --at needs room for a copy in TMPDIR or /var/tmp.

RESTORE A GROUP WITHOUT A LOGIN, with --remote, if its token is in a bucket:
First suspend the group's replacement of hosts. From any machine, restore asks a waiting host to
restore the latest snapshot, or the one that you name. That host gets only the key of that one
file, and the others join by themselves. If the command is interrupted, run it again. The changes
that were saved after a snapshot are added on this machine, which uploads the result, and needs
room for twice the database in TMPDIR or /var/tmp.

A restored cluster has a new ID and a higher revision, so old watches fail with "compacted", and
most clients need no restart. Patroni's election is held until all its nodes have reported, so that
it cannot promote a stale one. The steps are in /usr/share/doc/elastic-etcd/docs/disaster.md.

EXAMPLES:
   elastic-etcd restore --keys=/app/ --at=14:05
   elastic-etcd restore --yes /var/backups/etcd && systemctl start etcd
   elastic-etcd restore --remote --identity backup.key --secret-file etcd.secret --discovery URL`

func restoreCommand(a *app) *cli.Command {
	cmd := &restoreCmd{app: a}
	return &cli.Command{
		Name:  "restore",
		Usage: "get keys back, or bootstrap a new cluster from a snapshot",
		UsageText: "elastic-etcd restore --keys PREFIX [--at MOMENT] [--delete] [--dry-run] [--yes] [FILE]\n" +
			"elastic-etcd restore [--yes] [--at MOMENT] [--identity FILE] [--unit UNIT] " + help.GlobalOptions + " FILE\n" +
			"elastic-etcd restore --remote --identity FILE --secret-file FILE --discovery URL [NAME|URL]",
		Description: restoreDescription,
		Flags:       slices.Concat(cmd.commonFlags(), restoreKeysFlags(), cmd.clusterFlags(), cmd.remoteFlags()),
		Action:      a.loader.withWholeConfig(cmd.run),

		DisableSliceFlagSeparator: true, // a path may contain a comma
	}
}

func (cmd *restoreCmd) commonFlags() []cli.Flag {
	return []cli.Flag{
		atFlag(), identityFlag(), timelineFlag(), formerSecretFlag(),
		&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "rename this host's etcd data to *.removed-TIME; with --keys or --remote, do not ask for consent"},
		cmd.flags.format(), cmd.flags.unit(), cmd.flags.config(),
	}
}

func (cmd *restoreCmd) clusterFlags() []cli.Flag {
	return help.Group("Options to restore the cluster",
		&cli.BoolFlag{Name: "as-is", Destination: &cmd.asIs, Usage: "do not change the keys of Patroni, which may then promote a stale node and lose rows"},
		&cli.BoolFlag{Name: restore.SnapshotUsersFlag, Destination: &cmd.snapshotUsers,
			Usage: "take the users, the roles and the setting of auth from the snapshot too, and not from later data"},
		tracked(&cmd.bumpGiven, &cli.IntFlag{
			Name:        "bump-revision",
			Destination: &cmd.bump,
			DefaultText: "raise the revision above any that clients have seen",
			Usage:       "`number` of revisions to skip; 0 reuses revision numbers, so clients may keep stale data",
		}),
		cmd.flags.string(&cmd.etcdutl, "etcdutl", "",
			"executable `file` of etcdutl (default: one in PATH or in a package of etcd, otherwise built in)"),
	)
}

func (cmd *restoreCmd) remoteFlags() []cli.Flag {
	return help.Group("Options to restore a group",
		&cli.BoolFlag{Name: "remote", Destination: &cmd.remote, Usage: "restore on a waiting host, through the bucket of the token"},
		&cli.BoolFlag{Name: "withdraw", Destination: &cmd.withdraw, Usage: "with --remote, cancel the restore that is under way"},
		cmd.flags.string(&cmd.snapshotBucket, "snapshot-bucket", "", "with --remote, also look for snapshots at this `URL`"),
		&cli.BoolFlag{Name: "offer", Destination: &cmd.offer, Usage: "wait for restore --remote; a unit runs this on the hosts of a group"},
	)
}

func (cmd *restoreCmd) run(ctx context.Context, c *cli.Command) error {
	switch {
	case cmd.isAboutKeys(c):
		return cmd.runKeys(ctx, c)
	case cmd.offer && (cmd.remote || cmd.withdraw || c.Args().Present()):
		return exit.Usagef("--offer takes neither --remote, --withdraw nor a snapshot")
	case c.IsSet("at") && (cmd.offer || cmd.withdraw):
		return exit.Usagef("--at cannot be used with --offer or --withdraw")
	case cmd.offer:
		return cmd.runOffer(ctx)
	case cmd.remote:
		return cmd.runRemote(ctx, c)
	case cmd.withdraw:
		return exit.Usagef("--withdraw needs --remote")
	}

	return cmd.runLocal(ctx, c)
}

func (cmd *restoreCmd) runLocal(ctx context.Context, c *cli.Command) error {
	// The host is opened as late as possible, so that a bad snapshot is reported even if the host's settings are incomplete.
	disconnect := func() {}
	defer func() { disconnect() }()
	var unit *etcdunit.Target
	connect := sync.OnceValues(func() (*host.Host, error) {
		h, t, done, err := cmd.connectToRestore(ctx)
		if err != nil {
			return nil, err
		}
		unit, disconnect = t, done
		return h, nil
	})

	r, err := cmd.open(ctx, c, connect)
	if err != nil {
		return err
	}
	defer r.File.Close()

	h, err := connect()
	if err != nil {
		return err
	}

	isForUnit := true
	if cmd.in.options.Given.DataDir {
		r.UnitDataDir, isForUnit = restore.CompareDataDir(ctx, h, unit)
		r.UnitStaysBlocked = !isForUnit && unit.IsBlocked()
	}

	p, err := r.Prepare(h)
	if err != nil {
		return err
	}
	defer p.Host.Close()

	p.Job = cmd.in.restoreJob(c, r)
	run := p.Run
	if isForUnit {
		run = func(ctx context.Context) (joiner.Plan, error) { return p.RunForUnit(ctx, unit) }
	}

	plan, err := run(ctx)
	if err != nil {
		return err
	}

	p.SaveReplaced(ctx, unit)
	if plan.Reason == joiner.RestoreDone && p.Elections.NeedsCommand() {
		plan = plan.WithNextSteps("when " + releaseStep(c, cmd.in.args))
	}

	return cmd.report(p, plan)
}

// report ends with the next steps, which go to standard error like the rest of the advice.
func (cmd *restoreCmd) report(p *restore.Prepared, plan joiner.Plan) error {
	result := p.Host.Finish(plan)
	if cmd.term.IsJSON() {
		result = cmp.Or(cmd.term.Result("the steps", render.Steps{Plans: append(p.Host.CompletedSteps(), plan), State: p.Snapshot.State}), result)
	} else if flags := plan.SetupFlags(); flags != "" {
		result = cmd.term.Result("the flags", output.Verbatim("Flags for the setup of the other hosts:\n "+flags+"\n"))
	}
	if len(plan.NextSteps) > 0 {
		cmd.printNextSteps(plan.NextAdvice())
	}
	return result
}

func (cmd *restoreCmd) printNextSteps(steps []advice.Advice) {
	fmt.Fprintln(cmd.term.stderr)
	logging.PrintPage(cmd.term.stderr, func(p *screen.Page) {
		p.Heading("What to do next")
		p.Numbered(steps...)
	})
}

// connectToRestore opens this host with the settings of etcd's next start.
func (cmd *restoreCmd) connectToRestore(ctx context.Context,
) (h *host.Host, t *etcdunit.Target, disconnect func(), err error) {
	h, t, disconnect, err = cmd.hosts.connect(ctx, cmd.resolver.asNextStart(func(s *settings.Settings) {
		s.Policy.Consents = cmd.yes && !cmd.offer // a waiting host never archives data
		s.Policy.ClientURLs = confload.OwnClientURLs(*s, cmd.in.options.Given.ClientPort)
	}))
	if usage, is := errors.AsType[*exit.Error](err); is && slices.Contains(usage.Flags, "name") {
		usage.Hint = advice.Of("on a new host, first run the cluster's elastic-etcd setup with --no-start, " +
			"and without --new")
		if units, _ := firstaid.FindUnits(ctx); len(units) > 0 && cmd.namesNoEtcd() {
			usage.Hint = advice.Of("%s. On a host that was never adopted, %s", usage.Hint, cmd.lineWithUnit(units...))
		}
	}
	return h, t, disconnect, err
}

// open checks the arguments, etcdutl and the snapshot.
func (cmd *restoreCmd) open(ctx context.Context, c *cli.Command, connect func() (*host.Host, error)) (r restore.Opened, err error) {
	own := format.ShellWord(cmd.resolver.backupConfig().ReadFrom())
	if _, err := argument(c, "file, directory or s3:// URL (this host's snapshots are in "+own+
		"), or else --keys=PREFIX or --all-keys to get keys back while the cluster runs"); err != nil {
		return r, err
	}

	query, err := snapshotQuery(c)
	if err != nil {
		return r, err
	}

	query.KeepsUsers = !cmd.snapshotUsers
	at := cmd.resolver.placeArgument(c, 0)
	var h *host.Host
	if at.HasSeveral() {
		h, _ = connect() // runLocal reports the error, unless the snapshot is bad too
	}

	source, err := cmd.resolver.finderFor(ctx, c, at).FindToRestore(ctx, at, query, h)
	if err != nil {
		return r, err
	}

	if cmd.bump < 0 {
		return r, exit.Usagef("--bump-revision=%d must not be negative", cmd.bump)
	}

	o := cmd.restoreOptions()
	o.Identities = c.StringSlice("identity")
	o.FormerSecretFile = c.String("former-secret-file")
	o.OtherFlags = flagsAmong(c, cmd.in.args, "as-is", restore.SnapshotUsersFlag, "bump-revision", "etcdutl", "unit", "config")
	if r, err = o.Open(ctx, source); err != nil {
		return r, withHintForKey(err, at)
	}

	if at.Snapshot != "" && query.At.IsLatest() {
		cmd.resolver.finderFor(ctx, c, at.Around(cmd.resolver.backupConfig())).WarnOfLater(ctx, at)
	}

	// A member finds the cluster's latest settings in its old data. A new host has to read the latest backup for them.
	if source.Latest != nil {
		h, _ = connect() // as above
	}
	isNewHost := h != nil && !datadir.HasData(h.Settings().Policy.DataDir, h.Settings().Policy.WALDir)
	return r.WithNewer(ctx, source, isNewHost, cmd.term.log), nil
}

// withHintForKey helps someone who has passed a key, which looks like a path.
func withHintForKey(err error, at snapshots.Place) error {
	_, noDirectory := os.Lstat(filepath.Dir(at.Text)) // a typo in a path is usually in its last part
	mayBeKey := filepath.IsAbs(at.Text) && noDirectory != nil && !strings.Contains(filepath.Base(at.Text), ".db")
	if !mayBeKey || !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return exit.With(exit.Code(err), err).
		WithHintf("if that is a key, find the change that you want to undo: `elastic-etcd snapshot log %s`", at.Text)
}

func (cmd *restoreCmd) restoreOptions() restore.Options {
	o := restore.Options{Etcdutl: cmd.etcdutl, HostRoot: cmd.in.hostRoot, AsIs: cmd.asIs, MayRepeat: !cmd.offer}
	o.Newer.SnapshotUsers = cmd.snapshotUsers
	if cmd.bumpGiven && !cmd.offer {
		o.Bump = new(int64(cmd.bump))
	}
	return o
}

// runOffer is restore --offer.
func (cmd *restoreCmd) runOffer(ctx context.Context) error {
	h, t, disconnect, err := cmd.hosts.connect(ctx, cmd.resolver.asNextStart())
	if err != nil {
		return err
	}
	defer disconnect()

	connect := func(ctx context.Context) (*host.Host, func(), error) {
		h, _, disconnect, err := cmd.connectToRestore(ctx)
		return h, disconnect, err
	}
	o := remoterestore.Offering{
		Host:           h,
		Connect:        connect,
		SnapshotBucket: cmd.snapshotBucket,
		Options:        cmd.restoreOptions(),
		TempDir:        cmd.in.env.Get("TMPDIR"),
	}
	return o.RunInUnit(ctx, t, cmd.in.inheritedEnv)
}

// runRemote is restore --remote.
func (cmd *restoreCmd) runRemote(ctx context.Context, c *cli.Command) error {
	switch {
	case c.Args().Len() > 1:
		return exit.Usagef("restore --remote takes at most one name or URL of a snapshot")
	case cmd.bumpGiven || cmd.term.IsJSON():
		return exit.Usagef("--bump-revision and -o cannot be used with --remote")
	case !cmd.withdraw && len(c.StringSlice("identity")) == 0:
		return exit.Usagef("--remote needs the private key of the snapshots, which stays on this machine: pass --identity=FILE")
	}

	identities, err := snapfile.ReadIdentities(c.StringSlice("identity"))
	if err != nil {
		return err
	}

	cmd.in.options.Fleet.Group = true // to recognize a cluster that was restored before
	h, err := cmd.hosts.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()

	mailbox, err := remoterestore.OpenMailbox(h.Settings())
	if err != nil {
		return err
	}

	r := remoterestore.Remote{Host: h, Mailbox: mailbox, SnapshotBucket: cmd.snapshotBucket, AsIs: cmd.asIs, Identities: identities, Consent: cmd.term.consent(cmd.yes)}
	r.SnapshotUsers = cmd.snapshotUsers
	if r.Keys, err = h.Settings().ManifestKeys(c.String("former-secret-file")); err != nil {
		return err
	}

	if err := r.SetArgument(c.Args().First()); err != nil {
		return err
	}

	if r.Query, err = snapshotQuery(c); err != nil {
		return err
	}

	r.Command = commandWithoutData(c, cmd.in.args)
	r.TempDir, r.Meter = cmd.in.env.Get("TMPDIR"), cmd.term.progressMeter()
	run := r.Run
	if cmd.withdraw {
		run = r.Withdraw
	}

	result, err := run(ctx)
	if err != nil {
		return err
	}

	return cmd.term.Result("the result", output.Paragraphs(result))
}
