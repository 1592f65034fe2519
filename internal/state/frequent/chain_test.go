package frequent

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	"go.etcd.io/etcd/server/v3/storage/mvcc"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/snapfile"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestChangesRestoreEachMoment(t *testing.T) {
	for _, store := range []backup.Store{backup.Directory(t.TempDir()), newBucket(t)} {
		s := newLarge(t, store)
		s.saveChanges(8)
		s.handOver()
		s.saveChanges(2)
		s.renewSnapshot()
		s.saveChanges(2)

		for revision, written := range s.times {
			if r, err := s.restore(snapcatalog.Moment{Revision: revision}); err != nil || r.Revision != revision || r.log != "" {
				t.Errorf("revision %d: got %d, %v\n%s", revision, r.Revision, err, r.log)
			}
			if r, err := s.restore(snapcatalog.Moment{Time: written.Add(61 * time.Second)}); err != nil || r.Revision < revision {
				t.Errorf("a minute after revision %d: got %d, %v", revision, r.Revision, err)
			}
		}

		if windows := snapcatalog.HistoryOf(s.listing().ForRules().Entries, s.ring.Timeline).Windows(); len(windows) != 1 {
			t.Errorf("the listing has the windows %v", windows)
		}
		w := must(Inspect(t.Context(), store, s.ring.Keys, s.ring.Timeline.ID)).Window
		if !w.LastGap.IsZero() || w.Until.Before(s.now) {
			t.Errorf("at %s, status has the window %+v", s.now, w)
		}
	}
}

func TestIdleTickAppendsNothing(t *testing.T) {
	s := newLarge(t, newBucket(t))
	s.saveChanges(1)
	before := s.listing().Segments[0]
	s.tick(Checkpointed)
	if after := s.listing().Segments[0]; after.SHA256 != before.SHA256 {
		t.Error("the segment has changed")
	}
}

func TestBacklogIsSavedInSeveralSegments(t *testing.T) {
	s := newLarge(t, backup.Directory(t.TempDir()))
	value := make([]byte, 1<<20)
	for i := range 3 {
		rand.NewChaCha8([32]byte{byte(i)}).Read(value)
		s.db.Put("/large", string(value))
	}
	s.write(1)
	s.tick(SavedChanges)
	s.wantLatest()
	if count := len(s.listing().Segments); count != 4 {
		t.Errorf("got %d segments", count)
	}

	s.now = s.now.Add(largeInterval)
	s.tick(Snapshotted) // the changes outweigh the first one
}

func TestBreakGetsASnapshotAtOnce(t *testing.T) {
	for name, cause := range map[string]func(*large){
		"another secret": func(s *large) {
			s.ring.Keys = signed.Keys{"0000000b": newKeys["0000000b"], "0000000c": []byte("the next key")}
		},
		"an upgrade":           func(s *large) { s.etcd = "3.7.0" },
		"a member is outvoted": func(s *large) { s.ring.Outvoted = []joiner.ID{2} },
		"a compaction":         func(s *large) { s.db.Compact(s.db.Revision()) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newLarge(t, newBucket(t))
			s.saveChanges(1)
			s.write(2)
			cause(s)
			s.tick(Snapshotted)
			s.write(1)
			s.tick(SavedChanges)
			s.wantLatest()
		})
	}
}

func TestSetIntervalSavesNoChanges(t *testing.T) {
	s := newLarge(t, newBucket(t))
	s.ring.Schedule = snapring.Schedule(time.Hour)
	s.write(1)
	s.tick(Checkpointed)
	if segments := s.listing().Segments; len(segments) > 0 {
		t.Errorf("got %v", segments)
	}
}

func TestRevertedMachineIsNoticedAfterItHasCaughtUp(t *testing.T) {
	s := newLarge(t, newBucket(t))
	earlier := s.db.Snapshot()
	s.saveChanges(1)
	s.db = mvccdb.FromSnapshot(t, earlier)
	s.write(10)
	if _, err := s.ring.Advance(t.Context(), s); !errors.Is(err, backup.ErrOtherHistory) {
		t.Errorf("got %v", err)
	}
}

// slowSnapshot lets clients write while a snapshot is sent, until a tick has saved that.
type slowSnapshot struct {
	*large
	saved chan struct{}
}

func (s slowSnapshot) Snapshot(ctx context.Context) (Stream, error) {
	stream, err := s.large.Snapshot(ctx)
	s.write(2)
	<-s.saved
	return stream, err
}

func TestChangesAreSavedDuringASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLarge(t, backup.Directory(t.TempDir()))
		s.saveChanges(1)
		s.now = s.now.Add(snapring.Retention)
		slow := slowSnapshot{s, make(chan struct{})}
		go func() {
			time.Sleep(90 * time.Second)
			synctest.Wait() // a sleep alone does not order this after the writes
			s.wantLatest()
			close(slow.saved)
		}()

		wantOutcome(t, s.ring, slow, Snapshotted)
		s.wantLatest()
	})
}

func TestOldSegmentsExpireWithTheirSnapshot(t *testing.T) {
	s := newLarge(t, newBucket(t))
	for range 8 {
		s.saveChanges(1)
		s.renewSnapshot()
	}
	s.saveChanges(1)

	l := s.listing()
	windows := snapcatalog.HistoryOf(l.ForRules().Entries, s.ring.Timeline).Windows()
	if len(windows) != 1 || s.now.Sub(windows[0].From.Time) < snapring.Retention {
		t.Errorf("at %s, the windows are %v", s.now, windows)
	}
	if len(l.Segments) > len(l.Snapshots) || len(l.Snapshots) > 4 {
		t.Errorf("%d snapshots and %d segments are left", len(l.Snapshots), len(l.Segments))
	}
}

func TestPruneTakesThePlainSegments(t *testing.T) {
	s := newLarge(t, backup.Directory(t.TempDir()))
	recipients := s.ring.Recipients
	for _, s.ring.Recipients = range [][]age.Recipient{nil, recipients} {
		s.users += ", with other recipients"
		s.renewSnapshot()
		s.saveChanges(1)
	}

	l := s.listing()
	freed := l.SegmentsFreedBy(l.PlainLeftovers())
	if len(freed) != 1 || !backup.IsPlain(freed[0].Name) {
		t.Errorf("got %v", freed)
	}
}

func TestNamedSnapshotHasItsChanges(t *testing.T) {
	s := newLarge(t, backup.Directory(t.TempDir()))
	s.saveChanges(2)
	listed := s.listing().Snapshots[0]
	ringOnly := backup.Directory(filepath.Dir(listed.Location()))
	for store, name := range map[backup.Store]string{s.ring.Store: listed.Name, ringOnly: filepath.Base(listed.Name)} {
		if c := must(catalogOf(store, nil).Choose(t.Context(), name, snapcatalog.Query{})); c.State().Revision != s.db.Revision() {
			t.Errorf("%s has revision %d", name, c.State().Revision)
		}
	}
}

// TestSamplesOfChanges reads a ring in the first format of segments, and one whose changes bridge a new user and member.
func TestSamplesOfChanges(t *testing.T) {
	for sample, want := range map[backup.Directory]struct {
		hash    mvcc.KeyValueHash
		members int
	}{
		"changes-1":       {mvcc.KeyValueHash{Hash: 1599029529, CompactRevision: 11, Revision: 16}, 1},
		"changes-bridged": {mvcc.KeyValueHash{Hash: 3182639801, CompactRevision: 6, Revision: 10}, 2},
	} {
		c := catalogOf(signedDirectory{"../backup/testdata/" + sample}, newKeys)
		source := must(c.Choose(t.Context(), "", snapcatalog.Query{})).Source()
		source.Identities = sampleIdentities()
		must(0, source.Read(t.Context(), func(db *io.SectionReader, found snapfile.Snapshot) error {
			if got := mvccdb.FromSnapshot(t, must(io.ReadAll(db))).Hash(); got != want.hash {
				t.Errorf("%s: got %+v, want the hash of the original, %+v", sample, got, want.hash)
			}
			if len(found.Members) != want.members {
				t.Errorf("%s: got the members %v", sample, found.Members)
			}
			return nil
		}))
	}
}

func TestSampleOfLocalState(t *testing.T) {
	const sample = LocalState("testdata/local-1")
	if got := sample.Pause(); got.Cause != "the bucket is down" {
		t.Errorf("got %+v", got)
	}
	if got := readRecord[recentCheckpoints](sample, checkpointsFile); got.Checkpoints.Last().Revision != 10 {
		t.Errorf("got %+v", got)
	}
	if got, _ := sample.readCache(); len(got.Segments) != 1 {
		t.Errorf("got %+v", got)
	}
}

// signedDirectory verifies signatures as a bucket does.
type signedDirectory struct{ backup.Directory }

func (signedDirectory) NeedsSignature() bool { return true }
