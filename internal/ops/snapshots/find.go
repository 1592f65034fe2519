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

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Finder decides between the two places of a host's snapshots, its bucket and its directory.
type Finder struct {
	Config backup.Config
	// Open returns the snapshots at a path or a URL. If that names one snapshot, it also returns its name.
	Open func(at string) (c backup.Catalog, name string, err error)
	// OtherHosts returns the result of ReadOtherHosts.
	OtherHosts func() []OtherHost
	Log        *logrus.Logger
}

// IsOwnPlace reports whether a path or a URL is the directory or the bucket of a host.
func IsOwnPlace(c backup.Config, at string) bool {
	return at == c.ReadFrom() || isSameFile(at, c.Directory())
}

// DirectoryInstead returns the Alternative of a catalog, which names a host's directory in place of its bucket.
func DirectoryInstead(ctx context.Context, c backup.Config, at string) func() string {
	return func() string {
		if at != c.URL() {
			return ""
		}
		if local, _ := (Finder{Config: c}).directory().List(ctx); len(local.Snapshots) == 0 {
			return ""
		}
		return "this host has snapshots on its disk, which may be older; to use them, pass " + format.ShellWord(c.Directory()) + " as the last argument"
	}
}

func (f Finder) directory() backup.Catalog {
	return backup.Catalog{Stores: []backup.Store{backup.Directory(f.Config.Directory())}}
}

// PlaceToRestore returns the argument of restore, unless that is the directory of a host whose bucket has newer data. Such a
// directory has only the daily snapshots, so a restore from it would lose up to a day of writes.
func (f Finder) PlaceToRestore(ctx context.Context, at string, query func() snapcatalog.Query) string {
	url := f.Config.URL()
	_, isOn := f.Config.Schedule()
	if lacksFrequent := isOn && url != "" && isSameFile(at, f.Config.Directory()); !lacksFrequent {
		return at
	}

	var isNewer bool
	uploaded, _, err := f.Open(url)
	uploaded.Alternative = nil // the operator has named the directory already
	if err == nil {
		isNewer, err = bucketIsNewer(ctx, f.directory(), uploaded, query())
	}

	switch {
	case err != nil:
		f.Log.Warnf("%s may be a day behind, because the frequent snapshots go to this host's bucket, which cannot be used: %v", at, err)
	case isNewer:
		f.Log.Infof("using this host's bucket, which has newer data than %s; to restore a file from that directory, pass its path", at)
		return url
	}

	return at
}

// Source returns the snapshot that a query selects at a path or a URL. The function addOwn completes the query if a snapshot
// has to be chosen. It may be nil.
func (f Finder) Source(ctx context.Context, at string, q snapcatalog.Query, addOwn func(*snapcatalog.Query)) (none snapfile.Source, err error) {
	snapshots, name, err := f.Open(at)
	if err != nil {
		return none, err
	}

	if name == "" && addOwn != nil {
		addOwn(&q)
	}

	s, err := snapshots.Source(ctx, name, q, f.Log)
	if filepath.Clean(at) == s.Path { // a file keeps the path that the operator has typed
		s.Path = at
	}

	isMissing := errors.Is(err, backup.ErrNotCovered) || errors.Is(err, backup.ErrNoSnapshot) || errors.Is(err, fs.ErrNotExist)
	if !isMissing || q.Own.Cluster == 0 || !IsOwnPlace(f.Config, at) {
		return s, err
	}

	if bucket.IsURL(at) && !q.At.IsLatest() { // the host has saved its frequent snapshots in its directory until it got the bucket
		if local, err := f.directory().Source(ctx, "", q, f.Log); err == nil {
			f.Log.Infof("reading %s, because the bucket lacks that moment", local.Path)
			return local, nil
		}
	}

	if refusal, is := errors.AsType[*exit.Error](err); is && !bucket.IsURL(f.Config.ReadFrom()) {
		refusal.Hint = advice.Text(whereElse(f.OtherHosts(), q.At)).Or(refusal.Hint)
	}

	return none, err
}

// bucketTimeout lets a restore from a directory continue if the disaster has also hit the bucket.
const bucketTimeout = 30 * time.Second

// bucketIsNewer reports whether a host's bucket comes closer to the moment of a query than its directory does.
func bucketIsNewer(ctx context.Context, dir, bucket backup.Catalog, q snapcatalog.Query) (bool, error) {
	local, localErr := dir.Choose(ctx, "", q)
	ctx, cancel := context.WithTimeout(ctx, bucketTimeout)
	defer cancel()
	remote, err := bucket.Choose(ctx, "", q)
	if err != nil {
		return false, err
	}
	if localErr != nil {
		return !errors.Is(localErr, backup.ErrUnclear), nil
	}
	isLater := cmp.Or(remote.At.Revision, remote.Revision) > cmp.Or(local.At.Revision, local.Revision)
	return isLater && remote.Entry().Timeline.IsRelated(local.Entry().Timeline), nil
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
