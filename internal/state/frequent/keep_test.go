package frequent

// These tests use the bucket and the oracle of a story, for one fault each.

import (
	"bytes"
	"context"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/internal/testenv/fakes3"
)

// newWatchedRing has three snapshots, with two segments after each. etcd has compacted all but the last revisions.
func newWatchedRing(t *testing.T) *story {
	s := newStory(t, 1)
	s.ring.Store = s.sick
	for i := range 3 {
		s.saveChanges(1)
		s.handOver()
		s.saveChanges(1)
		if i < 2 {
			s.users += "+"
			s.now = s.now.Add(time.Hour)
			s.tick(Snapshotted)
		}
	}
	s.db.Compact(s.db.Revision())
	s.write(2)
	s.now = s.now.Add(time.Hour)
	s.tick(SavedChanges)
	return s
}

// tryTick returns the error of a tick after a write.
func (s *story) tryTick() (Outcome, error) {
	s.write(1)
	s.now = s.now.Add(time.Minute)
	return s.ring.Advance(s.Context(), s)
}

func (s *story) snapshotNames() (names []string) {
	for _, f := range s.intactFiles() {
		if f.snapshot.IsFrequent() {
			names = append(names, f.name)
		}
	}
	slices.Sort(names)
	return names
}

func TestUnreadableFileKeepsItsPlace(t *testing.T) {
	t.Parallel()
	for name, choose := range map[string]func(backup.Listing) string{
		"the newest snapshot":   func(l backup.Listing) string { return l.Snapshots[2].Name },
		"its manifest":          func(l backup.Listing) string { return backup.ManifestName(l.Snapshots[2].Name) },
		"the last manifest":     func(l backup.Listing) string { return backup.ManifestName(l.Segments[len(l.Segments)-1].Name) },
		"the index of segments": func(l backup.Listing) string { return "frequent/0123456789abcdef.segments.index" },
	} {
		t.Run(name, func(t *testing.T) {
			s := newWatchedRing(t)
			s.ring.Local = newLocalState(t)
			s.ring.Budget = 3 * s.listing().Snapshots[2].Size // any usual snapshot would have to make room
			file, before := choose(s.listing()), maps.Clone(s.bucket.files)
			s.sick.unreadable[file] = syscall.EIO

			if outcome, err := s.tryTick(); err == nil || outcome == Snapshotted {
				t.Errorf("the first tick has the outcome %d, %v, want an error and no snapshot", outcome, err)
			}
			if outcome, err := s.tryTick(); err != nil {
				t.Errorf("the second tick has the outcome %d, %v, want success", outcome, err)
			}
			s.saveChanges(1)
			s.wantLatest()

			for name, content := range before {
				if isData := strings.HasSuffix(name, ".age"); isData && !bytes.HasPrefix(s.bucket.files[name], content) {
					t.Errorf("%s was overwritten or deleted, want it to stay", name)
				}
			}
		})
	}
}

func TestStoreThatDeliversNoSnapshotGetsOneInAnInterval(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	first := s.snapshotNames()
	var saved int
	for range 3 * int(largeInterval/time.Minute) {
		for _, name := range s.snapshotNames() {
			s.sick.unreadable[name] = syscall.EIO
		}
		if outcome, _ := s.tryTick(); outcome == Snapshotted { // the other ticks fail
			saved++
		}
	}

	if got := s.snapshotNames(); saved != 3 || len(got) != len(first)+saved {
		t.Errorf("%d snapshots were saved, and the ring has %q, want 3 in addition to %q", saved, got, first)
	}

	clear(s.sick.unreadable)
	must(s.tryTick())
	slots := must(readIndex(t.Context(), s.bucket, s.ring.Timeline.ID)).Slots
	if slices.ContainsFunc(slots, isUnreadable) {
		t.Errorf("the index has %+v, want no unreadable slot after the store has recovered", slots)
	}
}

