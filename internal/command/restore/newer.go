package restore

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// bucketTimeout lets a restore from a directory continue if the disaster has also hit the bucket.
const bucketTimeout = 30 * time.Second

// BucketIsNewer reports whether a host's bucket comes closer to the moment of a query than its directory does.
func BucketIsNewer(ctx context.Context, dir, bucket backup.Catalog, q catalog.Query) (bool, error) {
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
