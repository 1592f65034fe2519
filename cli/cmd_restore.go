package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/command/disaster"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

type restoreCmd struct {
	*app
	yes, bumpGiven bool
	bump           int
	etcdutl        string

	remote, withdraw, offer bool
}

func restoreCommand(a *app) *cli.Command {
	cmd := &restoreCmd{app: a}
	return a.command(&cli.Command{
		Name:  "restore",
		Usage: "all members are lost: bootstrap a new cluster from a snapshot",
		UsageText: "elastic-etcd restore [--yes] [--identity FILE] [-o text|json] [--unit UNIT] " + help.GlobalOptions + " FILE\n" +
			"elastic-etcd restore --remote --identity FILE --secret-file FILE --discovery URL [--yes] [NAME]",
		Description: `Use this if the data of all members is lost. Stop etcd on all hosts first. restore runs etcdutl
to create the data of a new cluster, with this host as its only member, and prints how the other
hosts can join.

If FILE is a directory, the newest snapshot in it is restored. If FILE is -, the snapshot is
read from standard input. For a snapshot that is encrypted with age, pass --identity. FILE
can also be an s3:// URL, as for snapshot check.

If this host has --group, a secret and a discovery token, the other hosts join without any
change to their settings, unless you pass --unrelated. First suspend the group's replacement of
hosts.

If that token is in a bucket, you need no login. With --remote, run the command on any machine.
It asks one of the group's waiting hosts to restore the latest snapshot in the bucket, or the one
called NAME, and shows the progress until the cluster serves. The host gets only the key of that
one file. It is safe to interrupt the command, and to run it again.

The cluster gets a new ID. Its revision, raft index and raft term start above any value that
clients have seen. A watch from an old revision therefore fails with "compacted", and clients do
not need a restart. A NOSPACE or CORRUPT alarm in the snapshot remains active, and the command
prints how to clear it.

It refuses to restore if:
- a member of the old cluster is still running, on this host or another,
- this host has etcd data and --yes is missing (with --yes the data is renamed to
  *.removed-TIME, and never deleted),
- the snapshot is damaged, comes from a newer etcd than this host's, or cannot be decrypted with
  any of the identities, or
- etcdutl is missing or too old.

EXAMPLES:
   elastic-etcd restore --yes /var/backups/etcd && systemctl start etcd
   elastic-etcd restore --remote --identity backup.key --secret-file etcd.secret --discovery URL`,
		Flags: []cli.Flag{
			a.formatFlag(),
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "archive this host's existing etcd data; with --remote, do not ask for consent"},
			&cli.BoolFlag{Name: "remote", Destination: &cmd.remote, Usage: "restore on a waiting host of the group, through the bucket of its token"},
			&cli.BoolFlag{Name: "withdraw", Destination: &cmd.withdraw, Usage: "with --remote, cancel the restore that is under way"},
			&cli.BoolFlag{Name: "offer", Destination: &cmd.offer, Usage: "wait for restore --remote; a unit runs this on the hosts of a group"},
			identityFlag(),
			formerSecretFlag(),
			tracked(&cmd.bumpGiven, &cli.IntFlag{Name: "bump-revision", Destination: &cmd.bump, DefaultText: "raise the revision above any that clients have seen", Usage: "`number` of revisions to skip; 0 reuses revision numbers, so clients may keep stale data"}),
			&cli.StringFlag{Name: "etcdutl", Destination: &cmd.etcdutl, Usage: "executable `file` of etcdutl (default: the one in PATH, otherwise the one in a package of etcd)", Sources: a.variable("etcdutl")},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withWholeConfig(cmd.run),

		DisableSliceFlagSeparator: true, // a path may contain a comma
	})
}

func (cmd *restoreCmd) run(ctx context.Context, c *cli.Command) error {
	switch {
	case cmd.offer && (cmd.remote || cmd.withdraw || c.Args().Present()):
		return exit.Usagef("--offer takes neither --remote, --withdraw nor a snapshot")
	case cmd.offer:
		return cmd.runOffer(ctx)
	case cmd.remote:
		return cmd.runRemote(ctx, c)
	case cmd.withdraw:
		return exit.Usagef("--withdraw needs --remote")
	}
	r, err := cmd.prepare(ctx, c)
	if err != nil {
		return err
	}
	defer r.File.Close()
	h, disconnect, err := cmd.connectToRestore(ctx, cmd.yes)
	if err != nil {
		return err
	}
	defer disconnect()
	plan, err := r.Run(ctx, h)
	if err != nil {
		return err
	}
	return cmd.reportResult(h, plan)
}

