package frequent

import (
	"fmt"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/signed"
	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
)

func TestTicksCostWhatHasChanged(t *testing.T) {
	const ticks, perTick = 40, 40_000
	store := newMemoryBucket()
	s := newLarge(t, store)
	s.ring.Budget, s.ring.Local = 100e9, newLocalState(t)
	s.putNoise("/ballast", 2*ticks*perTick)
	s.renewSnapshot()
	for i := range 3000 { // as many as a week leaves
		putObject(t, store, fmt.Sprint("frequent/other-", i), nil)
	}
	s.ring.Local = newLocalState(t)
	s.tick(Checkpointed)

	store.traffic = traffic{}
	for range ticks {
		s.putNoise("/noise", perTick)
		s.tick(SavedChanges)
	}

	if sent := store.sent / ticks; sent > 6*perTick {
		t.Errorf("a tick sends %d bytes", sent)
	}
	if fetched := store.fetched / ticks; fetched > perTick/4 {
		t.Errorf("a tick fetches %d bytes", fetched)
	}
	s.wantLatest()
}

func TestDamagedLocalStateIsIgnored(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.ring.Local = newLocalState(t)
	for _, name := range []string{checkpointsFile, cacheFile, openSegmentFile} {
		s.saveChanges(1)
		s.ring.Local.write(name, s.ring.Local.read(name)[1:])
		s.saveChanges(1)
		s.wantLatest()
	}
}

func TestChangesAreSavedLessOften(t *testing.T) {
	store := newMemoryBucket()
	s := newLarge(t, store)
	s.ring.Delay, s.ring.Local = s.ring.Schedule.Delay(10*time.Minute), newLocalState(t)

	store.traffic = traffic{}
	for range 9 {
		s.write(1)
		s.tick(Checkpointed)
	}
	if store.sent != 0 {
		t.Errorf("%d bytes were sent before the end of the interval", store.sent)
	}

	s.write(1)
	s.tick(SavedChanges)
	if r, err := s.restore(snapcatalog.Moment{Time: s.now.Add(-270 * time.Second)}); r.Revision != s.db.Revision()-5 {
		t.Errorf("a time within the interval gives revision %d, %v", r.Revision, err)
	}

	s.write(1)
	s.ring.Compaction.Announced = s.db.Revision()
	s.tick(SavedChanges)
}

func TestRotationWithinTheIntervalLeavesNoGap(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.ring.Delay, s.ring.Local = s.ring.Schedule.Delay(10*time.Minute), newLocalState(t)
	for range 5 {
		s.write(1)
		s.tick(Checkpointed)
	}

	s.formerKeys, s.ring.Keys = s.ring.Keys, signed.Keys{"0000000c": []byte("the next key")}
	s.tick(Snapshotted)
	if windows := snapcatalog.HistoryOf(s.listing().ForRules().Entries, s.ring.Timeline).Windows(); len(windows) != 1 {
		t.Errorf("got %v", windows)
	}
}
