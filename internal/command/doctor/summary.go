package doctor

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/ops/risk"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// formatTime formats t to the second, in the time zone of now.
func formatTime(t, now time.Time) string { return t.In(now.Location()).Format(time.DateTime) }

const samplesPendingText = "Hosts upload their samples once a minute, and only while there is a quorum. " +
	"To see the latest events, run doctor again in a minute or two."

// summary returns the first lines of the report: whether there was an outage, whether Patroni failed over, and what the
// history does not cover.
func (r Report) summary() []string {
	var lines []string
	if i := slices.IndexFunc(r.Risks, func(found risk.Risk) bool { return found.Code == risk.Unfinished }); i >= 0 {
		lines = append(lines, format.WithHint(r.Risks[i].Text, r.Risks[i].Remedy.String()))
	}

	if r.QuorumLost {
		lines = append(lines, "etcd is down now: it has no quorum, so it accepts no writes. The risks below say what to do.")
	}

	lines = append(lines, r.outageSummary(), r.failoverSummary())
	lines = append(lines, r.restoreSummary()...)
	if !r.Quorum {
		lines = append(lines, r.stateText())
	}

	if r.SamplesPending {
		lines = append(lines, samplesPendingText)
	}

	return slices.DeleteFunc(slices.Concat(lines, r.History.Gaps, []string{r.History.Remedy.String()}), func(line string) bool { return line == "" })
}

func (r Report) periodText() string {
	const layout = "2006-01-02 15:04 MST"
	period := "since " + r.Since.In(r.Now.Location()).Format(layout)
	if r.Until.Before(r.Now) {
		period = "from" + strings.TrimPrefix(period, "since") + " to " + r.Until.In(r.Now.Location()).Format(layout)
	}
	return period
}

func (r Report) outageSummary() string {
	period := r.periodText()
	switch n := len(r.Outages); {
	case n == 1:
		return fmt.Sprintf("1 etcd outage %s: %s.", period, r.Outages[0].timeText(r.Now))
	case n > 1:
		longest := slices.MaxFunc(r.Outages, func(a, b Outage) int { return cmp.Compare(a.AtLeast, b.AtLeast) })
		return fmt.Sprintf("%d etcd outages %s. The longest: %s.", n, period, longest.timeText(r.Now))
	case r.QuorumLost && !r.Until.Before(r.Now):
		return "The history of this host does not show when this outage began, and shows no earlier outage " + period + "."
	case r.QuorumLost:
		return "This host has recorded no outage " + period + "."
	case r.Slow:
		return "etcd has not answered in time, and may only be slow. This host's history shows no outage " + period + "."
	case !r.Quorum && r.Risks.Has(risk.Unreachable) && !r.Risks.Has(risk.NoQuorum):
		return "This host cannot reach enough etcd members: see the risks below. Its own history shows no outage " + period + "."
	case !r.Quorum:
		return "etcd may be down now, because this host cannot reach a quorum. Its history shows no outage " + period + "."
	case r.SamplesPending:
		return "No etcd outage has been recorded " + period + ", but a member has just started, and the latest samples have not been uploaded yet."
	case r.Healthy < r.Voters:
		return "No etcd outage was recorded " + period + ", but not all members are healthy, so some samples may be missing."
	case len(r.History.Gaps) > 0:
		return "No etcd outage was recorded " + period + ", but the history does not cover all members for all of that time."
	}

	return "No etcd outage " + period + "."
}

func (r Report) failoverSummary() string {
	verb := "failed over"
	if slices.ContainsFunc(r.Failovers, func(f Failover) bool { return !f.IsExplained() }) {
		verb = "failed over or was switched over"
	}

	failovers := filter.Drop(r.Failovers, Failover.mayBeSamePrimary)
	switch n := len(failovers); {
	case n == 1:
		return fmt.Sprintf("Patroni %s once, at %s.", verb, formatTime(failovers[0].Time, r.Now))
	case n > 1:
		return fmt.Sprintf("Patroni %s %d times, most recently at %s.", verb, n, formatTime(failovers[n-1].Time, r.Now))
	case r.PatroniUnread:
		return "It is unknown whether Patroni failed over, because some of its keys could not be read."
	case len(r.Failovers) > 0: // restoreSummary reports them
	case r.HasPatroni:
		return "Patroni has recorded no failover in that period."
	case !r.Quorum:
		return "If Patroni uses this etcd, its failovers cannot be read without a quorum."
	}

	return ""
}

