package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

// Comparison says whether the backups have writes that this host's data lacks, as after it was down.
type Comparison struct {
	// Revision is that of this host's database.
	Revision int64
	// Later is nil unless a backup has a higher revision. Place is the directory or the URL that has it.
	Later *backup.Choice
	Place string
	// Unread is why a place could not be searched.
	Unread error
}

// CompareWithBackups searches this host's directory and its bucket, so it is only for an outage.
func CompareWithBackups(ctx context.Context, s settings.Settings, d joiner.Disk) (c Comparison) {
	own, err := backup.BetweenCommits(s.Policy.DataDir, func(dir string) (snapcatalog.Data, error) {
		data := backup.DataOf(dir, d, time.Now())
		data.Revision = datadir.Revision(dir) // an archive that was just made does not count
		return data, nil
	})
	if err != nil || own.Revision == 0 { // etcd 2 has no database, and no backups
		return c
	}

	c.Revision = own.Revision
	for _, place := range []string{s.Backup.Directory(), s.Backup.URL()} {
		if place == "" {
			continue
		}

		latest, err := latestIn(ctx, s, place, snapcatalog.Query{Own: own.Timeline})
		if err != nil && !errors.Is(err, backup.ErrNoSnapshot) && !errors.Is(err, fs.ErrNotExist) {
			c.Unread = errors.Join(c.Unread, fmt.Errorf("%s: %w", place, err))
		}

		// Choose also returns a choice with an error, if an unreadable file may have still later writes.
		if latest.Store == nil {
			continue
		}
		if revision := latest.State().Revision; latest.Entry().Timeline.Continues(own.Timeline) && revision > own.Revision {
			own.Revision, c.Later, c.Place = revision, &latest, place
		}
	}
	return c
}
