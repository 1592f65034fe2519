package cli

import (
	"context"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
)

func timelineFlag() cli.Flag {
	return &cli.StringFlag{Name: "timeline", Usage: "consider only the snapshots of the timeline with this `ID`, as shown by snapshot list"}
}

func atFlag() cli.Flag {
	return &cli.StringFlag{Name: "at", Usage: "use the data as it was at this `moment`: a revision, or a time such as " + timespec.Examples}
}

func identityFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "identity", Usage: "decrypt with a private key from this `file`, as written by age-keygen; can be repeated"}
}

func formerSecretFlag() cli.Flag {
	return &cli.StringFlag{
		Name:  "former-secret-file",
		Usage: "`file` with the secret from before a rotation, which verifies an older snapshot in a bucket, and the settings that restore takes from any older snapshot",
	}
}

// momentOf parses a flag that takes a revision or a time.
func momentOf(c *cli.Command, flag string, now time.Time) (_ snapcatalog.Moment, err error) {
	if !c.IsSet(flag) {
		return snapcatalog.Moment{}, nil
	}

	text := strings.TrimSpace(c.String(flag))
	revision, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err == nil && revision > 0:
		return snapcatalog.Moment{Revision: revision}, nil
	case err == nil || text == "": // an unset variable of a script must not select the latest data
		return snapcatalog.Moment{}, exit.Usagef("--%s=%q must be a time, or a revision of at least 1", flag, text)
	}

	at, err := timespec.Parse(text, now)
	switch {
	case err != nil:
		return snapcatalog.Moment{}, exit.Usagef("--%s=%q is not a revision, and %w", flag, text, err)
	case at.After(now) || at.IsZero():
		return snapcatalog.Moment{}, exit.Usagef("--%s=%q means %s, of which there can be no snapshot yet", flag, text, at.Format(time.RFC3339))
	}

	return snapcatalog.Moment{Time: at}, nil
}

// snapshotQuery reads --timeline and --at.
func snapshotQuery(c *cli.Command) (q snapcatalog.Query, err error) {
	q = snapcatalog.Query{Timeline: snapcatalog.TimelineID(strings.ToLower(c.String("timeline"))), Now: time.Now()}
	if c.IsSet("timeline") && !q.Timeline.IsValid() {
		return q, exit.Usagef("--timeline=%q is not the ID of a timeline, which has 16 hexadecimal digits: elastic-etcd snapshot list shows them", q.Timeline)
	}
	q.At, err = momentOf(c, "at", q.Now)
	return q, err
}

// commandWithoutData returns the command line without --at, --timeline and the place, for a hint that chooses other
// data.
func commandWithoutData(c *cli.Command, args []string) []string {
	words := commandWithout(c, args, "at", "timeline")
	words = slices.Concat(words[:1], c.Path()[1:], words[2:])
	if takesPrefix := c.Name == "get" || c.Name == "log"; takesPrefix {
		words = append(words, c.Args().First())
	}
	return words
}

// backupConfig returns the settings for snapshots, even if the host's other settings are incomplete.
func (r resolver) backupConfig() backup.Config {
	c := backup.ReadConfig(r.in.env)
	c.Token = r.in.options.Sources.DiscoveryURL
	return c
}

// placeArgument reads the argument with this index as a place: a single snapshot, a directory or a bucket. Without that
// argument, the place is that of this host's snapshots.
func (r resolver) placeArgument(c *cli.Command, index int) snapshots.Place {
	if c.Args().Len() <= index {
		return snapshots.OwnPlace(r.backupConfig())
	}
	return snapshots.ParsePlace(c.Args().Get(index), r.backupConfig())
}

// finderFor reads --identity and --former-secret-file, and this machine's settings if the place needs them.
func (r resolver) finderFor(ctx context.Context, c *cli.Command, at snapshots.Place) snapshots.Finder {
	f := snapshots.Finder{
		Config:           r.backupConfig(),
		FormerSecretFile: c.String("former-secret-file"),
		IdentityFiles:    c.StringSlice("identity"),
		Options:          snapfile.Source{Stdin: os.Stdin, TempDir: r.in.env.Get("TMPDIR"), Meter: r.term.progressMeter()},
		Command:          commandWithoutData(c, r.in.args),
		Log:              r.term.log,
	}
	if at.IsOwn || !at.IsPath() {
		f.Settings, f.SettingsErr = r.observerSettings(ctx, r.in.options)
	}
	if p := f.Settings.Policy; at.IsOwn && f.SettingsErr == nil && p.DataDir != "" {
		// A user who may not read the data directory chooses a snapshot without its help.
		data, _ := datadir.Read(p.DataDir, p.WALDir)
		f.Data = &data
	}
	return f
}

// withConfigUnlessPath lets a command read a file or a directory, in the argument with this index, even if the
// configuration is broken.
func (l *configLoader) withConfigUnlessPath(index int, action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		var configured backup.Config
		conf := l.host().For(l.in.unit)
		isConfigured := conf.Config != nil && conf.Err == nil
		if isConfigured {
			configured = backup.ReadConfig(conf.Variables())
		}

		at := snapshots.ParsePlace(c.Args().Get(index), configured)
		isPath := at.Text != "" && at.IsPath()
		isOwnDir := isConfigured && at.IsOwn
		if isPath && !isOwnDir {
			return action(ctx, c)
		}

		var hasRun bool
		err := l.withReadableConfig(func(ctx context.Context, c *cli.Command) error {
			hasRun = true
			return action(ctx, c)
		})(ctx, c)
		if isPath && !hasRun { // a variable has an invalid value
			return action(ctx, c)
		}

		return err
	}
}