func (r Report) stateText() string {
	switch {
	case r.Slow:
		return fmt.Sprintf("Cluster %s: its members accept connections, but too few have answered in time.", r.Cluster)
	case r.Voters == 0:
		return fmt.Sprintf("Cluster %s: no member answers this host now.", r.Cluster)
	case r.Risks.Has(risk.Unreachable) && !r.Risks.Has(risk.NoQuorum) && r.Healthy < r.Voters:
		return fmt.Sprintf("Cluster %s: %d of %d voters answer this host now.", r.Cluster, r.Healthy, r.Voters)
	case !r.Quorum && !r.QuorumLost && r.Healthy > r.Voters/2:
		return fmt.Sprintf("Cluster %s: %d of %d voters answer, but this host could not confirm that writes succeed.",
			r.Cluster, r.Healthy, r.Voters)
	case r.QuorumLost:
		return fmt.Sprintf("Cluster %s has no quorum now: %d of %d voters answer.", r.Cluster, r.Healthy, r.Voters)
	case !r.Quorum:
		return fmt.Sprintf("Cluster %s has no quorum now, as seen from this host: %d of %d voters answer.", r.Cluster, r.Healthy, r.Voters)
	}
	return fmt.Sprintf("Cluster %s: %d of %d voters healthy now.", r.Cluster, r.Healthy, r.Voters)
}

func (r Report) riskHeading() (text string) {
	switch {
	case len(r.Risks) > 0:
		text = "Risks, the most urgent first:"
	case r.Quorum && r.Healthy == r.Voters:
		text = "No risk was found."
	default:
		text = "No risk was found, but not all members could be checked."
	}
	if r.Until.Before(r.Now) {
		return "--until does not apply to the risks, which are always the current ones. " + text
	}
	return text
}

const noEnd = "with no end recorded yet"

// timeText formats the time and the duration of an outage. If they are not known exactly, it gives their bounds.
func (o Outage) timeText(now time.Time) string {
	from := formatTime(o.From, now)
	to := formatTime(o.To, now)
	to = strings.TrimPrefix(to, from[:len(time.DateOnly)+1])
	length, known := o.Length()
	lasted := fmt.Sprintf("%s to %s", o.AtLeast.Truncate(time.Second), (o.AtMost + time.Second - 1).Truncate(time.Second))
	if known {
		lasted = "about " + max(length.Round(time.Second), time.Second).String()
	}

	switch {
	case o.Ongoing:
		return fmt.Sprintf("%s or later (for at least %s, %s)", from, o.AtLeast.Truncate(time.Second), noEnd)
	case o.Exact():
		return fmt.Sprintf("%s to %s (%s)", from, to, lasted)
	}

	return fmt.Sprintf("between %s and %s (for %s)", from, to, lasted)
}

// weight ranks the outages if there are too many to show. An outage that affected Patroni ranks above an outage that
// was merely long.
func (o Outage) weight() time.Duration { return o.AtLeast + time.Duration(len(o.Patroni))*time.Hour }

// timeText formats the time of an entry, and marks it as approximate unless it is exact.
func (e Entry) timeText(now time.Time) string {
	if e.Exact {
		return formatTime(e.Time, now)
	}
	return e.Time.In(now.Location()).Format("2006-01-02 about 15:04")
}

func (e Entry) headline(now time.Time) string { return e.timeText(now) + "  " + e.description() }

// description describes an entry without its time. For a fault, it adds the name under which the manual lists the cause.
func (e Entry) description() string {
	line := e.Summary
	if !e.Cause.IsPlanned() {
		line += fmt.Sprintf(" (cause: %s)", e.Cause)
	}

	if e.Ongoing {
		line += ", " + noEnd
	} else if lasted := e.Lasted.Round(time.Second); lasted > 0 {
		line += ", for about " + lasted.String()
	}

	if e.Election && !e.Cause.IsPlanned() {
		line += ", with a leader election in etcd"
	}

	return line
}

// weight ranks the incidents if there are too many to show. An incident that is ongoing or affected Patroni ranks above
// an incident that was merely long.
func (e Entry) weight() time.Duration {
	if e.Ongoing {
		return e.Lasted + 24*time.Hour
	}
	return e.Lasted + time.Duration(len(e.Patroni))*time.Hour
}
