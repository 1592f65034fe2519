package restore

import (
	"fmt"
	"io"
	"sync"

	"github.com/sttts/elastic-etcd/internal/ops/elections"
	"github.com/sttts/elastic-etcd/internal/rules/catalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/joiner"
)

// beforeRewind is what a restore needs from the revisions that it drops. It is zero if it drops none.
type beforeRewind struct {
	timeline   catalog.Timeline // its key may have been written after the moment
	patroni    elections.Plan   // a node that joined after the moment may have the newest rows
	patroniErr error
}

func (b *beforeRewind) read(db *io.SectionReader, found snapfile.Snapshot) {
	var cluster joiner.ID
	if found.Cluster != nil {
		cluster = *found.Cluster
	}
	var scans sync.WaitGroup
	scans.Go(func() { b.timeline = backup.TimelineIn(db, db.Size(), cluster) })
	b.patroniErr = b.patroni.ReadOther(db, db.Size())
	scans.Wait()
}

func describeRewind(s snapfile.Snapshot) string {
	return fmt.Sprintf("a restore rewinds the keys from revision %d to %d. Users and permissions stay as in the snapshot, "+
		"and a key whose lease has ended in between expires after %d seconds", s.LastRevision, s.Revision, keyspace.RevivedLeaseTTL)
}
