package snapcatalog

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

func day(n int) time.Time { return time.Date(2026, 12, n, 0, 0, 0, 0, time.UTC) }

func entry(name string, t Timeline, revision int64, dayOfMonth int) Entry {
	return Entry{Location: name, Timeline: t, Revision: revision, Time: day(dayOfMonth)}
}

func names(entries []Entry) string {
	var all []string
	for _, e := range entries {
		all = append(all, e.Location)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

var (
	first, neighbour   = Timeline{ID: "first", Cluster: 1}, Timeline{ID: "neighbour", Cluster: 2}
	setUpAgain         = Timeline{ID: "again", Cluster: 1}
	unknown1, unknown2 = Timeline{Cluster: 1}, Timeline{Cluster: 2}
)

// restored returns the timeline of a restore of revision 10 on day 3.
func restored(from Timeline, old Data) Timeline {
	return Restore{ID: "restored", Cluster: 3, Snapshot: Data{from, 10}, OldData: old, Now: day(3)}.Timeline()
}

func TestChoose(t *testing.T) {
	a, old := entry("a", first, 10, 1), entry("a", unknown1, 10, 1)
	inPlace, elsewhere := restored(first, Data{first, 20}), restored(first, Data{})
	for name, c := range map[string]struct {
		entries []Entry
		query   Query
		want    string // the candidates, with a question mark if the choice is unclear
	}{
		"own cluster":            {[]Entry{a, entry("b", neighbour, 20, 2)}, Query{Own: first}, "a"},
		"only a neighbour":       {[]Entry{entry("b", neighbour, 20, 2)}, Query{Own: first}, "b?"},
		"bootstrap by mistake":   {[]Entry{a, entry("b", setUpAgain, 2, 2)}, Query{Own: setUpAgain}, "a b?"},
		"the operator's choice":  {[]Entry{a, entry("b", neighbour, 20, 2)}, Query{Own: first, Timeline: neighbour.ID}, "b"},
		"old hosts go on":        {[]Entry{entry("a", first, 21, 4), entry("b", inPlace, 900, 5)}, Query{}, "a b?"},
		"new hosts":              {[]Entry{a, entry("b", elsewhere, 900, 5)}, Query{}, "a b?"},
		"new hosts, asked there": {[]Entry{a, entry("b", elsewhere, 900, 5)}, Query{Own: elsewhere}, "b"},
		"read-only store":        {[]Entry{a, entry("b", first, 15, 2)}, Query{Own: inPlace}, "a"},
		"only a passed-over one": {[]Entry{entry("b", first, 15, 2)}, Query{Own: inPlace}, "b?"},
		"survivor was behind":    {[]Entry{a, entry("b", first.Recovered("next", "plan", 9, day(2)), 900, 3)}, Query{}, "a b?"},

		"no timelines":             {[]Entry{old, entry("b", unknown1, 20, 2)}, Query{}, "b"},
		"no timelines, bad clock":  {[]Entry{old, entry("b", unknown1, 9, 2)}, Query{}, "a b?"},
		"no timelines, restore":    {[]Entry{old, entry("b", unknown2, 900, 2)}, Query{}, "b"},
		"no timelines, future":     {[]Entry{old, entry("b", unknown2, 900, 30)}, Query{}, "a b?"},
		"no timelines, neighbour":  {[]Entry{old, entry("b", unknown2, 900, 2)}, Query{Own: unknown1}, "a b?"},
		"no timelines, overlap":    {[]Entry{entry("a", unknown1, 10, 2), entry("c", unknown2, 800, 1), entry("b", unknown2, 900, 3)}, Query{}, "a b?"},
		"after an update":          {[]Entry{old, entry("b", first, 20, 2)}, Query{}, "b"},
		"an old host saves too":    {[]Entry{a, entry("b", unknown1, 20, 2)}, Query{Own: first}, "b"},
		"drill of an old snapshot": {[]Entry{old, entry("b", restored(unknown1, Data{}), 900, 4)}, Query{}, "a b?"},
		"old snapshot restored":    {[]Entry{old, entry("b", restored(unknown1, Data{unknown1, 20}), 900, 4)}, Query{}, "b"},
	} {
		c.query.Now = day(20)
		choice := Choose(Listing{Entries: c.entries}, c.query)
		got := names(choice.Candidates)
		if choice.Unclear != "" {
			got += "?"
		}
		if got != c.want {
			t.Errorf("%s: got %s (%s), want %s", name, got, choice.Unclear, c.want)
		}
	}
}

func TestRetentionOfSnapshotsWithoutTimeline(t *testing.T) {
	entries := []Entry{entry("a", unknown1, 5, 1), entry("b", unknown1, 6, 2), entry("c", first, 7, 3), entry("ahead", unknown1, 99, 1), entry("other", unknown2, 1, 1)}
	for since, want := range map[time.Time]string{{}: "a c", day(3): "a c", day(2): "a b c"} {
		r := Retention{Saved: entry("new", first, 8, 4), Keep: 1, MemberSince: since}
		if got := names(r.Expired(entries)); got != want {
			t.Errorf("a member since %s deletes %s, want %s", since, got, want)
		}
	}
}

func TestPassedOver(t *testing.T) {
	all := []Entry{entry("restored", first, 10, 1), entry("passed", first, 15, 2), entry("since", first, 30, 4), entry("other", neighbour, 15, 2)}
	inPlace, drill := Listing{Forks: []Timeline{restored(first, Data{first, 20})}}, Listing{Forks: []Timeline{restored(first, Data{})}}
	if got := names(filter.Keep(all, inPlace.PassedOver)); got != "passed" {
		t.Errorf("a restore has passed over %q", got)
	}
	if got := names(filter.Keep(all, drill.PassedOver)); got != "" {
		t.Errorf("a drill has passed over %q", got)
	}
}