// TestEachLetterOfAnIndexIsWrong also covers the index of an older release, which has no checksum.
func TestEachLetterOfAnIndexIsWrong(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	s.ring.Local = ""
	s.write(1)
	s.now = s.now.Add(84 * time.Hour) // a snapshot is due
	files, stamps, want := maps.Clone(s.bucket.files), maps.Clone(s.bucket.stamps), s.snapshotNames()

	for _, name := range []string{indexName(s.ring.Timeline.ID), s.ring.segmentIndexName()} {
		ofOlderRelease, _, _ := bytes.Cut(files[name], []byte(checksumKey))
		for _, index := range [][]byte{files[name], append(bytes.Clone(ofOlderRelease), '}')} {
			for i := 0; i < len(index); i += 5 {
				s.bucket.files, s.bucket.stamps = maps.Clone(files), maps.Clone(stamps)
				s.bucket.files[name] = bytes.Clone(index)
				s.bucket.files[name][i] ^= 1

				_, err := s.ring.Advance(t.Context(), data{Revision: s.db.Revision(), Users: 1})
				if got := s.snapshotNames(); err != nil || len(got) < len(want) || s.Failed() {
					t.Fatalf("the ring has %q, %v, want at least %q, after a tick with %s", got, err, want, s.bucket.files[name])
				}
			}
		}
	}
}

func TestIndexThatWasSetBackLosesNothing(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	name := indexName(s.ring.Timeline.ID)
	earlier := s.read(name)
	s.renewSnapshot()
	s.saveChanges(2)
	putObject(t, s.bucket, name, earlier)
	unlisted := s.listing().Snapshots[3]

	s.users += "+"
	s.tick(Snapshotted)
	if isIntact, err := backup.HasDigest(t.Context(), s.bucket, unlisted.Manifest); !isIntact {
		t.Errorf("%s is lost (%v), want it to stay although the index lacked it", unlisted.Name, err)
	}
}

func TestArchivedManifestsStopNoRebuild(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	l := s.listing()
	for _, old := range l.Snapshots[:2] {
		s.sick.unreadable[backup.ManifestName(old.Name)] = syscall.EACCES
	}
	for _, old := range l.Segments[:4] {
		s.sick.unreadable[backup.ManifestName(old.Name)] = syscall.EACCES
	}
	delete(s.bucket.files, s.ring.segmentIndexName())
	putObject(t, s.bucket, indexName(s.ring.Timeline.ID), nil)

	_, _ = s.tryTick() // either of the two snapshots may be the newest
	must(s.tryTick())
	s.saveChanges(3)
	s.wantLatest()

	for range 5 {
		s.renewSnapshot()
		s.saveChanges(1)
	}
	for name := range s.sick.unreadable {
		file := strings.TrimSuffix(strings.TrimSuffix(name, ".json"), ".manifest")
		if len(s.bucket.files[file]) > 0 {
			t.Errorf("%s is still there after 17 days, want it to expire unread", file)
		}
	}
}

// errorOfIndex returns what the real client makes of an archived index.
func errorOfIndex(t *testing.T) error {
	server := fakes3.Start(t)
	store := backup.BucketOfToken(server.Store(t, "token"))
	server.SetFault(fakes3.Status(http.StatusForbidden, "InvalidObjectState"))
	_, err := store.GetVersioned(t.Context(), "index")
	return err
}

// quirkyBucket fails in ways that a sickBucket does not.
type quirkyBucket struct {
	*sickBucket
	refusesListing, hidesSizes bool
	failsOnce                  string
	hasFailed                  atomic.Bool
}

func (b *quirkyBucket) ListRings(ctx context.Context) ([]backup.File, error) {
	if b.refusesListing {
		return nil, syscall.EACCES
	}
	return b.sickBucket.ListRings(ctx)
}

func (b *quirkyBucket) Size(ctx context.Context, name string) (int64, error) {
	if b.hidesSizes {
		return 0, nil
	}
	return b.sickBucket.Size(ctx, name)
}

func (b *quirkyBucket) Open(ctx context.Context, name string) (io.ReadCloser, int64, error) {
	if name == b.failsOnce && !b.hasFailed.Swap(true) {
		return nil, 0, syscall.EIO
	}
	return b.sickBucket.Open(ctx, name)
}

func TestGatewayThatAnswers404DestroysNothing(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	s.ring.Store = &quirkyBucket{sickBucket: s.sick, hidesSizes: true}
	s.saveChanges(2)
	s.wantLatest()
}

