package cli

import (
	"context"
	"os"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/command/snapshot"
	"github.com/sttts/elastic-etcd/internal/ops/keyhistory"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
	"github.com/sttts/elastic-etcd/internal/util/abspath"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
)

type snapshotGetCmd struct {
	*app
	get snapshot.Get
}

func snapshotGetCommand(a *app) *cli.Command {
	cmd := &snapshotGetCmd{app: a}
	return &cli.Command{
		Name:      "get",
		Usage:     "print keys as they were at an earlier moment",
		UsageText: "elastic-etcd snapshot get [--at MOMENT] " + help.GlobalOptions + " PREFIX [FILE|DIR|URL]",
		Description: `Prints each key that begins with PREFIX, and its value on the next line, as etcdctl does. On a
terminal, anything but printable text is quoted. The PREFIX '' matches all keys.

It needs no running etcd and no password. The snapshot is named as for snapshot check: by
default, it is one of this host's. Without --at, it is the latest. A moment that cannot be
read from this host's snapshots is read from the running etcd.

EXAMPLES:
   elastic-etcd snapshot get --at=14:05 /app/
   elastic-etcd snapshot get --at=4711 --value /app/logo backup.db > logo.png

EXIT STATUS:
   75   the bucket cannot be read, or the temporary directory has no room
   78   no snapshot covers the moment, or it cannot be read; --exact or --value finds no key`,
		Flags: []cli.Flag{
			atFlag(),
			&cli.BoolFlag{Name: "keys-only", Destination: &cmd.get.KeysOnly, Usage: "print no values"},
			&cli.BoolFlag{Name: "exact", Destination: &cmd.get.Exact, Usage: "take PREFIX as a whole key"},
			&cli.BoolFlag{Name: "value", Destination: &cmd.get.OneValue, Usage: "take PREFIX as a whole key, and print only the bytes of its value"},
			identityFlag(), timelineFlag(), formerSecretFlag(), a.flags.format(), a.flags.hookedUnit(), a.flags.config(),
		},
		Action: a.loader.withConfigUnlessPath(1, cmd.run),

		DisableSliceFlagSeparator: true, // a path may contain a comma
	}
}

func (cmd *snapshotGetCmd) run(ctx context.Context, c *cli.Command) (err error) {
	get := cmd.get
	switch {
	case !c.Args().Present():
		return exit.Usagef("%s needs the prefix of the keys, or '' for all keys", c.FullName())
	case get.OneValue && get.KeysOnly:
		return exit.Usagef("--value cannot be used with --keys-only")
	}

	if get.Prefix, err = prefixArgument(c); err != nil {
		return err
	}

	query, err := snapshotQuery(c)
	if err != nil {
		return err
	}

	get.JSON = cmd.term.IsJSON()
	get.Logger = cmd.term.log
	get.Out = cmd.term.Out
	get.IsForPerson = screen.IsTerminal(cmd.term.Out)
	get.Connect = cmd.runningCluster(c)
	at := cmd.resolver.placeArgument(c, 1)
	return get.At(ctx, cmd.resolver.finderFor(ctx, c, at), at, query)
}

// runningCluster returns nil if the operator has named the snapshots, which may be those of any cluster.
func (a *app) runningCluster(c *cli.Command) snapshot.Connect {
	if c.Args().Len() > 1 || c.IsSet("timeline") {
		return nil
	}
	return func(ctx context.Context) (*keyhistory.Etcd, error) {
		h, err := a.hosts.openReadOnly(ctx, false)
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, h.Close)
		return keyhistory.Connect(ctx, h, "read earlier revisions")
	}
}

// prefixArgument returns the first of the arguments PREFIX and FILE.
func prefixArgument(c *cli.Command) ([]byte, error) {
	prefix := c.Args().First()
	info, err := os.Stat(prefix)
	isSnapshotFile := err == nil && !info.IsDir() && strings.Contains(info.Name(), ".db")
	isSnapshot := isSnapshotFile || prefix == "-" || !snapshots.ParsePlace(prefix, backup.Config{}).IsPath()
	if c.Args().Len() > 2 || (c.Args().Len() == 1 && isSnapshot) {
		return nil, exit.Usagef("%s takes the prefix of the keys, or '' for all keys, and then at most one file, directory or s3:// URL", c.FullName())
	}
	return []byte(prefix), nil
}

