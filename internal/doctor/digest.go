package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// digest is a report at a length that people read. A host that was slow all day repeats one story.
type digest struct {
	// Told has the incidents that are shown in full, the oldest first.
	Told []Entry
	// More has lines for the other incidents.
	More, Upkeep []string
}

// The bounds of a digest.
const (
	worstOfKind = 3  // incidents in full, besides the last
	maxLines    = 20 // of a list
)

// noticeable is the time without an answer after which clients give up.
const noticeable = 5 * time.Second

func (r Report) digest() (d digest) {
	var grave []Entry
	var sums []string
	for _, same := range byKind(r.Incidents) {
		last := len(same) - 1
		slices.SortStableFunc(same[:last], worseFirst)
		worst := min(worstOfKind, last)
		d.Told = append(append(d.Told, same[:worst]...), same[last])
		var mild []Entry
		for _, e := range same[worst:last] {
			if e.Election || e.Lasted >= noticeable {
				grave = append(grave, e)
			} else {
				mild = append(mild, e)
			}
		}
		if len(mild) > 1 {
			sums = append(sums, r.sum(mild))
		} else {
			grave = append(grave, mild...)
		}
	}
	slices.SortStableFunc(d.Told, olderFirst)
	slices.SortStableFunc(grave, olderFirst)
	d.More, d.Upkeep = append(r.lines(grave), sums...), r.lines(r.Upkeep)
	return d
}

// byKind groups entries by their member and cause, and keeps their order.
func byKind(entries []Entry) (groups [][]Entry) {
	type kind struct {
		member joiner.ID
		cause  incident.Cause
	}
	index := map[kind]int{}
	for _, e := range entries {
		k := kind{e.Member.ID, e.Cause}
		if _, seen := index[k]; !seen {
			index[k], groups = len(groups), append(groups, nil)
		}
		groups[index[k]] = append(groups[index[k]], e)
	}
	return groups
}

func olderFirst(a, b Entry) int { return a.Time.Compare(b.Time) }

// worseFirst counts an election like a noticeable stall.
func worseFirst(a, b Entry) int {
	harm := func(e Entry) time.Duration {
		if e.Election {
			return e.Lasted + noticeable
		}
		return e.Lasted
	}
	return cmp.Compare(harm(b), harm(a))
}

// lines returns a line for each of the last entries.
func (r Report) lines(entries []Entry) (lines []string) {
	if hidden := len(entries) - maxLines; hidden > 0 {
		lines, entries = []string{fmt.Sprintf("%d earlier ones are in -o json", hidden)}, entries[hidden:]
	}
	for _, e := range entries {
		line := fmt.Sprintf("%-22s  %s", e.when(r.Now), e.headline())
		if e.lasted() > 0 {
			line += ", " + e.lasted().String()
		}
		if e.Election && !e.Cause.Ordered() {
			line += ", with an election"
		}
		lines = append(lines, line)
		if e.Cause.Ordered() { // upkeep is never shown in full
			for _, text := range e.Patroni {
				lines = append(lines, "  Patroni in "+text)
			}
		}
	}
	return lines
}

// sum returns one line for short incidents of one kind.
func (r Report) sum(same []Entry) string {
	first, last := slices.MinFunc(same, olderFirst), slices.MaxFunc(same, olderFirst)
	return fmt.Sprintf("%d times from %s to %s, briefly and without an election: %s", len(same), first.when(r.Now), last.when(r.Now), last.headline())
}
