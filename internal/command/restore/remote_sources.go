package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

// SetArgument takes the argument of the command: "", the name of a snapshot, its URL, or the URL of its directory.
func (c *Remote) SetArgument(text string) error {
	if !bucket.IsURL(text) {
		c.name = cmp.Or(backup.NameInStore(text), text)
		return nil
	}
	at, err := bucket.Parse(text)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	if at.Endpoint == "" { // a host would look there too
		at.Endpoint = c.Mailbox.store.Location().Endpoint
	}
	from, name, err := backup.OpenBucket(at, c.Host.Settings.Bucket)
	if err != nil {
		return exit.Usagef("%w", err)
	}
	c.from, c.name = &from, name
	return nil
}

// choose returns the snapshot to restore. A store that cannot be read is an error, because it may have the latest one.
func (c Remote) choose(ctx context.Context, snapshots backup.Catalog) (backup.Choice, error) {
	choice, err := snapshots.Choose(ctx, c.name, c.Query)
	if len(snapshots.Stores) > 1 && exit.Code(err) == joiner.ExitNotNow {
		err = exit.NotNow(fmt.Errorf("%w; the latest snapshot may be there: to look in only one place, pass its URL as the argument", err))
	}
	return choice, err
}

// stores returns the place that the operator has named, or else all places to which the group may have uploaded snapshots.
func (c Remote) stores(offers []remoterestore.Offer) ([]backup.Store, error) {
	if c.from != nil {
		return []backup.Store{*c.from}, nil
	}
	urls := []string{c.SnapshotBucket} // first, because this machine may reach a bucket at another endpoint than the hosts
	for _, o := range offers {
		urls = append(urls, o.SnapshotBucket)
	}
	stores := []backup.Store{c.Mailbox.Snapshots()}
	for _, url := range urls {
		at, err := snapshotBucketAt(url)
		if err != nil {
			return nil, err
		}
		if at == nil {
			continue
		}
		b, _, err := backup.OpenBucket(*at, c.Host.Settings.Bucket)
		if err != nil {
			return nil, exit.Usagef("the bucket for snapshots: %w", err)
		}
		if !slices.ContainsFunc(stores, func(s backup.Store) bool { return s.SignedAs() == b.SignedAs() }) {
			stores = append(stores, b)
		}
	}
	return stores, nil
}

// snapshotBucketAt parses a value of --snapshot-bucket. It returns nil if that names no bucket.
func snapshotBucketAt(value string) (*bucket.Location, error) {
	return backup.Destination{Bucket: value, Encrypted: true}.Location()
}

// directoryOf returns the remoterestore.Snapshot.Directory of a store.
func (m *Mailbox) directoryOf(s backup.Store) string {
	b, isBucket := s.(backup.Bucket)
	if !isBucket || b.SignedAs() == m.Snapshots().SignedAs() {
		return ""
	}
	at := b.Objects.Location()
	at.Endpoint = ""
	return at.String()
}
