package backup

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/rules/rollout"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

const (
	kindFork rollout.Kind = "fork"
	// forkPrefix is followed by the ID of a timeline. The name must not end in .json, because hosts that have lost their
	// token take the newest such object for a manifest.
	forkPrefix = ".fork-"
)

// RecordFork records the timeline of a restore beside the snapshots. It needs no place, because it applies only to the
// timelines that it names.
func RecordFork(ctx context.Context, s Store, keys rollout.Keys, t catalog.Timeline) error {
	return s.Put(ctx, forkPrefix+string(t.ID), rollout.Sign(keys, kindFork, t.Value()))
}

// readForks ignores the forks that are damaged or forged.
func (c Catalog) readForks(ctx context.Context, s Store, files []File) (forks []catalog.Timeline, err error) {
	for _, f := range files {
		if !strings.HasPrefix(f.Name, forkPrefix) {
			continue
		}
		stored, err := readRecord(ctx, s, f.Name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
			return nil, exit.NotNow(err)
		}
		t, unverified := rollout.VerifyJSON[catalog.Timeline](c.Keys, kindFork, stored)
		isTrusted := unverified == nil || s.SignedAs() == ""
		if isTrusted && t.ID.IsValid() {
			forks = append(forks, t)
		}
	}
	return forks, nil
}
