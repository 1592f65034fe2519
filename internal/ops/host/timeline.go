package host

import (
	"bytes"
	"context"
	"io"
	"os"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/sttts/elastic-etcd/internal/adapter/datadir"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/keyspace"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/joiner"
)

// TimelineFile returns the record of the timeline of this host's member. joiner/data_timeline.go says what it is for.
func (h *Host) TimelineFile() statedir.TimelineFile {
	return statedir.TimelineFileOf(h.settings.HistoryDir, h.settings.Policy.DataDir)
}

// RecordTimeline records the timeline of this host's running member. It waits for a later call if etcd has not yet written
// the key to its database, because after a power failure all hosts would otherwise miss it there, and wait for each other.
// It does nothing if the record has the cluster's current timeline.
func (h *Host) RecordTimeline(ctx context.Context, d joiner.Disk, current snapcatalog.TimelineID) error {
	if recorded := h.TimelineFile().Read(); current == "" || (recorded.IsOf(d) && recorded.Timeline.ID == current) {
		return nil
	}

	dataDir := h.settings.Policy.DataDir
	key := timelineKeyAt(ctx, h.api.Probes, d.ClusterID, d.MemberID)
	own := statedir.OwnTimeline{
		Cluster: d.ClusterID, Member: d.MemberID, Timeline: snapcatalog.ParseTimeline(key.GetValue()),
		Revision: key.GetModRevision(), DataCreated: backup.DataCreated(dataDir),
	}

	var isInDatabase bool
	err := backup.LiveView(ctx, dataDir)(func(db *io.SectionReader) error {
		isInDatabase = hasTimelineRow(db, own)
		return nil
	})
	if err != nil || !isInDatabase {
		return nil
	}
	return h.TimelineFile().Save(own)
}

// timelineKeyAt returns nil if the member has no such key, or does not answer.
func timelineKeyAt(ctx context.Context, probes Probes, cluster, member joiner.ID) *mvccpb.KeyValue {
	ctx, cancel := context.WithTimeout(ctx, optionalKeyTimeout)
	defer cancel()
	res, err := probes.RangeAt(ctx, cluster, member, &pb.RangeRequest{Key: []byte(snapcatalog.TimelineKey)})
	if err != nil || len(res.Kvs) == 0 {
		return nil
	}
	return res.Kvs[0]
}

// hasTimelineRow reports whether a database has the put of the recorded timeline. That takes a few pages to find out.
func hasTimelineRow(db *io.SectionReader, own statedir.OwnTimeline) (has bool) {
	if own.Timeline.ID == "" {
		return false
	}

	_ = keyspace.EachChange(db, db.Size(), own.Revision, own.Revision, func(c keyspace.Change) error { // an error shows no row
		if string(c.Key) != snapcatalog.TimelineKey || c.Deleted {
			return nil
		}
		kv, err := c.Decode()
		has = snapcatalog.ParseTimeline(kv.GetValue()).ID == own.Timeline.ID
		return err
	})
	return has
}

// storedTimelineKey reads the whole database. It returns nil if that has no such key.
func storedTimelineKey(db *io.SectionReader) (*mvccpb.KeyValue, error) {
	found, err := keyspace.Read(db, db.Size(), func(name []byte) bool { return string(name) == snapcatalog.TimelineKey })
	return found[snapcatalog.TimelineKey], err
}

// withStoppedDatabase calls read for the database of an etcd that does not run, if there is one.
func withStoppedDatabase(dataDir string, read func(db *io.SectionReader) error) error {
	_, err := datadir.WithDatabase(dataDir, func(file *os.File, size int64) error { return read(io.NewSectionReader(file, 0, size)) })
	return err
}

// timelineCheck is the last result of hasOtherTimeline, which a host that waits repeats only if its log has changed.
type timelineCheck struct {
	lastEntry uint64
	isOther   bool
}

// hasOtherTimeline returns Observation.HasOtherTimeline. A database that cannot be read is no reason to keep a member down.
func (sc *Scanner) hasOtherTimeline(d joiner.Disk) bool {
	if d.State != joiner.DiskData || d.Running {
		return false
	}
	own, dataDir := sc.host.TimelineFile().Read(), sc.settings.Policy.DataDir
	if !own.IsOf(d) {
		return false
	}

	if d.Last == 0 || d.Last != sc.timeline.lastEntry {
		var isOther bool
		err := withStoppedDatabase(dataDir, func(db *io.SectionReader) error {
			if hasTimelineRow(db, own) {
				return nil
			}
			key, err := storedTimelineKey(db)
			// The very same directory can lose the key too, if a client deletes it and a compaction follows.
			wasDeleted := key == nil && own.DataCreated.Equal(backup.DataCreated(dataDir))
			isOther = !wasDeleted && relationOf(key, own) != ""
			return err
		})
		sc.timeline = timelineCheck{d.Last, isOther && err == nil}
	}
	return sc.timeline.isOther
}

// relationOf relates the timeline in a key, which may be nil, to the recorded one.
func relationOf(key *mvccpb.KeyValue, own statedir.OwnTimeline) joiner.TimelineRelation {
	switch t := snapcatalog.ParseTimeline(key.GetValue()); {
	case t.ID == "":
		return joiner.TimelineUnknown
	case t.HasRootOf(own.Timeline) || t.SharesHistory(own.Timeline):
		return ""
	}
	return joiner.TimelineUnrelated
}

// addTimelines compares the timeline of a member whose data is not in doubt with that of the data d or, if that is damaged,
// with this host's record. After a recovery, that member may be the only one, and so agree with nobody.
func (sc *Scanner) addTimelines(ctx context.Context, facts *joiner.SelfRepairFacts, d joiner.Disk, members []joiner.Member) {
	var theirs *mvccpb.KeyValue
	for _, m := range members {
		isWitness := m.ID != d.MemberID && !m.Learner && m.Health.QuorumConfirmed && !facts.Running.Doubts(m.ID)
		if theirs == nil && isWitness {
			theirs = timelineKeyAt(ctx, sc.api.Probes, d.ClusterID, m.ID)
		}
	}

	if d.State == joiner.DiskDamaged {
		if own := sc.host.TimelineFile().Read(); own.IsOf(d) {
			facts.ClusterTimeline = relationOf(theirs, own)
		}
		return
	}

	var own *mvccpb.KeyValue
	if d.Running {
		own = timelineKeyAt(ctx, sc.api.Probes, d.ClusterID, d.MemberID)
	} else {
		_ = withStoppedDatabase(sc.settings.Policy.DataDir, func(db *io.SectionReader) (err error) { // an error shows no key
			own, err = storedTimelineKey(db)
			return err
		})
	}

	// A divergence shifts the revisions, so they are ignored. How often the key was written matters, because a member of a
	// former cluster that replicates from a new one overwrites its own key with theirs.
	facts.SharesTimeline = own != nil && theirs != nil && own.Version == theirs.Version && bytes.Equal(own.Value, theirs.Value)
}
