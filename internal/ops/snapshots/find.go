package snapshots

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/frequent"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// Finder finds snapshots for all commands that read them.
type Finder struct {
	Config backup.Config
	// Settings give access to a bucket and to this host's data. A path can be read without them, so SettingsErr is
	// returned only for a bucket.
	Settings    settings.Settings
	SettingsErr error
	Data        *joiner.Disk // of this host, or nil on the operator's machine and for another place

	FormerSecretFile string
	IdentityFiles    []string
	Options          snapfile.Source // see WithOptionsOf
	Command          []string        // see backup.Catalog
	Log              *logrus.Logger
}

// Find returns the snapshot that a query selects at a place, ready to be read.
func (f Finder) Find(ctx context.Context, at Place, q snapcatalog.Query) (s snapfile.Source, err error) {
	options, err := f.ReadOptions()
	if err != nil {
		return s, err
	}

	if at.Kind == Stream {
		s, err = streamAt(at.Text, q.At)
	} else {
		s, err = f.findInStore(ctx, at, q)
	}
	return s.WithOptionsOf(options), err
}

// ReadOptions returns Options with the private keys. Only a command that reads a snapshot needs them.
func (f Finder) ReadOptions() (options snapfile.Source, err error) {
	options = f.Options
	options.Identities, err = snapfile.ReadIdentities(f.IdentityFiles)
	return options, err
}

// streamAt accepts no time, because a stream has no manifest.
func streamAt(path string, m snapcatalog.Moment) (_ snapfile.Source, err error) {
	switch {
	case m.Time.IsZero():
		return snapfile.Source{Path: path, Revision: m.Revision}, nil
	case path == "-":
		return snapfile.Source{}, backup.ErrNoTimes
	}
	_, absent := os.Stat(path)
	return snapfile.Source{}, exit.Refused(cmp.Or(absent, backup.ErrNoTimes))
}

func (f Finder) findInStore(ctx context.Context, at Place, q snapcatalog.Query) (_ snapfile.Source, err error) {
	snapshots, err := f.Catalog(at)
	if err != nil {
		return snapfile.Source{}, err
	}

	s, err := snapshots.Source(ctx, at.Snapshot, q, f.Log)
	if filepath.Clean(at.Text) == s.Path { // a file keeps the path that the operator has typed
		s.Path = at.Text
	}

	isLatestOfHost := err == nil && at.IsOwn && at.Kind == Directory && q.At.IsLatest() && f.Config.URL() == ""
	if text := newerElsewhere(f.Data, s.State.Time, time.Now()); isLatestOfHost && text != "" {
		f.Log.Warn(text)
	}

	isMissing := errors.Is(err, backup.ErrNotCovered) || errors.Is(err, backup.ErrNoSnapshot) || errors.Is(err, fs.ErrNotExist)
	if !isMissing || q.Own.Cluster == 0 || !at.IsOwn {
		return s, err
	}

	// The host has saved its frequent snapshots in its directory until it got the bucket.
	if at.Kind == Bucket && !q.At.IsLatest() {
		if local, err := f.directory().Source(ctx, "", q, f.Log); err == nil {
			f.Log.Infof("reading %s, because the bucket lacks that moment", local.Path)
			return local, nil
		}
	}

	if refusal, is := errors.AsType[*exit.Error](err); is && !bucket.IsURL(f.Config.ReadFrom()) {
		refusal.Hint = advice.Text(whereElse(f.otherHosts(ctx), q.At)).Or(refusal.Hint)
	}

	return snapfile.Source{}, err
}

// Catalog opens the store of a place.
func (f Finder) Catalog(at Place) (c backup.Catalog, err error) {
	if !bucket.IsURL(at.store) {
		return f.catalogOf(backup.Directory(at.store), nil), nil
	}

	store, err := backup.OpenStore(at.store, f.Settings.Bucket)
	if err != nil {
		return c, exit.Usagef("%w", err)
	}
	if f.SettingsErr != nil {
		return c, f.SettingsErr
	}

	keys, err := f.Settings.ManifestKeys(f.FormerSecretFile)
	c = f.catalogOf(store, keys)
	if at.store == f.Config.URL() {
		c.Alternative = backup.Directory(f.Config.Directory())
	}
	return c, err
}

func (f Finder) directory() backup.Catalog {
	return f.catalogOf(backup.Directory(f.Config.Directory()), nil)
}

// catalogOf reports damage to the next tick, if this machine is a member's host.
func (f Finder) catalogOf(store backup.Store, keys signed.Keys) backup.Catalog {
	c := backup.CatalogOf(store, keys)
	c.Command = f.Command
	c.OnDamage = frequent.LocalStateOf(cmp.Or(f.Settings.HistoryDir, statedir.DefaultHistoryDir)).RecordDamage
	return c
}
