package snapshots

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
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

		if latest.Store == nil { // an error comes with a choice, if an unreadable file may have still later writes
			continue
		}

		// Without a timeline, an earlier deployment of plain etcd has the same IDs. A member that was created after a backup
		// of its own cluster has got those writes, unless it has got none.
		state := latest.State()
		isOfEarlierCluster := own.Timeline.ID == "" && c.Revision > 1 && backup.IsDataNewerThan(s.Policy.DataDir, state.Time.Add(time.Second))
		if latest.Entry().Timeline.Continues(own.Timeline) && state.Revision > own.Revision && !isOfEarlierCluster {
			own.Revision, c.Later, c.Place = state.Revision, &latest, place
		}
	}
	return c
}
