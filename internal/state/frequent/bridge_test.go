package frequent

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/snapcatalog"
	"github.com/sttts/elastic-etcd/internal/rules/snapring"
	"github.com/sttts/elastic-etcd/internal/state/backup"
	"github.com/sttts/elastic-etcd/joiner"
)

func TestChangesBridgeOtherConditions(t *testing.T) {
	for name, cause := range map[string]func(*large){
		"users":   func(s *large) { s.users += "+" },
		"members": func(s *large) { s.ring.Cluster.Members = append(s.ring.Cluster.Members, joiner.Member{ID: 2}) },
		"alarms":  func(s *large) { s.ring.IsFull = !s.ring.IsFull },
	} {
		t.Run(name, func(t *testing.T) {
			s := newLarge(t, newMemoryBucket())
			s.saveChanges(1)
			cause(s)
			s.tick(Snapshotted)

			for range 2 {
				cause(s)
				s.saveChanges(1)
				s.wantLatest()
			}

			l := s.listing()
			if newest := l.Snapshots[1]; newest.Changes.Segments[0].Fingerprint == newest.Fingerprint {
				t.Error("an older release would cross the bridge")
			}

			s.now = s.now.Add(largeInterval)
			s.tick(Snapshotted)
		})
	}
}

func TestRestoreAcrossABridge(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.users += "+"
	s.tick(Snapshotted)
	s.saveChanges(1)
	if r := must(s.restore(snapcatalog.Moment{Revision: s.db.Revision()})); r.log != "" {
		t.Errorf("the newest snapshot has the users, but got: %s", r.log)
	}

	s.users += "+"
	s.db.AddMember(2)
	s.saveChanges(1)
	r := must(s.restore(snapcatalog.Moment{}))
	if !strings.Contains(r.log, "takes the older ones") {
		t.Errorf("no warning names the users: %s", r.log)
	}
	if len(r.Members) != 2 {
		t.Errorf("a restore would look for a running cluster only at %v", r.Members)
	}
}

func TestBudgetDropsBridgedSnapshotsFirst(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.ring.Budget = 60_000
	first := s.db.Revision()
	for range 4 {
		s.saveChanges(6)
		s.users += "+"
		s.tick(Snapshotted)
	}

	if count := len(s.listing().Snapshots); count != 3 {
		t.Errorf("got %d snapshots", count)
	}
	if _, err := s.restore(snapcatalog.Moment{Revision: first + 1}); err != nil {
		t.Errorf("the first change: %v", err)
	}
}

func TestSecondBreakWaitsAndIsReported(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.ring.Local = newLocalState(t)
	for _, want := range []Outcome{Snapshotted, Checkpointed} {
		s.write(2)
		s.db.Compact(s.db.Revision())
		s.tick(want)
	}
	if cause := s.ring.Local.Pause().Cause; !strings.Contains(cause, "etcd has compacted") {
		t.Errorf("the cause is %q", cause)
	}

	s.now = s.now.Add(largeInterval)
	s.tick(Snapshotted)
	if cause := s.ring.Local.Pause().Cause; cause != "" {
		t.Errorf("the cause is still %q", cause)
	}
}

func TestFirstChainBeginsAtOnce(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.ring.Schedule = snapring.Schedule(time.Minute)
	for range 5 {
		s.db.Compact(s.db.Revision())
		s.write(2)
		s.tick(Snapshotted)
	}

	s.ring.Schedule = 0
	s.write(1)
	s.tick(Snapshotted)

	for range 2 {
		s.saveChanges(1)
		s.renewSnapshot()
	}
	s.saveChanges(1)
	if count := len(s.listing().Snapshots); count > 3 {
		t.Errorf("a week after the last full copies, %d snapshots are left", count)
	}
}

func TestFailedSnapshotIsReportedWhileTheChangesGoOn(t *testing.T) {
	store := newDisk()
	s := newLarge(t, store)
	s.ring.Store, s.ring.Local = onlySmallFiles{store}, newLocalState(t)
	s.users += "+"
	s.write(1)
	if _, err := s.ring.Advance(t.Context(), s); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("got %v", err)
	}

	s.wantLatest()
	state := snapcatalog.FrequentState{}.WithPause(s.ring.Local.Pause(), s.listing().Snapshots[0].Confirmed, s.now)
	if state.Cause == "" || state.Stopped {
		t.Errorf("got %+v", state)
	}
}

type onlySmallFiles struct{ backup.Store }

func (onlySmallFiles) PutSnapshot(context.Context, string, backup.Content) error {
	return syscall.ENOSPC
}

func TestChangeOfUsersWithoutALaterWriteIsReported(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.users += "+"
	s.tick(Snapshotted)
	s.saveChanges(1)
	s.users += "+"
	s.tick(Checkpointed)

	if r := must(s.restore(snapcatalog.Moment{})); !strings.Contains(r.log, "takes the older ones") {
		t.Errorf("no warning names the users: %s", r.log)
	}
}

func TestMomentAfterASnapshotHasItsUsers(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.saveChanges(1)
	s.users += "+"
	s.tick(Snapshotted)
	s.saveChanges(1)
	moment := snapcatalog.Moment{Revision: s.db.Revision()}
	s.saveChanges(1)

	if r := must(s.restore(moment)); r.log != "" {
		t.Errorf("the snapshot has the users, but got: %s", r.log)
	}
}

func TestMomentBeyondANamedSnapshotIsRefused(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.saveChanges(1)

	beyond := snapcatalog.Query{At: snapcatalog.Moment{Revision: s.db.Revision() + 100}}
	_, err := catalogOf(s.ring.Store, s.ring.Keys).Choose(t.Context(), s.listing().Snapshots[0].Name, beyond)
	if want := fmt.Sprint("end at revision ", s.db.Revision()); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("Choose() = %v, want %q", err, want)
	}
}

func TestNamedSnapshotHasARevisionBeyondTheNext(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.saveChanges(1)
	s.renewSnapshot()

	q := snapcatalog.Query{At: snapcatalog.Moment{Revision: s.db.Revision()}}
	c, err := s.catalog().Choose(t.Context(), s.listing().Snapshots[0].Name, q)
	if got := c.State().Revision; err != nil || got != s.db.Revision() {
		t.Errorf("Choose() = revision %d, %v, want %d", got, err, s.db.Revision())
	}
}

func TestManualSnapshotWithTheCurrentUsersIsPreferred(t *testing.T) {
	s := newLarge(t, newMemoryBucket())
	s.users += "+"
	s.tick(Snapshotted)
	s.users += "+"
	s.saveChanges(1)
	manual := s.saveDaily()
	s.saveChanges(1)
	moment := snapcatalog.Moment{Revision: s.db.Revision()}
	s.saveChanges(1)

	for _, at := range []snapcatalog.Moment{{}, moment} {
		if c := must(s.catalog().Choose(t.Context(), "", snapcatalog.Query{At: at})); c.Name != manual.Name || len(c.Warnings) > 0 {
			t.Errorf("at %+v, got %s with the warnings %q, want %s", at, c.Name, c.Warnings, manual.Name)
		}
	}
	s.wantLatest()
}
