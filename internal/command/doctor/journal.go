package doctor

import (
	"fmt"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
)

// Logged sums up the lines of etcd's journal on one topic. One host's journal cannot prove an outage or its cause, as
// the history of all hosts can, so it only says what this member has logged.
type Logged struct {
	Topic   incident.Topic
	Text    string
	Count   int
	Last    time.Time
	Longest time.Duration // zero if the events have no duration
	Remedy  advice.Advice
}

func (l Logged) weight() time.Duration { return l.Longest }

// loggedKinds are the topics that are worth a report, the most serious first.
var loggedKinds = []Logged{
	{Topic: incident.LoggedNoLeader, Text: "this member had no leader, and accepted no writes",
		Remedy: advice.Text("To find the cause, run doctor on the other hosts too.")},
	{Topic: incident.LoggedOOM, Text: "the kernel killed etcd, for lack of memory",
		Remedy: advice.Text("Give the host more memory, or limit the other programs on it.")},
	{Topic: incident.LoggedDiskFull, Text: "etcd exited, because its disk was full",
		Remedy: advice.Text("Give etcd a disk of its own.")},
	{Topic: incident.LoggedSignal, Text: "etcd was killed by a signal"},
	{Topic: incident.LoggedFailure, Text: "etcd exited with an error"},
	{Topic: incident.LoggedAlarm, Text: "the database reached its quota, so etcd raised the alarm NOSPACE",
		Remedy: advice.Text("Let etcd compact sooner (auto-compaction-retention), or raise its quota-backend-bytes.")},
	{Topic: incident.LoggedSync, Text: "the disk was slow to sync etcd's log",
		Remedy: advice.Text("Give etcd a faster disk, or one that no other program writes to.")},
	{Topic: incident.LoggedHeartbeat, Text: "this member was the leader, and was late with its heartbeats",
		Remedy: advice.Text("Check whether the host was short of processor time, or its disk was slow.")},
}

// ordinaryElection is how long a member may be without a leader after a planned restart of that leader.
const ordinaryElection = 3 * time.Second

// summarizeJournal takes the lines in their order. The period ends at until.
func summarizeJournal(lines []incident.Line, until time.Time) (all []Logged) {
	lines = withTimeWithoutLeader(lines, until)
	for _, kind := range loggedKinds {
		for _, l := range filter.Keep(lines, func(l incident.Line) bool { return l.Topic == kind.Topic }) {
			// Lines within a second count as one event, because etcd logs some events once for each peer.
			isRepeated := kind.Count > 0 && l.Time.Sub(kind.Last).Abs() < time.Second
			if !isRepeated {
				kind.Count++
			}
			kind.Last, kind.Longest = l.Time, max(kind.Longest, time.Duration(l.Took))
		}
		if kind.Count > 0 {
			all = append(all, kind)
		}
	}
	return all
}

// withTimeWithoutLeader gives each loss of the leader its duration, and drops those of an ordinary election.
func withTimeWithoutLeader(lines []incident.Line, until time.Time) (kept []incident.Line) {
	endsWait := func(l incident.Line) bool { return l.Topic == incident.LoggedLeader || l.Topic.IsExit() }
	for i, l := range lines {
		if l.Topic == incident.LoggedNoLeader {
			end := until
			if next := slices.IndexFunc(lines[i:], endsWait); next >= 0 {
				end = lines[i+next].Time
			}
			if end.Sub(l.Time) < ordinaryElection {
				continue
			}
			l.Took = joiner.Duration(end.Sub(l.Time))
		}
		kept = append(kept, l)
	}
	return kept
}

func (r Report) journalBlock(l Logged) block {
	repeated, lasted := "", ", for "
	if l.Count > 1 {
		repeated, lasted = fmt.Sprintf("%d times, of which this was the last", l.Count), ", for up to "
	}

	title := formatTime(l.Last, r.Now) + "  " + l.Text
	if longest := l.Longest.Round(time.Second / 10); longest > 0 {
		title += lasted + longest.String()
	}
	return block{title, []field{newField("repeated", repeated), fieldOf("to do", l.Remedy)}}
}
