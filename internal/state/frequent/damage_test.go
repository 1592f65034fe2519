package frequent

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"
	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/state/bucket"
	"github.com/sttts/elastic-etcd/internal/testenv/mvccdb"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestReportedRotBeginsAChain(t *testing.T) {
	for name, choose := range map[string]func(backup.Listing) string{
		"snapshot": func(l backup.Listing) string { return l.Snapshots[0].Name },
		"segment":  func(l backup.Listing) string { return l.Segments[0].Name },
		"manifest": func(l backup.Listing) string { return backup.ManifestName(l.Segments[0].Name) },
	} {
		t.Run(name, func(t *testing.T) {
			store := newMemoryBucket()
			s := newLarge(t, store)
			s.saveChanges(2)
			s.handOver()
			s.saveChanges(2)
			store.rot(choose(s.listing()))

			writer := s.ring
			s.ring.Member, s.ring.Local = writer.Member+1, newLocalState(t)
			_, _ = s.restore(snapcatalog.Moment{}) // it only has to find the damage
			s.tick(StoodBy)

			s.ring = writer
			s.tick(Snapshotted)
			s.saveChanges(1)
			s.wantLatest()
		})
	}
}

// newRottenChain has a daily snapshot in the middle of the changes of a rotten one.
func newRottenChain(t *testing.T, edit func(*large, *backup.Manifest)) (s *large, daily int64) {
	store := newMemoryBucket()
	s = newLarge(t, store)
	s.saveChanges(2)
	store.rot(s.listing().Snapshots[0].Name)

	m := s.saveDaily()
	edit(s, &m)
	must(0, s.ring.Commit(t.Context(), m))
	s.saveChanges(2)
	return s, m.Revision
}

func TestDailySnapshotTakesThePlaceOfARottenOne(t *testing.T) {
	s, daily := newRottenChain(t, func(*large, *backup.Manifest) {})
	if c := must(catalogOf(s.ring.Store, s.ring.Keys).Choose(t.Context(), "", snapcatalog.Query{})); c.WithoutChanges != daily {
		t.Errorf("without the changes, revision %d is offered, want %d", c.WithoutChanges, daily)
	}

	s.ring.Local = newLocalState(t)
	s.wantLatest()
	s.tick(Snapshotted)
	s.saveChanges(1)
	if _, err := s.restore(snapcatalog.Moment{Revision: daily + 1}); err != nil {
		t.Errorf("its changes were given up with the rotten snapshot: %v", err)
	}
}

func TestUnfitDailySnapshotGetsNoChanges(t *testing.T) {
	for name, edit := range map[string]func(*large, *backup.Manifest){
		"another version":  func(_ *large, m *backup.Manifest) { m.Etcd = joiner.Version{Major: 3, Minor: 4} },
		"a corrupt member": func(_ *large, m *backup.Manifest) { m.Corrupt = true },
		"another history": func(s *large, m *backup.Manifest) {
			other := mvccdb.New(s.T)
			for other.Revision() < m.Revision {
				other.Put("/other", "")
			}
			other.Compact(m.Revision)
			s.keys[m.Revision] = keysOf(other)
			must(0, s.ring.Write(s.Context(), m, bytes.NewReader(other.Snapshot()), 0))
		},
	} {
		s, daily := newRottenChain(t, edit)
		if r, _ := s.restore(snapcatalog.Moment{}); r.Revision > daily {
			t.Errorf("%s: got revision %d", name, r.Revision)
		}
		if len(s.reported) != 1 {
			t.Errorf("%s: the blame is on %v", name, s.reported)
		}
	}
}

