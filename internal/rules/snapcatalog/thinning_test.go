package snapcatalog

import (
	"testing"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/filter"
)

func TestThinningCountsFromTheNewestSnapshot(t *testing.T) {
	l := Listing{Entries: []Entry{entry("neighbour", neighbour, 1, -300), {Location: "unverified", Timeline: first, Unverified: "why"}}}
	for n := -100; n <= 30; n++ {
		l.Entries = append(l.Entries, entry(day(n).Format("01-02"), first, int64(1000+n), n))
	}
	for _, now := range []time.Time{day(31), day(9999)} {
		prunable := Thinning{Days: 2, Weeks: 3, Months: 3}.Prunable(l, now)
		kept := filter.Keep(l.Entries, func(e Entry) bool { return !contains(prunable, e) })
		if got := names(kept); got != "10-31 11-30 12-20 12-27 12-29 12-30 neighbour unverified" {
			t.Errorf("on %s, it keeps %s", now, got)
		}
	}
}

func TestOnlyRingsOfDeadTimelinesArePruned(t *testing.T) {
	inPlace, drill := restored(first, Data{first, 20}), restored(first, Data{})
	newSecret := entry("x", first, 99, 20)
	newSecret.Unverified = "another secret"
	for name, c := range map[string]struct {
		others []Entry
		within time.Duration
		want   string
	}{
		"backups have stopped":      {},
		"replaced":                  {others: []Entry{entry("c", inPlace, 100, 3)}, want: "a"},
		"replaced, but recently":    {others: []Entry{entry("c", inPlace, 100, 3)}, within: 40 * 24 * time.Hour},
		"a drill":                   {others: []Entry{entry("c", drill, 100, 3)}},
		"restored on new hosts":     {others: []Entry{entry("c", drill, 100, 20)}, want: "a"},
		"alive, with a new secret":  {others: []Entry{entry("c", drill, 100, 20), newSecret}},
		"only a neighbour is alive": {others: []Entry{entry("c", neighbour, 100, 20)}},
	} {
		l := Listing{Entries: append(c.others, frequent("a", first, 1, 10, 0, 10), frequent("last", first, 10, 20, 1, 20))}
		if got := names(Thinning{Within: c.within}.Prunable(l, day(30))); got != c.want {
			t.Errorf("%s: it prunes %q", name, got)
		}
	}
}