func TestSnapshotsGoOnWithoutAListing(t *testing.T) {
	t.Parallel()
	for schedule, want := range map[snapring.Schedule]int{0: 1, snapring.Schedule(time.Minute): 4} {
		s := newWatchedRing(t)
		s.ring.Schedule, s.ring.Local = schedule, newLocalState(t)
		s.ring.Store = &quirkyBucket{sickBucket: s.sick, refusesListing: true}
		var saved int
		for range 4 {
			if outcome, err := s.tryTick(); outcome == Snapshotted && err == nil {
				saved++
			}
		}
		if saved != want {
			t.Errorf("with the schedule %v, four ticks have saved %d snapshots, want %d", schedule, saved, want)
		}

		s.ring.Store = s.sick
		must(s.tryTick())
		s.wantLatest()
	}
}

func TestOldManifestThatFailsOnceIsNotTakenForTheNewest(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	s.ring.Store = &quirkyBucket{sickBucket: s.sick, failsOnce: backup.ManifestName(s.listing().Snapshots[0].Name)}
	putObject(t, s.bucket, indexName(s.ring.Timeline.ID), nil)
	s.saveChanges(1)

	slots := must(readIndex(t.Context(), s.bucket, s.ring.Timeline.ID)).Slots
	if !slices.IsSortedFunc(slots, func(a, b snapring.Slot) int { return int(a.Revision - b.Revision) }) {
		t.Errorf("the index has %+v, want the slots in the order of their revisions", slots)
	}
}

func TestOverwrittenSlotIsNotTakenBackByItsFormerManifest(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	old := s.listing().Snapshots[1]
	index := must(readIndex(t.Context(), s.bucket, s.ring.Timeline.ID))
	index.beginOverwrite(old.Name)
	must(0, index.write(t.Context()))
	putObject(t, s.bucket, old.Name, make([]byte, old.Size))

	s.saveChanges(1)
	if slot := must(readIndex(t.Context(), s.bucket, s.ring.Timeline.ID)).slot(old.Name); slot.IsComplete() {
		t.Errorf("the index has %+v, want the slot to be free", *slot)
	}
}

func TestUnreadableIndexIsBuiltAgain(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	s.sick.unreadable[indexName(s.ring.Timeline.ID)] = errorOfIndex(t)
	failures := 0
	for ; failures < 60; failures++ {
		if _, err := s.tryTick(); err == nil {
			break
		}
	}

	if want := int(indexPatience / time.Minute); failures != want {
		t.Errorf("%d ticks have failed, want %d", failures, want)
	}
	s.wantLatest()
}

func TestEnablingAuthGetsASnapshotAtOnce(t *testing.T) {
	t.Parallel()
	s := newStory(t, 1)
	s.users += "+"
	s.tick(Snapshotted)
	s.hasAuth = true
	s.tick(Snapshotted)
	if c := must(s.catalog().Choose(t.Context(), "", snapcatalog.Query{})); !c.HasAuth {
		t.Errorf("the latest snapshot is %s, want one with auth", c.Name)
	}
}

func TestFormerWriterDeletesNothing(t *testing.T) {
	t.Parallel()
	s := newWatchedRing(t)
	s.ring.Budget = 1

	// Another member takes over while the tick waits for etcd.
	before, oldest := s.snapshotNames(), s.listing().Snapshots[0]
	s.now = s.now.Add(time.Minute)
	calls := 0
	slow := observed{s.large, func() {
		if calls++; calls == 2 {
			s.handOver()
		}
	}}
	wantOutcome(t, s.ring, slow, StoodBy)
	if got := s.snapshotNames(); !slices.Equal(got, before) {
		t.Errorf("the ring has %q, want %q", got, before)
	}

	must(s.tryTick())
	if isIntact, _ := backup.HasDigest(t.Context(), s.bucket, oldest.Manifest); isIntact { // it may be gone
		t.Error("the next writer has kept the oldest snapshot, want it to keep to the budget")
	}
}

// observed is a database that reports each call of State.
type observed struct {
	*large
	onState func()
}

func (o observed) State(ctx context.Context) (DatabaseState, error) {
	o.onState()
	return o.large.State(ctx)
}
