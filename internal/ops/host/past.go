package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/sys/mounts"
	"github.com/sttts/elastic-etcd/internal/util/background"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// listingTimeout limits the wait for the directory or the bucket of the snapshots.
	listingTimeout = 5 * time.Second
	// bucketListingAge is how long a listing of the bucket is reused, because a host may wait for days.
	bucketListingAge = 15 * time.Second
)

// bucketListing is what the bucket of the snapshots had when it was last listed.
type bucketListing struct {
	at           time.Time
	hasSnapshots bool
	err          error
}

// withPast adds the past of a host that may bootstrap from its list.
func (sc *Scanner) withPast(ctx context.Context, o joiner.Observation) joiner.Observation {
	mayBootstrap := o.Discovery.Listed() && len(o.Clusters) == 0 && o.Disk.State == joiner.DiskFresh
	switch {
	case !mayBootstrap:
	case o.Disk.PermitsFreshStart():
		o.KnowsUnlisted = len(RecordedPeers(sc.host.Settings()).Unlisted) > 0
	default:
		o.Past = readPast(ctx, sc.host.Settings(), &sc.bucketListing)
	}
	return o
}

// ReadPast looks for the record of this host's membership, and for its snapshots.
func ReadPast(ctx context.Context, s settings.Settings) joiner.Past {
	return readPast(ctx, s, new(bucketListing))
}

// readPast is ReadPast for a caller that keeps the last listing of the bucket.
func readPast(ctx context.Context, s settings.Settings, listing *bucketListing) (past joiner.Past) {
	if s.PeersFile().Exists() {
		past.Record = string(s.PeersFile())
	}

	local, dirErr := LocalSnapshots(ctx, s)
	if len(local) > 0 {
		past.Directory = s.Backup.Directory()
	}

	if url := s.Backup.URL(); url != "" && time.Since(listing.at) > bucketListingAge {
		hasSnapshots, err := bucketHasSnapshots(ctx, s)
		*listing = bucketListing{time.Now(), hasSnapshots, err}
	}
	if listing.hasSnapshots {
		past.Bucket = s.Backup.URL()
	}

	if err := errors.Join(dirErr, listing.err); err != nil {
		past.Unread = format.OneLine(err)
	}
	return past
}

// LocalSnapshots lists the snapshots in this host's directory, which need not exist.
func LocalSnapshots(ctx context.Context, s settings.Settings) ([]backup.File, error) {
	dir, point := s.Backup.Directory(), s.UnmountedSnapshots
	if point != "" && mounts.Own().Missing([]string{point}, point) != "" {
		return nil, fmt.Errorf("%s is on the disk at %s, which is not mounted", dir, point)
	}

	files, err := listSnapshots(ctx, backup.Directory(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return files, err
}

// DescribeLocalSnapshots reads the manifests in a directory in which LocalSnapshots has found snapshots.
func DescribeLocalSnapshots(ctx context.Context, s settings.Settings) (backup.Listing, error) {
	dir := backup.Directory(s.Backup.Directory())
	return listInTime(ctx, dir, backup.CatalogOf(dir, nil).List)
}

func bucketHasSnapshots(ctx context.Context, s settings.Settings) (bool, error) {
	at, err := backup.ParseBucket(s.Backup.URL())
	if err != nil {
		return false, err
	}

	store, _, err := backup.OpenBucket(*at, s.Bucket)
	if err != nil {
		return false, err
	}

	files, err := listSnapshots(ctx, store)
	return len(files) > 0, err
}

func listSnapshots(ctx context.Context, store backup.Store) ([]backup.File, error) {
	files, err := listInTime(ctx, store, store.List)
	return filter.Keep(files, backup.File.IsSnapshot), err
}

// listInTime lists in a goroutine, because a context cannot interrupt a network file system that hangs.
func listInTime[T any](ctx context.Context, store backup.Store, list func(context.Context) (T, error),
) (zero T, _ error) {
	ctx, cancel := context.WithTimeout(ctx, listingTimeout)
	defer cancel()

	var listing T
	err, finished := background.Start(func() (err error) {
		listing, err = list(ctx)
		return err
	}).Await(ctx)
	if !finished {
		return zero, fmt.Errorf("%s does not answer", store.Location(""))
	}
	return listing, err
}
