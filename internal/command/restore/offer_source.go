package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/sttts/elastic-etcd/internal/rules/remoterestore"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// snapshotBucket returns where this host would upload snapshots, if that is set explicitly.
func (o *Offering) snapshotBucket() (at bucket.Location, isSet bool) {
	configured, _ := snapshotBucketAt(o.SnapshotBucket) // nothing was uploaded to an invalid URL
	if configured == nil {
		return at, false
	}
	return configured.WithDefaults(o.Host.Settings.Bucket.Env), true
}

// locate returns the store from which this host can download a requested snapshot. It tries only the endpoints in its own settings.
func (o *Offering) locate(ctx context.Context, snap remoterestore.Snapshot) (backup.Bucket, error) {
	if snap.Directory == "" {
		return o.Mailbox.Snapshots(), nil
	}
	requested, err := bucket.Parse(snap.Directory)
	if err != nil {
		return backup.Bucket{}, err
	}
	known := []bucket.Location{o.Mailbox.store.Location()}
	if own, isSet := o.snapshotBucket(); isSet {
		known = slices.Insert(known, 0, own)
	}
	var firstErr error
	for _, at := range known {
		if at.Bucket != requested.Bucket {
			at.Region = cmp.Or(requested.Region, at.Region)
		}
		at.Bucket, at.Prefix = requested.Bucket, requested.Prefix
		objects, err := bucket.Open(at, o.Host.Settings.Bucket)
		store := backup.Bucket{Objects: objects}
		if err == nil {
			_, err = sourceOf(store, snap).Header(ctx)
		}
		if err == nil {
			return store, nil
		}
		firstErr = cmp.Or(firstErr, err)
	}
	return backup.Bucket{}, exit.Errorf("%w", firstErr).WithHint(fmt.Sprintf(
		"give the hosts access to %s at the endpoint of their token or of their --snapshot-bucket, or %s", requested.Path(), o.Mailbox.copyHint(snap.Name)))
}

func (m *Mailbox) copyHint(name string) string {
	return fmt.Sprintf("copy %s and %[1]s.json to %s, and pass that name as the argument", name, m.Snapshots().SignedAs())
}

func sourceOf(store backup.Store, snap remoterestore.Snapshot) snapfile.Source {
	source := backup.SourceOf(store, snap.Name, &snapfile.Digest{Size: snap.Size, SHA256: snap.SHA256, HeaderSHA256: snap.HeaderSHA256})
	source.Name, source.Revision = snap.FileName, snap.Revision
	return source
}