// connectToRestore opens this host with the settings of etcd's next start.
func (cmd *restoreCmd) connectToRestore(ctx context.Context, mayArchive bool) (h *host.Host, disconnect func(), err error) {
	h, _, disconnect, err = cmd.connect(ctx, cmd.asNextStart(func(s *settings.Settings) {
		s.Policy.Consents = mayArchive
		s.Policy.ClientURLs = confload.OwnClientURLs(*s, cmd.options.Given.ClientPort)
	}))
	return h, disconnect, err
}

// prepare checks the arguments, etcdutl and the snapshot.
func (cmd *restoreCmd) prepare(ctx context.Context, c *cli.Command) (r disaster.Restore, err error) {
	source, err := cmd.snapshotSource(ctx, c)
	if err != nil {
		return r, err
	}
	if _, err := cmd.wantsJSON(); err != nil {
		return r, err
	}
	if cmd.bump < 0 {
		return r, exit.Usagef("--bump-revision=%d must not be negative", cmd.bump)
	}
	r, err = cmd.openSnapshot(ctx, source)
	r.Identities, r.FormerSecretFile = c.StringSlice("identity"), c.String("former-secret-file")
	if cmd.bumpGiven {
		r.Bump = new(int64(cmd.bump))
	}
	return r, err
}

// openSnapshot checks etcdutl and the snapshot.
func (cmd *restoreCmd) openSnapshot(ctx context.Context, source backup.Source) (r disaster.Restore, err error) {
	if _, err = cmd.findEtcdutl(ctx, joiner.Version{}); err != nil { // fail early, before gigabytes are read
		return r, err
	}
	if r.File, r.Snapshot, err = source.Open(ctx); err != nil {
		return r, err
	}
	if r.Etcdutl, err = cmd.findEtcdutl(ctx, r.Snapshot.Etcd); err != nil {
		r.File.Close()
	}
	r.Etcdutl.Meter = source.Meter
	return r, err
}

// findEtcdutl returns an etcdutl that can restore data of the given etcd version. The version is zero
// if the snapshot has not been read yet. Without --etcdutl, it falls back to the etcdutl of an
// installed package if the etcdutl in PATH is missing or too old.
func (cmd *restoreCmd) findEtcdutl(ctx context.Context, data joiner.Version) (backup.Etcdutl, error) {
	find := func(path string) (backup.Etcdutl, error) {
		u, err := backup.FindEtcdutl(ctx, path, !cmd.bumpGiven || cmd.bump > 0)
		if err != nil {
			return u, err
		}
		return u, u.CheckVersion(data)
	}
	u, err := find(cmd.etcdutl)
	if err == nil || cmd.etcdutl != "" {
		return u, err
	}
	installed := etcdbin.Of(cmd.hostRoot, "").Installed()
	if packaged := cmp.Or(etcdbin.Etcdutl(installed, data), etcdbin.Etcdutl(installed, joiner.Version{})); packaged != "" {
		return find(packaged) // if all are too old, the error says so
	}
	return u, err
}

// runOffer is restore --offer.
func (cmd *restoreCmd) runOffer(ctx context.Context) error {
	h, t, disconnect, err := cmd.connect(ctx, cmd.asNextStart(func(*settings.Settings) {}))
	if err != nil {
		return err
	}
	defer disconnect()
	// A second process would take the restore of the first for an interrupted one, and release the request.
	unit := generator.RestoreUnit(t.Name)
	var own generator.State
	if t.Manager != nil {
		if own, err = t.Manager.State(ctx, unit); err != nil {
			return exit.NotNow(err)
		}
	}
	if own.Invocation == "" || own.Invocation != cmd.inheritedEnv.Get("INVOCATION_ID") {
		return exit.Usagef("--offer runs only in the unit that starts together with etcd on a host with --group and a token in a bucket")
	}
	mailbox, err := disaster.OpenMailbox(h.Settings)
	if err != nil {
		h.Reporter.Log.Infof("this host offers no restore: %v", err)
		return nil
	}
	(&disaster.Offering{Host: h, Mailbox: mailbox, Unit: stoppableUnit(t.Name), Prepare: cmd.prepareRequested}).Run(ctx)
	return nil
}

