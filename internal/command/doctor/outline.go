package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// section is a part of the report as people read it. The text and the HTML page show the same sections.
type section struct {
	Title  string
	Blocks []block
	Note   string // below the blocks
}

type block struct {
	Title  string
	Fields []field
}

type field struct {
	Label string
	Lines []string
}

// The limits that keep the report of a bad month readable.
const (
	maxBlocks = 10 // in a section
	maxLines  = 12 // in a field
)

func newField(label string, lines ...string) field {
	lines = slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return line == "" })
	if hidden := len(lines) - maxLines; hidden > 0 {
		lines = append(lines[:maxLines], leftOut(hidden))
	}
	return field{label, lines}
}

func leftOut(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%d more: see -o json, or choose a time with --since and --until.", n)
}

// newSection has a block for each of the items that are selected.
func newSection[T any](title string, all []T, weight func(T) time.Duration, show func(T) block) section {
	s := section{Title: title, Note: leftOut(max(len(all)-maxBlocks, 0))}
	for _, item := range selected(all, weight) {
		s.Blocks = append(s.Blocks, show(item))
	}
	return s
}

// selected returns the last item and the weightiest others, in their order. Of equal ones it prefers the later.
func selected[T any](all []T, weight func(T) time.Duration) []T {
	if len(all) <= maxBlocks {
		return all
	}
	order := make([]int, len(all)-1)
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(a, b int) int { return cmp.Or(cmp.Compare(weight(all[b]), weight(all[a])), b-a) })
	var kept []T
	for _, i := range slices.Sorted(slices.Values(order[:maxBlocks-1])) {
		kept = append(kept, all[i])
	}
	return append(kept, all[len(all)-1])
}

// sections returns the outages, the failovers without a cause, the other trouble, and the planned events.
func (r Report) sections() []section {
	unexplained := slices.DeleteFunc(slices.Clone(r.Failovers), Failover.Explained)
	planned := func(e Entry) block { return block{e.headline(r.Now), []field{newField("Patroni", e.Patroni...)}} }
	return []section{
		newSection("Outages", r.Outages, Outage.weight, r.outageBlock),
		newSection("Failovers of Patroni without a known cause", unexplained, func(Failover) time.Duration { return 0 }, r.failoverBlock),
		newSection("Trouble other than outages", r.troubleByKind(), func(same []Entry) time.Duration { return worst(same).weight() }, r.troubleBlock),
		newSection("Planned events", r.Planned, func(e Entry) time.Duration { return time.Duration(len(e.Patroni)) }, planned),
	}
}

func (r Report) outageBlock(o Outage) block {
	var evidence []string
	for _, cause := range o.Causes {
		e := Entry{Incident: cause}
		title := e.headline(r.Now)
		if !e.Exact && e.Time.Sub(o.From).Abs() <= time.Minute { // a rough time would seem to contradict that of the outage
			title = e.what()
		}
		evidence = append(evidence, title)
		for _, line := range cause.Evidence[:min(len(cause.Evidence), max(maxLines/2/len(o.Causes), 1))] {
			evidence = append(evidence, "  "+line)
		}
	}
	return block{o.when(r.Now) + ": etcd accepted no writes", []field{
		newField("cause", o.Summary), newField("evidence", evidence...), newField("Patroni", o.Patroni...), newField("to do", o.Remedies...),
	}}
}

func (r Report) failoverBlock(f Failover) block {
	cause := "no fault of etcd's members explains it. It may have been a switchover, or a failure of PostgreSQL or its host"
	if !r.History.covers(f.Time) {
		cause = "no known fault of etcd's members explains it, but the history does not cover all members at that time"
	}
	stamp := func(d time.Duration) string { return f.Time.Add(d).UTC().Format("'2006-01-02 15:04:05 UTC'") }
	return block{f.text(r.Now), []field{newField("cause", cause), newField("to do",
		"Check the path from Patroni's hosts to etcd's client port: firewalls, DNS and proxies.",
		fmt.Sprintf("On the previous primary, read Patroni's log: journalctl -u '*patroni*' --since %s --until %s", stamp(-2*time.Minute), stamp(time.Minute)),
	)}}
}

// troubleByKind groups the incidents that no outage shows by member and cause, because a slow host repeats one all day.
func (r Report) troubleByKind() (groups [][]Entry) {
	index := map[eventID]int{}
	for _, e := range r.Incidents {
		kind := eventID{member: e.Member.ID, cause: e.Cause}
		if e.failedOver {
			kind = idOf(e.Incident)
		} else if e.isCause {
			continue
		}
		if _, seen := index[kind]; !seen {
			index[kind], groups = len(groups), append(groups, nil)
		}
		groups[index[kind]] = append(groups[index[kind]], e)
	}
	return groups
}

// troubleBlock shows the worst incident of a kind, and sums up the others.
func (r Report) troubleBlock(same []Entry) block {
	e, repeated := worst(same), ""
	if len(same) > 1 {
		repeated = fmt.Sprintf("%d times from %s to %s, of which this was the worst", len(same), same[0].when(r.Now), same[len(same)-1].when(r.Now))
	}
	return block{e.headline(r.Now), []field{
		newField("repeated", repeated), newField("evidence", e.Evidence...), newField("Patroni", e.Patroni...), newField("to do", e.Remedy),
	}}
}

func worst(same []Entry) Entry {
	return slices.MaxFunc(same, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.weight(), b.weight()), a.Time.Compare(b.Time)) })
}
