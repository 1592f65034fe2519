package cli

import (
	"context"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/disaster"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

type restoreCmd struct {
	*app
	yes, bumpGiven bool
	bump           int
	etcdutl        string
}

func restoreCommand(a *app) *cli.Command {
	cmd := &restoreCmd{app: a}
	return a.command(&cli.Command{
		Name:      "restore",
		Usage:     "found a cluster on this host from a snapshot",
		UsageText: "elastic-etcd restore [--yes] [--identity FILE] [-o text|json] [--unit UNIT] " + help.GlobalOptions + " FILE",
		Description: `Use it if the data of all members is lost. Stop etcd on all hosts first. It makes the data of a
new cluster with this host as its only member, and calls etcdutl for that. It prints how the other
hosts join. If FILE is a directory, it restores the newest snapshot in it. If it is -, it reads
standard input. A snapshot that is encrypted with age needs --identity.

On a host with --group, a secret and a token, the other hosts join with their settings unchanged,
unless --unrelated is given. Suspend the group's replacements first.

The cluster gets a new ID. Its revision, raft index and raft term begin above all that clients have
seen. So a watch from an old revision ends with "compacted", and no client needs a restart. An alarm
NOSPACE or CORRUPT in the snapshot remains, and the command says how to clear it.

It refuses if
- an etcd of the former cluster runs, here or on another host,
- this host has data, and --yes is not given: the data is renamed to *.removed-TIME, never deleted,
- the snapshot is damaged, or from a newer etcd than this host has, or no identity decrypts it, or
- there is no etcdutl, or one that is too old.

EXAMPLE:
   elastic-etcd restore --yes /var/backups/etcd && systemctl start etcd`,
		Flags: []cli.Flag{
			a.formatFlag(),
			&cli.BoolFlag{Name: "yes", Destination: &cmd.yes, Usage: "archive the data that this host has"},
			identityFlag(),
			tracked(&cmd.bumpGiven, &cli.IntFlag{Name: "bump-revision", Destination: &cmd.bump, DefaultText: "up to the microseconds since 2020", Usage: "`number` of revisions to skip; 0 reuses revision numbers, so clients may keep stale data"}),
			&cli.StringFlag{Name: "etcdutl", Destination: &cmd.etcdutl, Usage: "etcdutl `file` to call (default: the one in PATH, or else that of a package of etcd)", Sources: a.variable("etcdutl")},
			a.unitFlag(),
			a.configFlag(),
		},
		Action: a.withWholeConfig(cmd.run),

		DisableSliceFlagSeparator: true, // a path may have a comma
	})
}

func (cmd *restoreCmd) run(ctx context.Context, c *cli.Command) error {
	r, err := cmd.prepare(ctx, c)
	if err != nil {
		return err
	}
	defer r.File.Close()
	t, err := cmd.etcdUnit(ctx)
	if err != nil {
		return err
	}
	defer t.Close()
	s, err := cmd.rehearsedSettings(ctx, t)
	if err != nil {
		return err
	}
	s.Policy.Consents = cmd.yes
	s.Policy.ClientURLs = confload.OwnClientURLs(s, cmd.options.Given.ClientPort)
	h, err := cmd.open(s)
	if err != nil {
		return err
	}
	defer h.Close()
	plan, err := r.Run(ctx, h)
	if err != nil {
		return err
	}
	return cmd.finish(h, plan)
}

// prepare checks the arguments, etcdutl and the snapshot.
func (cmd *restoreCmd) prepare(ctx context.Context, c *cli.Command) (r disaster.Restore, err error) {
	source, err := cmd.snapshotSource(c)
	if err != nil {
		return r, err
	}
	if _, err := cmd.wantsJSON(); err != nil {
		return r, err
	}
	if cmd.bump < 0 {
		return r, exit.Usagef("--bump-revision=%d is below 0", cmd.bump)
	}
	if cmd.bumpGiven {
		r.Bump = new(int64(cmd.bump))
	}
	if _, err = cmd.findEtcdutl(ctx, joiner.Version{}); err != nil { // before gigabytes are read
		return r, err
	}
	if r.File, r.Snapshot, err = source.Open(ctx); err != nil {
		return r, err
	}
	if r.Etcdutl, err = cmd.findEtcdutl(ctx, r.Snapshot.Etcd); err != nil {
		r.File.Close()
	}
	r.Etcdutl.Meter, r.Identities = source.Meter, c.StringSlice("identity")
	return r, err
}
