package host

import (
	"context"
	"testing"

	"github.com/sirupsen/logrus"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
	"github.com/sttts/elastic-etcd/joiner"
)

// ownMember answers from one database.
type ownMember struct {
	Probes
	db *mvccdb.DB
}

func (m ownMember) RangeAt(ctx context.Context, _, _ joiner.ID, r *pb.RangeRequest) (*pb.RangeResponse, error) {
	return m.db.Range(ctx, r)
}

func databaseWith(t *testing.T, timelines ...snapcatalog.Timeline) *mvccdb.DB {
	db := mvccdb.New(t)
	db.Put("/app", "1")
	for _, timeline := range timelines {
		db.Put(snapcatalog.TimelineKey, string(timeline.Value()))
	}
	db.Revision() // commits
	return db
}

func TestOtherTimeline(t *testing.T) {
	first, unrelated := snapcatalog.Timeline{ID: "00000000000000a1"}, snapcatalog.Timeline{ID: "00000000000000c3"}
	own := first.Child("00000000000000b2", 7, "")
	member := joiner.Disk{State: joiner.DiskData, ClusterID: 7, MemberID: 1}
	withoutKey := func(db *mvccdb.DB) *mvccdb.DB {
		db.Delete(snapcatalog.TimelineKey)
		db.Compact(db.Put("/app", "2"))
		db.Revision()
		return db
	}

	for name, c := range map[string]struct {
		atStart func(recorded *mvccdb.DB) *mvccdb.DB
		member  joiner.ID
		want    bool
	}{
		"its own disk":                  {func(db *mvccdb.DB) *mvccdb.DB { return db }, 1, false},
		"a client has deleted the key":  {withoutKey, 1, false},
		"its disk before a restore":     {func(*mvccdb.DB) *mvccdb.DB { return databaseWith(t, first) }, 1, false},
		"a disk of another bootstrap":   {func(*mvccdb.DB) *mvccdb.DB { return databaseWith(t, unrelated) }, 1, true},
		"a disk from before adoption":   {func(*mvccdb.DB) *mvccdb.DB { return databaseWith(t) }, 1, true},
		"the record is of other member": {func(*mvccdb.DB) *mvccdb.DB { return databaseWith(t, unrelated) }, 2, false},
	} {
		recorded := databaseWith(t, first, own)
		r := newRig(t, settings.Settings{HistoryDir: t.TempDir(), Policy: joiner.Policy{DataDir: recorded.DataDir}}, logrus.New())
		r.Parts.Probes = ownMember{db: recorded}
		if err := r.host.RecordTimeline(t.Context(), member, own.ID); err != nil {
			t.Fatal(err)
		}

		// The other disk is mounted at the same path, so it gets the same record.
		record := r.host.TimelineFile().Read()
		r.Parts.Settings.Policy.DataDir = c.atStart(recorded).DataDir
		if r.Parts.Settings.Policy.DataDir != recorded.DataDir && record.DataCreated.Equal(backup.DataCreated(r.Parts.Settings.Policy.DataDir)) {
			record.DataCreated = record.DataCreated.Add(-1) // both were created within one tick of the file system's clock
		}
		if err := r.host.TimelineFile().Save(record); err != nil {
			t.Fatal(err)
		}

		atStart := member
		atStart.MemberID = c.member
		if got := r.host.scanner.hasOtherTimeline(atStart); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

// After a power failure, no host would find the timeline in its data, and all would wait for each other.
func TestTimelineIsNotRecordedBeforeItIsInTheDatabase(t *testing.T) {
	own := snapcatalog.Timeline{ID: "00000000000000a1"}
	r := newRig(t, settings.Settings{HistoryDir: t.TempDir(), Policy: joiner.Policy{DataDir: databaseWith(t).DataDir}}, logrus.New())
	r.Parts.Probes = ownMember{db: databaseWith(t, own)}
	err := r.host.RecordTimeline(t.Context(), joiner.Disk{ClusterID: 7, MemberID: 1}, own.ID)
	if got := r.host.TimelineFile().Read(); err != nil || got.Timeline.ID != "" {
		t.Errorf("got %v, and the record %+v", err, got)
	}
}

func TestTimelineOfTheOnlyMemberAfterARecovery(t *testing.T) {
	before := snapcatalog.Timeline{ID: "00000000000000a1"}
	damaged := joiner.Disk{State: joiner.DiskDamaged, ClusterID: 7, MemberID: 2}
	survivor := []joiner.Member{{ID: 1, Health: joiner.Health{QuorumConfirmed: true}}}
	for want, theirs := range map[joiner.TimelineRelation]snapcatalog.Timeline{
		"":                       before.Child("00000000000000b2", 7, "a plan"),
		joiner.TimelineUnrelated: {ID: "00000000000000c3"},
	} {
		r := newRig(t, settings.Settings{HistoryDir: t.TempDir(), Policy: joiner.Policy{DataDir: "/data"}}, logrus.New())
		r.Parts.Probes = ownMember{db: databaseWith(t, theirs)}
		if err := r.host.TimelineFile().Save(statedir.OwnTimeline{Cluster: 7, Member: 2, Timeline: before}); err != nil {
			t.Fatal(err)
		}

		var facts joiner.SelfRepairFacts
		if r.host.scanner.addTimelines(t.Context(), &facts, damaged, survivor); facts.ClusterTimeline != want {
			t.Errorf("got %q, want %q", facts.ClusterTimeline, want)
		}
	}
}
