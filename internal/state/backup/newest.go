package backup

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/joiner"
)

// These limits keep Newest cheap, because each host calls it every minute.
const (
	maxSearchAge = 30 * 24 * time.Hour // in a bucket
	maxManifests = 12                  // for each listing
)

// Newest returns the newest daily snapshot of a timeline in a store, or the zero value. If a bucket has a recent one, that takes
// two requests, however many objects it has. Without keys, the manifests in a bucket are not verified.
func Newest(ctx context.Context, store Store, keys signed.Keys, t snapcatalog.Timeline, now time.Time) (Stored, error) {
	for _, age := range []time.Duration{snapcatalog.MaxBackupAge, maxSearchAge} {
		files, err := store.listSince(ctx, now.Add(-age))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Stored{}, err
		}
		all := candidates(store, files, t.Cluster, now)
		for _, s := range all[:min(len(all), maxManifests)] {
			if err := (Catalog{Keys: keys}).readManifest(ctx, &s); err != nil {
				return Stored{}, err
			}
			if s.isUsable(keys) && t.IsBackedUpBy(s.Entry()) {
				return s, nil
			}
		}
	}

	return Stored{}, nil
}

// DailySince returns the newest sound snapshots of a timeline outside of its ring, the newest first. It reads only the manifests of
// those whose revision is wanted, and may omit those from before a time.
func DailySince(ctx context.Context, store Store, keys signed.Keys, t snapcatalog.Timeline, since time.Time, isWanted func(revision int64) bool) ([]Stored, error) {
	files, err := store.listSince(ctx, since)
	if err != nil {
		return nil, err
	}

	all := slices.DeleteFunc(candidates(store, files, t.Cluster, time.Now()), func(s Stored) bool { return !isWanted(s.Revision) })
	all = all[:min(len(all), maxManifests)]
	if err := (Catalog{Keys: keys}).SkippingUnreadable().readManifests(ctx, all); err != nil {
		return nil, err
	}

	return slices.DeleteFunc(all, func(s Stored) bool {
		return !s.isUsable(keys) || s.Corrupt || s.Timeline.ID != t.ID
	}), nil
}

func (s Stored) isUsable(keys signed.Keys) bool {
	isTrusted := s.Unverified == nil || len(keys) == 0
	isWhole := s.hasItsSize || !s.Store.NeedsSignature() // --run may have compressed a local file
	return isTrusted && isWhole && !IsUnreadable(s.Unverified)
}

// candidates returns the files that are named like snapshots of a cluster, the newest first.
func candidates(store Store, files []File, cluster joiner.ID, now time.Time) (all []Stored) {
	for _, f := range files {
		s, isSnapshot := storedByName(store, f)
		if isSnapshot && s.Cluster == cluster && s.Time.Sub(now) <= snapcatalog.MaxClockSkew {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b Stored) int { return byTime(b, a) })
	return all
}
