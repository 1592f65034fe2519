package snapshots

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// CheckBucketWith returns an error unless this host's bucket has a snapshot that verifies with the given secret alone.
// It returns nil if the host has no bucket, because a snapshot in a directory needs no signature.
func CheckBucketWith(ctx context.Context, s settings.Settings, secretID string) error {
	url := s.Backup.URL()
	if url == "" {
		return nil
	}

	keys := s.SigningKeys()
	maps.DeleteFunc(keys, func(id string, _ []byte) bool { return id != secretID })
	listing, err := inTime(ctx, latestTimeout, func(ctx context.Context) (backup.Listing, error) {
		store, err := backup.OpenStore(url, s.Bucket)
		if err != nil {
			return backup.Listing{}, err
		}
		return backup.CatalogOf(store, keys).ListReadable(ctx)
	})
	if err != nil {
		return fmt.Errorf("it is unknown whether a snapshot in %s verifies with the secret %s: %w", url, secretID, err)
	}

	if !slices.ContainsFunc(listing.Snapshots, func(s backup.Stored) bool { return s.Unverified == nil }) {
		return fmt.Errorf("no snapshot in %s verifies with the secret %s yet", url, secretID)
	}
	return nil
}
