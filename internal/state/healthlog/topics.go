package healthlog

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

// topic recognizes one kind of log line from systemd or from etcd 3.4 to 3.7. If its pattern has a capture group, that
// group matches a duration.
type topic struct {
	incident.Topic
	ofSystemd bool
	pattern   *regexp.Regexp
}

func topics() []topic {
	re := regexp.MustCompile
	return []topic{
		{incident.LoggedOOM, true, re(`killed by the OOM killer|result 'oom-kill'`)},
		{incident.LoggedSignal, true, re(`Main process exited, code=(?:killed|dumped)`)},
		{incident.LoggedFailure, true, re(`Main process exited, code=exited, status=[1-9]`)},
		{incident.LoggedStop, true, re(`^Stopping `)},
		{incident.LoggedStop, false, re(`^received (?:\w+ )?signal[;,] shutting down`)},
		{incident.LoggedSync, false, re(`^(?:slow fdatasync","took":"([^"]+)"|sync duration of (\S+),)`)},
		{incident.LoggedHeartbeat, false, re(`^(?:leader )?failed to send out heartbeat on time.*?(?:"exceeded-duration":"([^"]+)"|timeout for (\S+),)`)},
		{incident.LoggedApply, false, re(`^(?:apply request took too long","took":"([^"]+)","expected-duration":"\w+","prefix":""|` +
			`request ".* took too long \((\S+)\) to execute$)`)},
		{incident.LoggedElection, false, re(`^raft\.node: \w+ (?:lost|changed) leader`)},
		{incident.LoggedNoLeader, false, re(`^raft\.node: \w+ lost leader`)},
		{incident.LoggedLeader, false, re(`^raft\.node: \w+ (?:elected|changed) leader`)},
		{incident.LoggedPeer, false, re(`^peer (?:\w+ )?became (?:in)?active`)},
		{incident.LoggedQuota, false, re(`^(?:applying raft )?message exceeded backend quota`)},
		{incident.LoggedAlarm, false, re(`^alarm (?:raised","alarm":"NOSPACE|NOSPACE raised)`)},
		{incident.LoggedDisarm, false, re(`^alarm disarmed`)},
		{incident.LoggedDiskFull, false, re(`^(?:\{"level":"(?:fatal|panic)"|panic: |[^"]* C \| ).*no space left on device`)},
	}
}

func (t topic) match(entry logEntry, text string) (line incident.Line, matches bool) {
	if t.ofSystemd || t.Topic == incident.LoggedDiskFull {
		text = entry.message
	}
	match := t.pattern.FindStringSubmatch(text)
	if match == nil || t.ofSystemd != entry.ofSystemd {
		return line, false
	}
	took, _ := time.ParseDuration(strings.Join(match[1:], ""))
	// Ignore short delays. A span quotes only the first line on each topic, so they would hide a later stall.
	isJitter := len(match) > 1 && took < time.Second/2
	if isJitter {
		return line, false
	}
	began := entry.time.Add(-took).UTC().Round(time.Millisecond)
	return incident.Line{Topic: t.Topic, Time: began, Took: joiner.Duration(took.Round(time.Millisecond)), Text: shortened(messageAndError(entry.message))}, true
}

// maxEvents keeps the size of a span below maxSpan. If lines are dropped, the analysis falls back to the counters.
const maxEvents = 40

// addLog adds the log lines that the analysis needs to a span.
func addLog(span *incident.Span, lines []incident.Line) {
	span.Journal, span.Events = nil, nil
	for _, l := range lines {
		sameTopic := func(other incident.Line) bool { return other.Topic == l.Topic }
		changesLeader := l.Topic == incident.LoggedLeader || l.Topic == incident.LoggedNoLeader
		// The start time of a process is only accurate to a second.
		beforeRestart := span.Started.IsZero() || l.Time.Before(span.Started.Add(-2*time.Second))
		provesRunning := changesLeader || l.Topic == incident.LoggedPeer
		if span.Exit != nil && beforeRestart && provesRunning {
			span.Exit.Within = incident.Period{From: l.Time, To: latestExit(span.Exit.Within.To, span.To, l.Time)}
		}
		quotable := !changesLeader && l.Topic != incident.LoggedPeer && l.Topic != incident.LoggedApply
		if quotable && !slices.ContainsFunc(span.Journal, sameTopic) {
			span.Journal = append(span.Journal, l)
		}
		// etcd logs a late heartbeat once for each peer.
		repeated := l.Took > 0 && slices.ContainsFunc(span.Events, func(e incident.Line) bool { return sameTopic(e) && l.Time.Sub(e.Time).Abs() < time.Second })
		isEvent := changesLeader || l.Topic.IsExit() || time.Duration(l.Took) >= incident.MinStall
		if isEvent && !repeated && len(span.Events) < maxEvents {
			l.Text = "" // the line for a slow request contains a client's keys
			span.Events = append(span.Events, l)
		}
	}
}

// latestExit returns the latest time at which etcd can have exited. It returns the parameter bound, unless the log
// shows that etcd was still alive at or after that time. In that case it returns the parameter otherwise.
func latestExit(bound, otherwise, alive time.Time) time.Time {
	if bound.After(alive) {
		return bound
	}
	return otherwise
}
