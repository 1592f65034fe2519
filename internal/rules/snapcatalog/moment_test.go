package snapcatalog

import (
	"encoding/json"
	"slices"
	"testing"
	"time"
)

func minute(n float64) time.Time { return day(1).Add(time.Duration(n * float64(time.Minute))) }

// frequent returns a snapshot whose checkpoints are these pairs of a minute and a revision.
func frequent(name string, t Timeline, oldest, revision int64, pairs ...int64) Entry {
	e := Entry{Location: name, Timeline: t, Oldest: oldest, Revision: revision}
	for pair := range slices.Chunk(pairs, 2) {
		e.Checkpoints = e.Checkpoints.Add(NewCheckpoint(pair[1], minute(float64(pair[0]))))
	}
	e.Time = e.Checkpoints.Last().Time
	return e
}

func TestFindAndNearest(t *testing.T) {
	forged, daily := frequent("forged", first, 1, 25, 0, 25), Entry{Location: "daily", Timeline: first, Oldest: 70, Revision: 70, Time: minute(300)}
	forged.Unverified = "forged"
	lineage, _ := LineageOf(Listing{Entries: []Entry{
		forged, daily,
		frequent("a", first, 5, 30, 0, 10, 1, 20, 2, 20, 60, 20, 61, 30),
		frequent("b", first, 40, 60, 120, 50, 121, 60, 122, 65),
	}}, Query{Now: day(9)})
	at := func(m float64) Moment { return Moment{Time: minute(m)} }
	for m, want := range map[Moment]Entry{
		at(0): {Location: "a", Revision: 10}, at(0.99): {Location: "a", Revision: 10}, at(1): {Location: "a", Revision: 20},
		at(45): {Location: "a", Revision: 20}, at(62): {Location: "a", Revision: 30}, at(301): {Location: "daily", Revision: 70},
		{Revision: 5}: {Location: "a", Revision: 5}, {Revision: 41}: {Location: "b", Revision: 41}, {}: {Location: "daily", Revision: 70},
	} {
		if e, got, _ := lineage.Find(m); e.Location != want.Location || got.Revision != want.Revision {
			t.Errorf("%v: got revision %d of %q", m, got.Revision, e.Location)
		}
	}

	for m, want := range map[Moment][2]Moment{
		at(-1): {{}, at(0)}, at(90): {at(61), at(120)}, at(122.5): {at(121), {Time: daily.Time.Add(time.Second)}},
		{Revision: 35}: {{Revision: 30}, {Revision: 40}}, {Revision: 71}: {{Revision: 70}, {}},
	} {
		_, _, found := lineage.Find(m)
		if before, after := lineage.Nearest(m); found || want != [2]Moment{before, after} {
			t.Errorf("%v: found %t, between %v and %v", m, found, before, after)
		}
	}

	if windows := lineage[0].Windows(); len(windows) != 2 {
		t.Errorf("got the windows %v", windows)
	}
}

func TestWrongClock(t *testing.T) {
	for name, c := range map[string]struct {
		minutes []int64           // at the revisions 1, 2, ...
		want    map[float64]int64 // 0 for a refusal
	}{
		"one reading ahead":   {[]int64{0, 1, 5, 3, 4, 5, 6}, map[float64]int64{1.5: 2, 5.5: 6}},
		"one reading in 1970": {[]int64{0, 1, -9e6, 3}, map[float64]int64{0: 1, 2: 2, 3: 4, -9e6: 0}},
		"ahead for a while":   {[]int64{0, 7, 8, 9, 4, 5, 6, 7, 8, 9}, map[float64]int64{0: 1, 3: 0, 4: 5, 8: 9}},
		"behind, into a gap":  {[]int64{0, 100, 101, 42, 43, 104}, map[float64]int64{42: 0, 104: 6}},
		"set back for good":   {[]int64{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12}, map[float64]int64{1: 2, 7: 0, 12: 23}},
	} {
		var pairs []int64
		for i, m := range c.minutes {
			pairs = append(pairs, m, int64(i+1))
		}
		h := HistoryOf([]Entry{frequent("a", first, 1, 99, pairs...)}, first)
		for m, want := range c.want {
			if got, _ := h.At(minute(m)); got.Revision != want {
				t.Errorf("%s: minute %v has revision %d, want %d", name, m, got.Revision, want)
			}
		}
	}
}

