package cli

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/restore"
	"github.com/sttts/elastic-etcd/internal/ops/snapshots"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/timespec"
	"github.com/sttts/elastic-etcd/joiner"
)

func timelineFlag() cli.Flag {
	return &cli.StringFlag{Name: "timeline", Usage: "consider only the snapshots of the timeline with this `ID`, as shown by snapshot list"}
}

func atFlag() cli.Flag {
	return &cli.StringFlag{Name: "at", Usage: "use the data as it was at this `moment`: a revision, or a time such as " + timespec.Examples}
}

// momentOf parses a flag that takes a revision or a time.
func momentOf(c *cli.Command, flag string, now time.Time) (none snapcatalog.Moment, err error) {
	if !c.IsSet(flag) {
		return none, nil
	}

	text := strings.TrimSpace(c.String(flag))
	revision, err := strconv.ParseInt(text, 10, 64)
	switch {
	case err == nil && revision > 0:
		return snapcatalog.Moment{Revision: revision}, nil
	case err == nil || text == "": // an unset variable of a script must not select the latest data
		return none, exit.Usagef("--%s=%q must be a time, or a revision of at least 1", flag, text)
	}

	at, err := timespec.Parse(text, now)
	switch {
	case err != nil:
		return none, exit.Usagef("--%s=%q is not a revision, and %w", flag, text, err)
	case at.After(now) || at.IsZero():
		return none, exit.Usagef("--%s=%q means %s, of which there can be no snapshot yet", flag, text, at.Format(time.RFC3339))
	}

	return snapcatalog.Moment{Time: at}, nil
}

// snapshotQuery reads --timeline and --at.
func snapshotQuery(c *cli.Command) (q snapcatalog.Query, err error) {
	q = snapcatalog.Query{Timeline: snapcatalog.TimelineID(strings.ToLower(c.String("timeline"))), Now: time.Now()}
	q.OnlyKeys = c.Name == "get" || c.IsSet("keys") || c.Bool("all-keys")
	if c.IsSet("timeline") && !q.Timeline.IsValid() {
		return q, exit.Usagef("--timeline=%q is not the ID of a timeline, which has 16 hexadecimal digits: elastic-etcd snapshot list shows them", q.Timeline)
	}
	q.At, err = momentOf(c, "at", q.Now)
	return q, err
}

// withConfigUnlessPath lets a command read a file or a directory even if the configuration is broken.
func (l *configLoader) withConfigUnlessPath(action cli.ActionFunc) cli.ActionFunc {
	return l.withConfigUnlessPathAt(0, action)
}

