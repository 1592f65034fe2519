package cli

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

func timelineFlag() cli.Flag {
	return &cli.StringFlag{Name: "timeline", Usage: "consider only the snapshots of the timeline with this `ID`, as shown by snapshot list"}
}

func timelineQuery(c *cli.Command) (catalog.Query, error) {
	q := catalog.Query{Timeline: catalog.TimelineID(strings.ToLower(c.String("timeline"))), Now: time.Now()}
	if c.IsSet("timeline") && !q.Timeline.IsValid() {
		return q, exit.Usagef("--timeline=%q is not the ID of a timeline, which has 16 hexadecimal digits: elastic-etcd snapshot list shows them", q.Timeline)
	}
	return q, nil
}

// withConfigUnlessPath lets a command read a file or a directory even if the configuration is broken.
func (l *configLoader) withConfigUnlessPath(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if c.Args().Present() && !bucket.IsURL(c.Args().First()) {
			return action(ctx, c)
		}
		return l.withReadableConfig(action)(ctx, c)
	}
}

// configuredSnapshots returns the URL of this host's bucket for snapshots, or else the path of its directory.
func (r resolver) configuredSnapshots() string {
	to := backup.ConfiguredDestination(r.in.env)
	to.Token, to.Encrypted = r.in.options.Sources.DiscoveryURL, true // an operator's machine has no recipient
	return cmp.Or(to.URL(), r.in.env.Get(environ.OfFlag("snapshot-dir")), backup.DefaultDir)
}

// snapshotCatalog opens the store at a path or a URL. If that names one snapshot, it also returns its name.
func (r resolver) snapshotCatalog(ctx context.Context, c *cli.Command, at string) (none backup.Catalog, name string, err error) {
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
	return backup.Catalog{Stores: []backup.Store{store}, Keys: keys}, name, nil
}

// ownTimeline returns the timeline of this host's data. It is called only if the latest snapshot has to be chosen.
type ownTimeline func() catalog.Timeline

// snapshotSource returns the snapshot that the argument, --timeline and --identity name. own may be nil.
func (r resolver) snapshotSource(ctx context.Context, c *cli.Command, own ownTimeline) (s snapfile.Source, err error) {
	if s.Path, err = argument(c, "file, directory or s3:// URL"); err != nil {
		return s, err
	}
	log, err := r.term.logger()
	if err != nil {
		return s, err
	}
	identities, err := snapfile.ReadIdentities(c.StringSlice("identity"))
	if err != nil {
		return s, err
	}
	if isInStore(s.Path) {
		choice, err := r.chooseSnapshot(ctx, c, s.Path, own)
		if err != nil {
			return s, err
		}
		for _, warning := range choice.Warnings {
			log.Warn(warning)
		}
		if filepath.Clean(s.Path) != choice.Location() { // a file keeps the path that the operator has typed
			s = choice.Source()
		}
	}
	s.Identities, s.Stdin, s.TempDir, s.Meter = identities, os.Stdin, r.in.env.Get("TMPDIR"), r.term.progressMeter(log)
	return s, nil
}

// isInStore is false for standard input, a pipe, and a path that does not exist.
func isInStore(at string) bool {
	if at == "-" || bucket.IsURL(at) {
		return at != "-"
	}
	info, err := os.Stat(at)
	return err == nil && (info.IsDir() || info.Mode().IsRegular())
}

func (r resolver) chooseSnapshot(ctx context.Context, c *cli.Command, at string, own ownTimeline) (none backup.Choice, err error) {
	query, err := timelineQuery(c)
	if err != nil {
		return none, err
	}
	snapshots, name, err := r.snapshotCatalog(ctx, c, at)
	if err != nil {
		return none, err
	}
	if name == "" && own != nil {
		query.Own = own()
	}
	return snapshots.Choose(ctx, name, query)
}

func identityFlag() cli.Flag {
	return &cli.StringSliceFlag{Name: "identity", Usage: "decrypt with a private key from this `file`, as written by age-keygen; can be repeated"}
}

func formerSecretFlag() cli.Flag {
	return &cli.StringFlag{Name: "former-secret-file",
		Usage: "also accept a snapshot in a bucket that was signed with the secret in this `file`, before a rotation"}
}