func TestDailySnapshotWithAWrongClock(t *testing.T) {
	for _, timeline := range []Timeline{first, unknown1} {
		daily := Entry{Location: "daily", Timeline: timeline, Revision: 35, Time: minute(0.2)}
		lineage, _ := LineageOf(Listing{Entries: []Entry{frequent("a", first, 1, 40, 0, 10, 1, 20, 2, 30, 3, 40), daily}}, Query{Own: first})
		if _, at, _ := lineage.Find(Moment{Time: minute(0.5)}); at.Revision != 10 {
			t.Errorf("timeline %q: got revision %d", timeline.ID, at.Revision)
		}
	}
}

func TestClockThatIsBehindAfterARestore(t *testing.T) {
	child := restored(first, Data{first, 30})
	lineage, _ := LineageOf(Listing{Entries: []Entry{
		frequent("parent", first, 1, 30, 0, 10, 1, 20, 2, 30), frequent("child", child, 1000, 1003, -57, 1001, 4, 1002, 5, 1003),
	}}, Query{Own: child, OwnIsRunning: true})
	if _, at, _ := lineage.Find(Moment{Time: minute(1)}); at.Revision != 20 {
		t.Errorf("got revision %d", at.Revision)
	}
}

func TestTwoTimelinesOfOneClusterID(t *testing.T) {
	l := Listing{Entries: []Entry{frequent("before", first, 1, 30, 0, 30), frequent("own", setUpAgain, 1, 5, 60, 5)}}
	running := Choose(l, Query{Own: setUpAgain, OwnIsRunning: true})
	if latest, _ := running.Latest(); latest.Location != "own" || len(running.Warnings) != 1 {
		t.Errorf("the running cluster gets %+v", running)
	}
	for m, isClear := range map[float64]bool{60: true, 0: false} {
		if _, c := LineageOf(l, Query{Own: setUpAgain, At: Moment{Time: minute(m)}}); (c.Unclear == "") != isClear {
			t.Errorf("the restore of minute %v gets %+v", m, c)
		}
	}
}

func TestRecoveredClusterWithoutASnapshotTakesItsParents(t *testing.T) {
	onNewHosts := restored(first, Data{})
	recovered := onNewHosts.Recovered("3333333333333333", "plan", 1002, minute(5))
	l := Listing{Entries: []Entry{frequent("lost", first, 1, 30, 0, 30), frequent("parent", onNewHosts, 1000, 1002, 4, 1002)}}

	running := Choose(l, Query{Own: recovered, OwnIsRunning: true})
	if latest, _ := running.Latest(); latest.Location != "parent" {
		t.Errorf("the running cluster gets %+v, want the snapshot of its parent", running)
	}
	if stopped := Choose(l, Query{Own: recovered}); stopped.Unclear == "" {
		t.Errorf("a full restore gets %+v, want a question", stopped)
	}
}

func TestAfterRestoreOfAMoment(t *testing.T) {
	child := restored(first, Data{first, 30})
	l := Listing{Entries: []Entry{frequent("parent", first, 1, 30, 0, 10, 1, 20, 2, 30)}, Forks: []Timeline{child}}
	if latest, _ := Choose(l, Query{}).Latest(); latest.Revision != 10 {
		t.Errorf("the writes that the restore has undone come back: %+v", latest)
	}
	l.Entries = append(l.Entries, frequent("child", child, 1000, 1001, 30, 1001))
	lineage, _ := LineageOf(l, Query{})
	if e, at, _ := lineage.Find(Moment{Time: minute(1)}); e.Location != "parent" || at.Revision != 20 {
		t.Errorf("a second attempt gets revision %d of %q", at.Revision, e.Location)
	}
}