func TestSlowFirstSnapshotIsNoDamage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLarge(t, backup.Directory(t.TempDir()))
		s.ring.Store, s.ring.Local = backup.Directory(t.TempDir()), newLocalState(t)
		slow := slowSnapshot{s, make(chan struct{})}
		go func() {
			defer close(slow.saved)
			time.Sleep(90 * time.Second)
			for _, text := range []string{strings.Join(s.listing().Losses(s.ring.Timeline.ID), ""), s.ring.Local.Pause().Cause} {
				if !strings.Contains(text, "still being saved") {
					t.Errorf("got %q", text)
				}
			}
		}()

		wantOutcome(t, s.ring, slow, Snapshotted)
		s.wantLatest()
	})
}

func TestRottenOpenSegmentIsReadAgain(t *testing.T) {
	store := newMemoryBucket()
	s := newLarge(t, store)
	s.saveChanges(1)
	s.handOver()
	s.saveChanges(1)
	s.tick(Checkpointed)
	store.rot(s.listing().Segments[1].Name)

	s.write(1)
	s.tick(SavedChanges)
	s.wantLatest()
}

// hanging is a store in which a tick ends as if it were killed.
type hanging struct{ backup.Store }

func (hanging) GetVersioned(context.Context, string) (_ bucket.Object, _ error) {
	runtime.Goexit()
	return bucket.Object{}, nil
}

func TestKilledTickIsReported(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	saved := s.now
	s.ring.Store, s.ring.Local = hanging{s.ring.Store}, newLocalState(t)

	for _, want := range []bool{false, false, true} {
		var tick sync.WaitGroup
		tick.Go(func() { s.tick(StoodBy) })
		tick.Wait()
		if state := (snapcatalog.FrequentState{}).WithPause(s.ring.Local.Pause(), saved, s.now); state.Stopped != want {
			t.Errorf("after %s: got %+v", s.now.Sub(saved), state)
		}
	}
}

func TestOneFailedTickIsNoPause(t *testing.T) {
	local, saved := newLocalState(t), time.Now()
	for i, want := range []bool{false, true} {
		now := saved.Add(time.Duration(i+1) * time.Minute)
		local.RecordPause(now, errors.New("etcdserver: leader changed"))
		if state := (snapcatalog.FrequentState{}).WithPause(local.Pause(), saved, now); state.Stopped != want {
			t.Errorf("after %d ticks: got %+v", i+1, state)
		}
	}
}

// denying is a store in which one file cannot be read.
type denying struct {
	backup.Store
	name string
}

func (d denying) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	if name == d.name {
		return nil, 0, fs.ErrPermission
	}
	return d.Store.Open(ctx, name)
}

func TestUnreadableSuspectStaysAndStopsNoTick(t *testing.T) {
	for _, suffix := range []string{"", backup.ManifestSuffix} {
		store := backup.Directory(t.TempDir())
		s := newLarge(t, store)
		s.saveChanges(1)
		s.renewSnapshot()
		oldest := s.listing().Snapshots[0]

		s.ring.Store, s.ring.Local = denying{store, oldest.Name + suffix}, newLocalState(t)
		s.ring.Local.RecordDamage(oldest.Name)
		s.tick(Checkpointed)
		s.saveChanges(1)
		if isIntact, err := backup.HasDigest(t.Context(), store, oldest.Manifest); !isIntact {
			t.Errorf("the snapshot is lost, because %s could not be read: %v", oldest.Name+suffix, err)
		}
	}
}

func TestRefusalOfAKeyNamesALaterSnapshot(t *testing.T) {
	s := newLarge(t, backup.Directory(t.TempDir()))
	revision := s.db.Revision()
	s.write(1)
	s.now = s.now.Add(time.Hour)
	later := s.saveDaily()

	source := must(s.catalog().Source(t.Context(), "", snapcatalog.Query{At: snapcatalog.Moment{Revision: revision}}, logrus.New()))
	source.Identities = []age.Identity{must(age.GenerateHybridIdentity())}
	_, err := source.Check(t.Context())
	if refusal, _ := errors.AsType[*exit.Error](err); refusal == nil || !strings.Contains(refusal.Hint.String(), later.Name) {
		t.Errorf("Check() = %v, want a hint with %s", err, later.Name)
	}
}
