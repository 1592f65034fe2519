package snapcatalog

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// shelf is a directory in which each snapshot is named after its kind and its number.
type shelf struct {
	entries []Entry
	now     time.Time
	etcd    joiner.Version
	count   map[Kind]int
	saves   int64
	by      joiner.ID
	members []joiner.Member
}

func newShelf() *shelf { return &shelf{now: day(1), count: map[Kind]int{}} }

// save saves a number of snapshots, each after a pause, and keeps two of their kind.
func (s *shelf) save(kind Kind, number int, pause time.Duration, isRegular bool) {
	for range number {
		s.now = s.now.Add(pause)
		s.saves++
		s.count[kind]++
		name := fmt.Sprintf("%s%d", kind, s.count[kind])
		e := Entry{Location: name, Timeline: first, Revision: s.saves, Time: s.now, Kind: kind, Etcd: s.etcd, SavedBy: s.by}

		expired := Retention{Saved: e, Keep: 2, IsRegular: isRegular, Members: s.members}.Expired(s.entries)
		s.entries = append(filter.Drop(s.entries, func(e Entry) bool { return contains(expired, e) }), e)
	}
}

func (s *shelf) want(t *testing.T, want string) {
	t.Helper()
	if got := names(s.entries); got != want {
		t.Errorf("the directory has %q, want %q", got, want)
	}
}

const oneDay = 24 * time.Hour

func TestEachKindIsCountedApart(t *testing.T) {
	kinds := []Kind{Daily, Manual, BeforeRemoval, BeforeUpgrade, BeforeCompaction, AtPowerOff}
	for _, flood := range kinds {
		s := newShelf()
		for _, kind := range kinds {
			s.save(kind, 1, time.Minute, kind == Daily)
		}
		s.save(flood, 20, time.Minute, flood == Daily)

		for _, kind := range kinds {
			if !slices.ContainsFunc(s.entries, func(e Entry) bool { return e.Kind == kind }) {
				t.Errorf("snapshots of the kind %s have displaced the kind %s", flood, kind)
			}
		}
		if len(s.entries) > len(kinds)+2 {
			t.Errorf("snapshots of the kind %s pile up: %s", flood, names(s.entries))
		}
	}
}

func TestSnapshotsOfAnEventExpireAfterAWeek(t *testing.T) {
	s := newShelf()
	s.save(Manual, 1, 0, false)
	s.save(BeforeCompaction, 1, 0, false)
	s.save(Daily, 7, oneDay, true)
	s.want(t, "compaction1 daily6 daily7 manual1")

	s.save(Daily, 1, oneDay, true)
	s.want(t, "daily7 daily8 manual1")
}

func TestOneWrongClockExpiresNoSnapshotOfAnEvent(t *testing.T) {
	s := newShelf()
	s.save(Daily, 2, oneDay, true)
	s.save(BeforeRemoval, 1, time.Hour, false)
	s.save(Daily, 1, 365*oneDay, true)
	s.want(t, "daily2 daily3 removal1")
}

func TestSnapshotsOfOlderReleasesCountAsRegular(t *testing.T) {
	s := newShelf()
	s.save("", 2, oneDay, true)
	s.save(Manual, 3, time.Minute, false)
	s.want(t, "1 2 manual2 manual3")

	s.save(Daily, 1, oneDay, true)
	s.want(t, "2 daily1 manual2 manual3")
}

func TestFirstAttemptOfEachUpgradeStays(t *testing.T) {
	s := newShelf()
	for _, minor := range []int64{5, 6} {
		s.etcd = joiner.Version{Major: 3, Minor: minor}
		s.save(BeforeUpgrade, 4, time.Minute, false)
	}
	s.want(t, "upgrade1 upgrade5 upgrade7 upgrade8")

	s.save(BeforeUpgrade, 3, 3*oneDay, false)
	s.want(t, "upgrade10 upgrade11 upgrade9")
}

func TestHostsShareADirectory(t *testing.T) {
	s := newShelf()
	nights := func(count int, members ...joiner.Member) {
		s.members = members
		for range count {
			for _, m := range members {
				s.by = m.ID
				s.save(Daily, 1, oneDay/2, true)
			}
		}
	}

	nights(3, joiner.Member{ID: 1}, joiner.Member{ID: 2})
	s.want(t, "daily3 daily4 daily5 daily6")
	nights(1, joiner.Member{ID: 1})
	s.want(t, "daily5 daily6 daily7")
	nights(1, joiner.Member{ID: 1})
	s.want(t, "daily7 daily8")
}