type snapshotLogCmd struct{ *app }

func snapshotLogCommand(a *app) *cli.Command {
	cmd := &snapshotLogCmd{a}
	return &cli.Command{
		Name:      "log",
		Usage:     "show which revision changed or deleted which key",
		UsageText: "elastic-etcd snapshot log [--since MOMENT] " + help.GlobalOptions + " [PREFIX [FILE|DIR|URL]]",
		Description: `Prints the revision, the time and the key of each put and deletion, the oldest first. To undo a
change, pass the revision before it as --at to snapshot get or restore. If one revision has
deleted more than ten keys, they are summed up. Without a PREFIX, the keys of elastic-etcd
itself, below _elastic-etcd/, are left out. -o json lists every change.

A terminal shows one line for a key's repeated writes, and one for an object of Kubernetes with
all that was deleted with it.

etcd records no times, so a heading shows the checkpoints before and after the changes. --since
and --until include every change that may fall between them. Revisions that cannot be read are
shown as a gap.

By default, it reads this host's snapshots, and then the running etcd. Either is enough, so recent
changes need no private key. If you name snapshots, as for snapshot check, it reads only those.
Without --since, all of them may have to be downloaded.

EXAMPLES:
   elastic-etcd snapshot log --since=14:00 /app/
   elastic-etcd snapshot log '' backup.db

EXIT STATUS:
   75   the bucket cannot be read, or the temporary directory has no room
   78   there is no snapshot, or one cannot be read, and etcd does not make up for it`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "since", Usage: "begin at this `moment`: a revision, or a time such as " + timespec.Examples},
			&cli.StringFlag{Name: "until", Usage: "end at this `moment`"},
			identityFlag(), timelineFlag(), formerSecretFlag(), a.flags.format(), a.flags.hookedUnit(), a.flags.config(),
		},
		Action: a.loader.withConfigUnlessPath(1, cmd.run),

		DisableSliceFlagSeparator: true, // a path may contain a comma
	}
}

func (cmd *snapshotLogCmd) run(ctx context.Context, c *cli.Command) error {
	query, err := snapshotQuery(c)
	if err != nil {
		return err
	}

	log, err := cmd.parse(c, query.Now)
	if err != nil {
		return err
	}

	at := cmd.resolver.placeArgument(c, 1)
	finder := cmd.resolver.finderFor(ctx, c, at)
	if text := finder.LongerHistories(ctx, at); text != "" {
		cmd.term.printMessage(text)
	}

	log.Connect = cmd.runningCluster(c)
	return log.At(ctx, finder, at, query)
}

func (cmd *snapshotLogCmd) parse(c *cli.Command, now time.Time) (l snapshot.Log, err error) {
	if l.Prefix, err = prefixArgument(c); err != nil {
		return l, err
	}

	if l.Since, err = momentOf(c, "since", now); err != nil {
		return l, err
	}

	if l.Until, err = momentOf(c, "until", now); err != nil {
		return l, err
	}

	hasLowerRevision := l.Until.Revision != 0 && l.Until.Revision < l.Since.Revision
	hasEarlierTime := !l.Until.Time.IsZero() && l.Until.Time.Before(l.Since.Time)
	if hasLowerRevision || hasEarlierTime {
		return l, exit.Usagef("--until=%q is before --since=%q", c.String("until"), c.String("since"))
	}

	l.JSON = cmd.term.IsJSON()
	l.Logger = cmd.term.log
	l.Out = cmd.term.Out
	l.Screen, _ = cmd.term.Terminal()

	l.SourceArgs = commandWithout(c, cmd.in.args, "since", "until")[2:]
	if source := c.Args().Get(1); source != "" && source != "-" {
		l.SourceArgs = append(l.SourceArgs, abspath.IfExists(source))
	}

	return l, nil
}