// prepareRequested implements disaster.Offering.Prepare. The host never consents to archiving data.
func (cmd *restoreCmd) prepareRequested(ctx context.Context, source backup.Source) (r disaster.Restore, h *host.Host, done func(), err error) {
	source.TempDir = cmd.env.Get("TMPDIR")
	if r, err = cmd.openSnapshot(ctx, source); err != nil {
		return r, nil, nil, err
	}
	h, disconnect, err := cmd.connectToRestore(ctx, false)
	if err != nil {
		r.File.Close()
		return r, nil, nil, err
	}
	return r, h, func() { disconnect(); r.File.Close() }, nil
}

// stoppableUnit is the name of etcd's unit. It implements disaster.EtcdUnit.
type stoppableUnit string

func (u stoppableUnit) Stop(ctx context.Context) error {
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	if err := os.WriteFile(generator.RestoreStoppedFile(string(u)), nil, 0o644); err != nil {
		return err
	}
	return m.StopAndWait(ctx, string(u))
}

func (u stoppableUnit) Resume(ctx context.Context) error {
	stopped := generator.RestoreStoppedFile(string(u))
	if _, err := os.Stat(stopped); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	if err := m.Restart(ctx, string(u)); err != nil {
		return err
	}
	return os.Remove(stopped)
}

// runRemote is restore --remote.
func (cmd *restoreCmd) runRemote(ctx context.Context, c *cli.Command) error {
	switch {
	case c.Args().Len() > 1:
		return exit.Usagef("restore --remote takes at most one name of a snapshot")
	case cmd.bumpGiven || cmd.common.format != "text":
		return exit.Usagef("--bump-revision and -o cannot be used with --remote")
	case !cmd.withdraw && len(c.StringSlice("identity")) == 0:
		return exit.Usagef("--remote needs the private key of the snapshots, which stays on this machine: pass --identity=FILE")
	}
	identities, err := backup.ReadIdentities(c.StringSlice("identity"))
	if err != nil {
		return err
	}
	cmd.options.Fleet.Group = true // to recognize a cluster that was restored before
	h, err := cmd.openReadOnly(ctx, false)
	if err != nil {
		return err
	}
	defer h.Close()
	mailbox, err := disaster.OpenMailbox(h.Settings)
	if err != nil {
		return err
	}
	snapshots := mailbox.Snapshots()
	if snapshots.Keys, err = manifestKeys(h.Settings, c.String("former-secret-file")); err != nil {
		return err
	}
	r := disaster.RemoteRestore{Host: h, Mailbox: mailbox, Snapshots: snapshots, Name: c.Args().First(), Identities: identities, Consent: cmd.askForConsent}
	run := r.Run
	if cmd.withdraw {
		run = r.Withdraw
	}
	result, err := run(ctx)
	if err != nil {
		return err
	}
	if _, err := fmt.Fprintln(cmd.stdout, result); err != nil {
		return exit.Unexpected(err)
	}
	return nil
}

// askForConsent implements disaster.RemoteRestore.Consent.
func (cmd *restoreCmd) askForConsent(ctx context.Context, text, question string) error {
	fmt.Fprintf(cmd.stderr, "\n%s\n", text)
	switch {
	case cmd.yes:
		return nil
	case !cmd.isOnTerminal():
		return exit.Refused(fmt.Errorf("nothing was changed, because there is no terminal to ask %q: to answer yes, pass --yes", question))
	case !cmd.askYesNo(ctx, question+" [y/N] "):
		return exit.Refused(errors.New("nothing was changed"))
	}
	return nil
}

// explainRestore replaces the result of status if no member answers because the group waits for a restore, or is in the
// middle of one.
func explainRestore(ctx context.Context, h *host.Host, o joiner.Observation, result error) error {
	mailbox, err := disaster.OpenMailbox(h.Settings)
	noMemberAnswers := len(o.Clusters)+len(o.Views) == 0 && exit.Code(result) == joiner.ExitNotNow
	if err != nil || !noMemberAnswers {
		return result
	}
	text := mailbox.Describe(ctx)
	if text == "" {
		return result
	}
	hint := fmt.Sprintf("on the machine that has the private key of the snapshots, run: elastic-etcd restore --remote --identity etcd-backup.key --secret-file %s --discovery %s",
		format.ShellWord(h.Settings.SecretFile), format.ShellWord(h.Settings.Sources.Bootstrap.Bucket.Location().String()))
	return exit.NotNow(errors.New(logging.WithHint(text, hint)))
}
