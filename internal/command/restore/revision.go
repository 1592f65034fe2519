package restore

import (
	"os"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/etcd/revbump"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/snapshot"
)

// maxPlausible is far above any revision that etcd or a jump reaches, and leaves room for a jump that is exact in JSON.
const maxPlausible = 1 << 52

// bump returns the number of revisions to skip.
//
// The clock alone is not enough if the cluster was restored after this snapshot by an earlier release, which jumps
// further, or on a host whose clock was ahead. So the jump starts from the highest revision of which this host has
// evidence: in its data, in its archives, or in the name of a later snapshot in the same directory.
func (r Restore) bump(dataDir string) int64 {
	from, taken := max(r.Snapshot.Revision, r.Snapshot.LastRevision), takenAt(r.Snapshot)
	switch {
	case r.Bump == nil:
	case *r.Bump == 0:
		return 0
	default: // clients have also seen the revisions that were rewound
		return max(*r.Bump, *r.Bump+from-r.Snapshot.Revision)
	}
	for _, seen := range append(revisionsBeside(r.Snapshot.File, taken), datadir.HighestRevision(dataDir, taken)) {
		if seen <= maxPlausible {
			from = max(from, seen)
		}
	}
	return revbump.Revision(from, time.Now()) - r.Snapshot.Revision
}

// revisionsBeside returns the revisions of the snapshots in the directory of file that were saved since the given time.
func revisionsBeside(file string, since time.Time) (revisions []int64) {
	entries, _ := os.ReadDir(backup.DirectoryOf(file)) // a directory that cannot be listed has no evidence
	for _, entry := range entries {
		if name, valid := snapshot.Parse(entry.Name()); valid && !name.At.Before(since) {
			revisions = append(revisions, name.Revision)
		}
	}
	return revisions
}
