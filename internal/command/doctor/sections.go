package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/state/commandlog"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// section is a titled part of the report. The text output and the HTML page show the same sections.
type section struct {
	Title  string
	Blocks []block
	Note   string // below the blocks
}

// block is one entry of a section, such as an outage.
type block struct {
	Title  string
	Fields []field
}

// field is a labeled part of a block, such as its evidence.
type field struct {
	Label string
	Lines []advice.Advice
}

// These limits keep the report readable even if it covers a month with many incidents.
const (
	maxBlocks = 10 // in a section
	maxLines  = 12 // in a field
)

func newField(label string, lines ...string) field { return fieldOf(label, advice.Texts(lines...)...) }

func fieldOf(label string, lines ...advice.Advice) field {
	lines = filter.Keep(lines, func(line advice.Advice) bool { return line != nil })
	if hidden := len(lines) - maxLines; hidden > 0 {
		lines = append(lines[:maxLines], advice.Text(omittedText(hidden)))
	}
	return field{label, lines}
}

func omittedText(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprintf("%d more not shown. Use -o json to see all, or narrow the period with --since and --until.", n)
}

// newSection returns a section with a block for each item that selectForDisplay keeps.
func newSection[T any](title string, all []T, weight func(T) time.Duration, show func(T) block) section {
	s := section{Title: title, Note: omittedText(max(len(all)-maxBlocks, 0))}
	for _, item := range selectForDisplay(all, weight) {
		s.Blocks = append(s.Blocks, show(item))
	}
	return s
}

// selectForDisplay returns at most maxBlocks items, in their original order: the last item, and the others with the
// highest weight. If two items have the same weight, it prefers the later one.
func selectForDisplay[T any](all []T, weight func(T) time.Duration) []T {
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

// sections returns the outages, the unexplained failovers, the other incidents, the commands and the planned events.
func (r Report) sections() []section {
	unexplained := filter.Drop(r.Failovers, Failover.IsExplained)
	planned := func(e Entry) block { return block{e.headline(r.Now), []field{newField("Patroni", e.Patroni...)}} }
	return []section{
		newSection("Outages", r.Outages, Outage.weight, r.outageBlock),
		newSection("Patroni failovers without a known cause", unexplained, func(Failover) time.Duration { return 0 }, r.failoverBlock),
		newSection("Other incidents", r.incidentsByKind(), func(same []Entry) time.Duration { return worst(same).weight() }, r.incidentBlock),
		newSection("From etcd's journal on this host", r.Logged, Logged.weight, r.journalBlock),
		newSection("Commands of operators", r.Commands, func(commandlog.Entry) time.Duration { return 0 }, r.commandBlock),
		newSection("Planned events", r.Planned, func(e Entry) time.Duration { return time.Duration(len(e.Patroni)) }, planned),
	}
}

func (r Report) commandBlock(e commandlog.Entry) block {
	title := fmt.Sprintf("%s  %s on %s: %s", formatTime(e.Time, r.Now), e.User, e.Host, e.Command)
	return block{title, []field{newField("changed", e.Changes...)}}
}

func (r Report) outageBlock(o Outage) block {
	var evidence []string
	for _, cause := range o.Causes {
		e := Entry{Incident: cause}
		title := e.headline(r.Now)
		if !e.Exact && e.Time.Sub(o.From).Abs() <= time.Minute { // an approximate time would seem to contradict the time of the outage
			title = e.description()
		}
		evidence = append(evidence, title)
		for _, line := range cause.Evidence[:min(len(cause.Evidence), max(maxLines/2/len(o.Causes), 1))] {
			evidence = append(evidence, "  "+line)
		}
	}

	return block{o.timeText(r.Now) + ": etcd accepted no writes", []field{
		newField("cause", o.Summary), newField("evidence", evidence...), newField("Patroni", o.Patroni...), fieldOf("to do", o.Remedies...),
	}}
}

func (r Report) failoverBlock(f Failover) block {
	cause := "no fault of an etcd member explains it. It may have been a switchover, or a failure of PostgreSQL or its host"
	if !r.History.covers(f.Time) {
		cause = "no known fault of an etcd member explains it, but the history does not cover all members at that time"
	}
	stamp := func(d time.Duration) string { return f.Time.Add(d).UTC().Format("2006-01-02 15:04:05 UTC") }
	return block{f.text(r.Now), []field{newField("cause", cause), fieldOf("to do",
		advice.Of("Check the firewalls, DNS and proxies between Patroni's hosts and etcd's client port."),
		advice.Of("On the previous primary, read Patroni's log: `journalctl -u '*patroni*' --since %s --until %s`",
			stamp(-2*time.Minute), stamp(time.Minute)),
	)}}
}

// incidentsByKind groups incidents by member and cause, because a slow host has the same incident all day. It omits
// those that are already shown as the cause of an outage. An incident that explains a failover gets a group of its own.
func (r Report) incidentsByKind() (groups [][]Entry) {
	index := map[eventID]int{}
	for _, e := range r.Incidents {
		kind := eventID{member: e.Member.ID, cause: e.Cause}
		if e.explainsFailover {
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

// incidentBlock shows the worst incident of a group, and says how often the incident occurred.
func (r Report) incidentBlock(same []Entry) block {
	e := worst(same)
	repeated := ""
	if len(same) > 1 {
		repeated = fmt.Sprintf("%d times from %s to %s, of which this was the worst", len(same), same[0].timeText(r.Now), same[len(same)-1].timeText(r.Now))
	}
	return block{e.headline(r.Now), []field{
		newField("repeated", repeated), newField("evidence", e.Evidence...), newField("Patroni", e.Patroni...), fieldOf("to do", e.Remedy),
	}}
}

func worst(same []Entry) Entry {
	return slices.MaxFunc(same, func(a, b Entry) int { return cmp.Or(cmp.Compare(a.weight(), b.weight()), a.Time.Compare(b.Time)) })
}