// withConfigUnlessPathAt is like withConfigUnlessPath, for the argument with this index.
func (l *configLoader) withConfigUnlessPathAt(index int, action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		at := c.Args().Get(index)
		isPath := at != "" && !bucket.IsURL(at) && !isListedName(at)
		if isPath && !l.isOwnSnapshotDir(at) {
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

// isOwnSnapshotDir is false if the configuration cannot be read.
func (l *configLoader) isOwnSnapshotDir(path string) bool {
	conf, err := conffile.ReadFor(l.in.hostRoot, l.in.unit)
	return conf != nil && err == nil && snapshots.IsOwnPlace(backup.ReadConfig(conf.Variables()), path)
}

// backupConfig returns the settings for snapshots, even if the host's other settings are incomplete.
func (r resolver) backupConfig() backup.Config {
	c := backup.ReadConfig(r.in.env)
	c.Token = r.in.options.Sources.DiscoveryURL
	return c
}

func (r resolver) configuredSnapshots() string { return r.backupConfig().ReadFrom() }

// isListedName reports whether an argument is a name from snapshot list, and not a file in the working directory.
func isListedName(at string) bool {
	_, absent := os.Lstat(at)
	return absent != nil && backup.NameInStore(at) != ""
}

// snapshotsToRead returns the argument with this index, or else the place of this host's snapshots. Among those, the host's data
// guides the choice, as it does for restore.
func (a *app) snapshotsToRead(ctx context.Context, c *cli.Command, index int) (at string, own ownTimeline) {
	at = a.resolver.configuredSnapshots()
	isNamed := c.Args().Len() > index
	if isNamed {
		at = c.Args().Get(index)
	}

	if !snapshots.IsOwnPlace(a.resolver.backupConfig(), at) {
		return at, nil
	}

	return at, func(q *snapcatalog.Query) {
		if s, d := a.resolver.ownData(ctx); s.Policy.DataDir != "" {
			if q.Own = snapshots.RunningTimeline(ctx, s, d); q.Own.ID == "" {
				q.Own = restore.OwnTimeline(s.Policy, func() (joiner.Disk, error) { return d, nil })
			}
			q.OwnIsRunning = d.Running && q.Own.ID != "" && !isNamed
		}
	}
}

// ownData returns zero values on the operator's machine, and without root.
func (r resolver) ownData(ctx context.Context) (none settings.Settings, d joiner.Disk) {
	s, err := r.observerSettings(ctx, r.in.options)
	if err != nil || s.Policy.DataDir == "" {
		return none, d
	}
	s.Policy.Unrelated = nil // it concerns only the restore of another cluster
	d, _ = datadir.Read(s.Policy.DataDir, s.Policy.WALDir)
	return s, d
}

func (r resolver) otherHosts(ctx context.Context) []snapshots.OtherHost {
	s, d := r.ownData(ctx)
	return snapshots.ReadOtherHosts(ctx, s, d)
}

// mentionLongerHistories keeps the directory of a new host from passing for the cluster's whole history.
func (r resolver) mentionLongerHistories(ctx context.Context, at string) {
	if bucket.IsURL(at) {
		return
	}
	if text := snapshots.LongerHistories(r.otherHosts(ctx)); text != "" {
		r.term.printMessage(text)
	}
}

// snapshotCatalog opens the store at a path or a URL. If that names one snapshot, it also returns its name.
func (r resolver) snapshotCatalog(ctx context.Context, c *cli.Command, at string) (none backup.Catalog, name string, err error) {
	if own := r.configuredSnapshots(); isListedName(at) && at != own {
		snapshots, _, err := r.snapshotCatalog(ctx, c, own)
		return snapshots, backup.NameInStore(at), err
	}

	if !bucket.IsURL(at) {
		if info, err := os.Stat(at); err == nil && !info.IsDir() {
			at, name = filepath.Dir(at), filepath.Base(at)
		}
		return backup.Catalog{Stores: []backup.Store{backup.Directory(at)}}, name, nil
	}

	location, err := bucket.Parse(at)
	if err != nil {
		return none, "", exit.Usagef("%w", err)
	}

	s, err := r.observerSettings(ctx, r.in.options)
	if err != nil {
		return none, "", err
	}

	keys, err := s.ManifestKeys(c.String("former-secret-file"))
	if err != nil {
		return none, "", err
	}

	store, name, err := backup.OpenBucket(location, s.Bucket)
	if err != nil {
		return none, "", exit.Usagef("%w", err)
	}

	return backup.Catalog{Stores: []backup.Store{store}, Keys: keys, Alternative: snapshots.DirectoryInstead(ctx, r.backupConfig(), at)}, name, nil
}

// ownTimeline adds the timeline of this host's data, or of the running cluster, to a query. It is called only if a snapshot
// has to be chosen.
type ownTimeline func(*snapcatalog.Query)

func (r resolver) snapshotFinder(ctx context.Context, c *cli.Command) snapshots.Finder {
	return snapshots.Finder{
		Config:     r.backupConfig(),
		Open:       func(at string) (backup.Catalog, string, error) { return r.snapshotCatalog(ctx, c, at) },
		OtherHosts: func() []snapshots.OtherHost { return r.otherHosts(ctx) },
		Log:        r.term.log,
	}
}

// placeToRestore reads the argument of restore.
func (r resolver) placeToRestore(ctx context.Context, c *cli.Command, own ownTimeline) (string, error) {
	at, err := argument(c, "file, directory or s3:// URL (this host's snapshots are in "+format.ShellWord(r.configuredSnapshots())+
		"), or else --keys=PREFIX or --all-keys to get keys back while the cluster runs")
	if err != nil {
		return "", err
	}

	q, err := snapshotQuery(c)
	if err != nil {
		return "", err
	}

	return r.snapshotFinder(ctx, c).PlaceToRestore(ctx, at, func() snapcatalog.Query {
		own(&q)
		return q
	}), nil
}

// snapshotSourceAt returns the snapshot at a path or a URL that --at and --timeline select, with the keys of --identity.
func (r resolver) snapshotSourceAt(ctx context.Context, c *cli.Command, at string, own ownTimeline) (s snapfile.Source, err error) {
	query, err := snapshotQuery(c)
	if err != nil {
		return s, err
	}

	options, err := r.readingOptions(c)
	if err != nil {
		return s, err
	}

	switch {
	case isInStore(at) || at == r.configuredSnapshots():
		s, err = r.snapshotFinder(ctx, c).Source(ctx, at, query, own)
	case at == "-" && !query.At.Time.IsZero():
		err = backup.ErrNoTimes
	case !query.At.Time.IsZero():
		_, absent := os.Stat(at)
		err = exit.Refused(cmp.Or(absent, backup.ErrNoTimes))
	default:
		s = snapfile.Source{Path: at, Revision: query.At.Revision}
	}

	return s.WithOptionsOf(options), err
}

// readingOptions returns the argument for snapfile.Source.WithOptionsOf.
func (r resolver) readingOptions(c *cli.Command) (snapfile.Source, error) {
	identities, err := snapfile.ReadIdentities(c.StringSlice("identity"))
	return snapfile.Source{Identities: identities, Stdin: os.Stdin, TempDir: r.in.env.Get("TMPDIR"), Meter: r.term.progressMeter()}, err
}

// isInStore is false for standard input, a pipe, and a path that does not exist.
func isInStore(at string) bool {
	if at == "-" || bucket.IsURL(at) || isListedName(at) {
		return at != "-"
	}
	info, err := os.Stat(at)
	return err == nil && (info.IsDir() || info.Mode().IsRegular())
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
