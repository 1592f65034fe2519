package backup

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/etcdapi"
	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/joiner"
)

// These limits keep Newest cheap, because each host calls it every minute.
const (
	maxSearchAge = 30 * 24 * time.Hour // in a bucket
	maxManifests = 12                  // for each listing of a bucket
)

// Found is the result of Newest. It is zero if there is no snapshot.
type Found struct {
	Stored
	LacksSignature bool // one of the keys has not signed it
}

// Newest returns the newest snapshot of a timeline in a store. If a bucket has a recent one, that takes two requests,
// however many objects it has. Without keys, the manifests in a bucket are not verified.
func Newest(ctx context.Context, store Store, keys signed.Keys, t catalog.Timeline, now time.Time) (Found, error) {
	b, isBucket := store.(Bucket)
	if !isBucket {
		return newestInDirectory(ctx, store, t, now)
	}
	found, err := b.newestWithin(ctx, catalog.MaxBackupAge, keys, t, now)
	if err != nil || found.Name != "" {
		return found, err
	}
	return b.newestWithin(ctx, maxSearchAge, keys, t, now)
}

func newestInDirectory(ctx context.Context, dir Store, t catalog.Timeline, now time.Time) (Found, error) {
	files, err := dir.List(ctx)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return Found{}, err
	}
	for _, s := range candidates(dir, files, t.Cluster, now) {
		s.readOptionalManifest(ctx)
		if t.IsBackedUpBy(s.Entry()) {
			return Found{Stored: s}, nil
		}
	}
	return Found{}, nil
}

func (b Bucket) newestWithin(ctx context.Context, age time.Duration, keys signed.Keys, t catalog.Timeline, now time.Time) (Found, error) {
	files, err := b.completeSince(ctx, now.Add(-age))
	if err != nil {
		return Found{}, err
	}
	all := candidates(b, files, t.Cluster, now)
	for _, s := range all[:min(len(all), maxManifests)] {
		stored, err := readRecord(ctx, b, s.Name+manifestSuffix)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return Found{}, err
		}
		m, unverified := verifyManifest(keys, s.Name, stored)
		isTrusted, isWhole := unverified == nil || len(keys) == 0, m.Name == s.Name && m.Size == s.Size
		s.Manifest = m
		if isTrusted && isWhole && t.IsBackedUpBy(s.Entry()) {
			_, notByAll := signed.Verify(keys, kindManifest, stored)
			return Found{s, len(keys) > 0 && notByAll != nil}, nil
		}
	}
	return Found{}, nil
}

// completeSince lists the files that have a manifest. Names sort by time, so the store can skip the older ones.
func (b Bucket) completeSince(ctx context.Context, since time.Time) (files []File, err error) {
	objects, err := b.Objects.ListAfter(ctx, "etcd-"+since.UTC().Format("20060102T15"), maxListed)
	exists := map[string]bool{}
	for _, o := range objects {
		exists[o.Name] = true
	}
	for _, o := range objects {
		if exists[o.Name+manifestSuffix] {
			files = append(files, File{o.Name, o.Size})
		}
	}
	return files, err
}

// candidates returns the files that are named like snapshots of a cluster, the newest first.
func candidates(store Store, files []File, cluster joiner.ID, now time.Time) (all []Stored) {
	for _, f := range files {
		s, isSnapshot := storedByName(store, f)
		if isSnapshot && s.Cluster == cluster && s.Time.Sub(now) <= catalog.MaxClockSkew {
			all = append(all, s)
		}
	}
	slices.SortFunc(all, func(a, b Stored) int { return byTime(b, a) })
	return all
}

// ReadTimeline is like EnsureTimeline, but writes nothing. If the timeline has yet to be started, the result has no ID.
func ReadTimeline(ctx context.Context, store etcdapi.Store, cluster joiner.ID) (none catalog.Timeline, err error) {
	marker, err := store.Get(ctx, joiner.RecoveredKey)
	if err != nil {
		return none, err
	}
	key, err := store.Get(ctx, catalog.TimelineKey)
	if err != nil {
		return none, err
	}
	stored, plan := catalog.ParseTimeline(key.Value), recoveryPlan(marker.Value)
	if stored.Describes(cluster, plan) {
		return stored, nil
	}
	return stored.Child("", cluster, plan), nil
}
