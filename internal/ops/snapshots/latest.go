package snapshots

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
)

// latestTimeout limits the wait for each place, because it delays the report of an outage.
const latestTimeout = 5 * time.Second

// Latest is what a host without data can restore.
type Latest struct {
	// Exists means that there are snapshots, even if none can be chosen.
	Exists bool
	// Choice is nil unless all places were read, and the latest data is clear.
	Choice *backup.Choice
}

// FindLatest chooses between this host's directory and its bucket, as restore does. It lists both, so it is only for an
// outage. timeline is that of this host if other clusters share its directory, or "".
func FindLatest(ctx context.Context, s settings.Settings, timeline snapcatalog.TimelineID) (found Latest) {
	isClear := true
	var restored snapcatalog.Timeline // from a snapshot that the directory lacks
	consider := func(place string, q snapcatalog.Query) {
		c, err := latestIn(ctx, s, place, q)
		isEmpty := errors.Is(err, backup.ErrNoSnapshot) || errors.Is(err, fs.ErrNotExist)
		t, isElsewhere := backup.RestoredElsewhere(err)
		if isElsewhere && place != s.Backup.URL() {
			restored = t
		} else {
			isClear = isClear && (err == nil || isEmpty)
		}
		needsOperator := errors.Is(err, backup.ErrUnclear) || errors.Is(err, backup.ErrUnverified)
		found.Exists = found.Exists || err == nil || needsOperator
		if err == nil && (found.Choice == nil || stateOf(c).Advances(stateOf(*found.Choice))) {
			found.Choice = &c
		}
	}

	consider(s.Backup.Directory(), snapcatalog.Query{Timeline: timeline})
	if url := s.Backup.URL(); url != "" {
		q := snapcatalog.Query{Own: restored}
		if found.Choice != nil { // it says which of the bucket's timelines is this host's
			q.Own = found.Choice.Entry().Timeline
		}
		consider(url, q)
	}

	if !isClear {
		found.Choice = nil
	}
	return found
}

func latestIn(ctx context.Context, s settings.Settings, place string, q snapcatalog.Query) (backup.Choice, error) {
	return inTime(ctx, latestTimeout, func(ctx context.Context) (backup.Choice, error) {
		store, err := backup.OpenStore(place, s.Bucket)
		if err != nil {
			return backup.Choice{}, err
		}
		return backup.CatalogOf(store, s.SigningKeys()).Choose(ctx, "", q)
	})
}
