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
	// Own is how far this host's database has got.
	Own Progress
	// Later is nil unless a backup has got further. Place is the directory or the URL that has it.
	Later *backup.Choice
	Place string
	// Unread is why a place could not be searched.
	Unread error
}

// Progress is how many writes a database has. A change of the users raises only the revision of auth.
type Progress struct {
	Revision     int64
	AuthRevision uint64 // zero if it is unknown
}

// ProgressOf returns the progress of a backup.
func ProgressOf(c backup.Choice) Progress { return Progress{c.State().Revision, c.AuthRevision} }

// IsAheadOf reports whether p has writes that another database of its timeline lacks.
func (p Progress) IsAheadOf(other Progress) bool {
	hasLaterUsers := other.AuthRevision != 0 && p.AuthRevision > other.AuthRevision
	return p.Revision > other.Revision || (p.Revision == other.Revision && hasLaterUsers)
}

// Lacks reports whether this host still lacks writes of the backups once etcd has applied so many further entries of its log.
// Each entry raises one of the two revisions by one at most.
func (c Comparison) Lacks(unapplied int64) bool {
	if c.Later == nil {
		return false
	}

	later := ProgressOf(*c.Later)
	missed := later.Revision - c.Own.Revision
	if c.Own.AuthRevision != 0 && later.AuthRevision > c.Own.AuthRevision {
		missed += int64(later.AuthRevision - c.Own.AuthRevision)
	}
	return missed > unapplied
}

// CompareWithBackups searches this host's directory and its bucket, so it is only for an outage.
func CompareWithBackups(ctx context.Context, s settings.Settings, d joiner.Disk) (c Comparison) {
	own, err := backup.BetweenCommits(s.Policy.DataDir, func(dir string) (snapcatalog.Data, error) {
		data := backup.DataOf(dir, d, time.Now())
		data.Revision = datadir.Revision(dir) // and not that of an archive that was just made
		return data, nil
	})
	if err != nil || own.Revision == 0 { // etcd 2 has no database, and no backups
		return c
	}

	auth, _ := datadir.ReadAuth(s.Policy.DataDir) // after an error, only the keys are compared
	c.Own = Progress{own.Revision, auth.Revision}
	furthest := c.Own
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
		savedAt := latest.State().Time.Add(time.Second)
		isOfEarlierCluster := own.Timeline.ID == "" && own.Revision > 1 && backup.IsDataNewerThan(s.Policy.DataDir, savedAt)
		if latest.Entry().Timeline.Continues(own.Timeline) && ProgressOf(latest).IsAheadOf(furthest) && !isOfEarlierCluster {
			furthest, c.Later, c.Place = ProgressOf(latest), &latest, place
		}
	}
	return c
}
