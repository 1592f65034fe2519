package snapcatalog

import (
	"slices"
	"testing"
	"time"
)

func TestNext(t *testing.T) {
	of := func(ranges ...[2]int64) (h History) {
		for _, r := range ranges {
			h.Entries = append(h.Entries, Entry{Oldest: r[0], Revision: r[1]})
		}
		return h
	}

	for name, c := range map[string]struct {
		lineage Lineage
		want    []int64
	}{
		"the fewest snapshots":    {Lineage{of([2]int64{1, 5}, [2]int64{1, 9}, [2]int64{4, 12}, [2]int64{9, 15}, [2]int64{10, 20})}, []int64{9, 15, 20}},
		"unknown compactions":     {Lineage{of([2]int64{0, 5}, [2]int64{0, 9})}, []int64{5, 9}},
		"a restore":               {Lineage{of([2]int64{100, 110}), of([2]int64{1, 9})}, []int64{9, 110}},
		"revisions are used anew": {Lineage{of([2]int64{6, 8}), of([2]int64{1, 8})}, []int64{6, 8}},
	} {
		var got []int64
		for _, until, found := c.lineage.Next(2); found; _, until, found = c.lineage.Next(until + 1) {
			got = append(got, until)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: reads up to %v, want %v", name, got, c.want)
		}
	}
}

func TestTimesIncludeEveryPossibleChange(t *testing.T) {
	second := func(n int64) time.Time { return time.Unix(n, 0) }
	times := Lineage{{frequent: Checkpoints{{second(60), 10}, {second(120), 20}, {second(180), 30}}, daily: Checkpoints{{second(100), 12}}}}.Times()
	if first, last := times.First(Moment{Time: second(90)}), times.Last(Moment{Time: second(90)}); first != 11 || last != 20 {
		t.Errorf("got the revisions %d to %d", first, last)
	}
	if first, last := times.First(Moment{Time: second(1)}), times.Last(Moment{Time: second(999)}); first != 0 || last != 0 {
		t.Errorf("outside the checkpoints, got the revisions %d to %d", first, last)
	}
	if after, before := times.Bounds(20); after.Unix() != 60 || before.Unix() != 120 {
		t.Errorf("got the bounds %s and %s", after, before)
	}
}