func TestRestoreOnNewHostsKeepsThePastFromBeforeARecovery(t *testing.T) {
	recovered := first.Recovered("2222222222222222", "plan", 20, minute(2))
	own := Restore{ID: "3333333333333333", Cluster: 33, Snapshot: Data{recovered, 30}}.Timeline()
	lineage, _ := LineageOf(Listing{Entries: []Entry{
		frequent("first", first, 1, 20, 0, 10, 1, 20),
		frequent("recovered", recovered, 21, 30, 3, 30),
		frequent("own", own, 1000, 1002, 20, 1002),
	}}, Query{Own: own, OwnIsRunning: true})
	for _, m := range []Moment{{Revision: 10}, {Time: minute(1)}} {
		if e, _, _ := lineage.Find(m); e.Location != "first" {
			t.Errorf("Find(%v) = %q, want the snapshot from before the recovery", m, e.Location)
		}
	}
}

func TestTimeBelongsToTheTimelineThatWasInUse(t *testing.T) {
	second := Restore{ID: "2222222222222222", Cluster: 22, Snapshot: Data{first, 10}, OldData: Data{first, 20}}.Timeline()
	third := Restore{ID: "3333333333333333", Cluster: 33, Snapshot: Data{first, 20}, OldData: Data{second, 1002}}.Timeline()
	lineage, _ := LineageOf(Listing{Entries: []Entry{
		frequent("first", first, 1, 20, 0, 10, 1, 20),
		frequent("first, behind a partition", first, 21, 40, 10, 30, 40, 40),
		frequent("second", second, 1000, 1002, 2, 1001, 3, 1002),
		frequent("third", third, 2000, 2002, 20, 2001, 60, 2002),
	}}, Query{Own: third, OwnIsRunning: true})
	for m, want := range map[float64]string{1.5: "first", 3: "second", 10: "", 20: "third", 40: ""} {
		if e, _, _ := lineage.Find(Moment{Time: minute(m)}); e.Location != want {
			t.Errorf("minute %v: got %q, want %q", m, e.Location, want)
		}
	}
}

func TestTimelineIncludesLaterSnapshotsOfOlderReleases(t *testing.T) {
	l := Listing{Entries: []Entry{entry("new", first, 10, 1), entry("old", unknown1, 20, 2), entry("other", neighbour, 30, 3)}}
	if got := names(Choose(l, Query{Timeline: first.ID}).Candidates); got != "old" {
		t.Errorf("got %q", got)
	}
	l.Entries = append(l.Entries, entry("again", setUpAgain, 5, 2))
	if got := names(Choose(l, Query{Timeline: first.ID}).Candidates); got != "new" {
		t.Errorf("with another timeline of that cluster ID, got %q", got)
	}
}

func TestInvalidCheckpoints(t *testing.T) {
	for _, stored := range []string{`[1]`, `[1,0]`, `[1,5,1,-1]`, `[-1,1]`, `[9223372036854775807,1]`, `{}`} {
		if err := json.Unmarshal([]byte(stored), new(Checkpoints)); err == nil {
			t.Errorf("%s is accepted", stored)
		}
	}
}

func TestCompactionBetweenTwoSnapshotsIsAGap(t *testing.T) {
	for oldest, want := range map[int64]int{11: 1, 12: 2} {
		entries := []Entry{frequent("a", first, 1, 10, 0, 10), frequent("b", first, oldest, 20, 1, 20)}
		if windows := HistoryOf(entries, first).Windows(); len(windows) != want {
			t.Errorf("compacted at %d: got the windows %v", oldest, windows)
		}
	}
}
