package healthlog

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// journalTimeout limits an ordinary search in the journal. It is short, because such a search only adds exact times
	// to what the counters show.
	journalTimeout = 3 * time.Second
	// exitSearchTimeout limits the search for how etcd exited. It is longer, because no counter has that information.
	exitSearchTimeout = 10 * time.Second
	// logTail is how many bytes are read from the end of a log file.
	logTail = 16 << 20
)

// logEntry is a message from etcd, or from systemd about etcd.
type logEntry struct {
	time      time.Time
	message   string
	ofSystemd bool
}

// readLog returns the lines of a period that match a topic, from etcd's log file and from the journal of its unit.
func readLog(ctx context.Context, file, unit string, p incident.Period, options ...string) []incident.Line {
	lines := slices.Concat(readLogFile(file, p), readJournal(ctx, unit, p, journalTimeout, options...))
	slices.SortStableFunc(lines, func(a, b incident.Line) int { return a.Time.Compare(b.Time) })
	return lines
}

// ExpiredClients returns a line for each connection that etcd has rejected during a period because the client's
// certificate was outside its validity period. No counter shows these, so they are not part of the history.
func ExpiredClients(ctx context.Context, file, unit string, p incident.Period) []incident.Line {
	lines := readLog(ctx, file, unit, p, "--grep=certificate has expired") // an overloaded etcd logs each request
	return slices.DeleteFunc(lines, func(l incident.Line) bool { return l.Topic != incident.LoggedExpired })
}

// readExitAgain searches the journal a second time if a span's lines do not say how etcd exited. On a busy host, the
// first search may have timed out, or may have run before systemd's line was written.
func readExitAgain(ctx context.Context, unit string, span *incident.Span) {
	if unit == "" || slices.ContainsFunc(span.Journal, isAboutExit) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, exitSearchTimeout)
	defer cancel()
	_ = exec.CommandContext(ctx, "journalctl", "--sync").Run() // the search is still useful if this fails
	if lines := readJournal(ctx, unit, incident.Period{From: span.From, To: time.Now()}, exitSearchTimeout); slices.ContainsFunc(lines, isAboutExit) {
		addLog(span, lines)
	}
}

func isAboutExit(l incident.Line) bool { return l.Topic.IsExit() }

func readJournal(ctx context.Context, unit string, p incident.Period, limit time.Duration, options ...string,
) []incident.Line {
	lines, _ := scanJournal(ctx, unit, p, limit, parseJournalEntry, options...)
	return lines
}

func scanJournal(ctx context.Context, unit string, p incident.Period, limit time.Duration, parse func(string) (logEntry, bool),
	options ...string,
) (lines []incident.Line, isComplete bool) {
	if unit == "" {
		return nil, true
	}

	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	at := func(t time.Time) string { return fmt.Sprintf("@%d.%06d", t.Unix(), t.Nanosecond()/1e3) }
	cmd := exec.CommandContext(ctx, "journalctl", "--quiet", "--output=json", "--output-fields=MESSAGE,_PID",
		"--unit="+unit, "--since="+at(p.From), "--until="+at(p.To))
	cmd.Args = append(cmd.Args, options...)
	out, err := cmd.StdoutPipe()
	if err != nil || cmd.Start() != nil {
		return nil, true
	}

	lines = scan(out, parse)
	isComplete = ctx.Err() == nil
	cancel()
	_ = cmd.Wait() // partial output is still useful
	return lines, isComplete
}

func parseJournalEntry(line string) (_ logEntry, valid bool) {
	var entry struct {
		Message string `json:"MESSAGE"`
		PID     string `json:"_PID"`
		Time    int64  `json:"__REALTIME_TIMESTAMP,string"`
	}
	err := json.Unmarshal([]byte(line), &entry) // fails for a long or binary message, which journalctl does not print as a string
	return logEntry{time.UnixMicro(entry.Time), consoleAsJSON(entry.Message), entry.PID == "1"}, err == nil
}

func readLogFile(path string, p incident.Period) (found []incident.Line) {
	wanted := topics()
	scanLogFile(path, p, func(entry logEntry) { found = append(found, matchAll(wanted, entry)...) })
	return found
}

// scanLogFile visits the lines of a period at the end of a file.
func scanLogFile(path string, p incident.Period, visit func(logEntry)) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return
	}
	defer f.Close()

	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return
	}

	stamp := regexp.MustCompile(`^\{"level":"\w+","ts":"([^"]+)|^([\d-]{10} [\d:.]+)|^(raft[\d/]{10} [\d:]{8})`)
	lines := bufio.NewScanner(io.NewSectionReader(f, max(info.Size()-logTail, 0), logTail))
	lines.Buffer(nil, logTail)
	for lines.Scan() {
		line := consoleAsJSON(lines.Text())
		if logged := parseTimestamp(stamp.FindStringSubmatch(line)); logged.After(p.From) && !logged.After(p.To) {
			visit(logEntry{time: logged, message: line})
		}
	}
}

// consoleLine matches a line of --log-format=console. Tabs separate the time, the level, the optional name of the
// logger, the caller, the message and the optional fields, which are a JSON object.
var consoleLine = regexp.MustCompile(`^(\d{4}-[\w:.+-]+)\t([a-z]+)\t(?:[\w.-]+\t)?\S+:\d+\t([^\t]*)(?:\t(\{.*\}))?$`)

// consoleAsJSON converts a line of --log-format=console to etcd's default format, for which the topics are written. It
// returns other lines unchanged.
func consoleAsJSON(line string) string {
	found := consoleLine.FindStringSubmatch(line)
	if found == nil {
		return line
	}
	message, _ := json.Marshal(found[3]) // cannot fail for a string
	rest := "}"
	var fields bytes.Buffer
	if json.Compact(&fields, []byte(found[4])) == nil {
		rest = "," + fields.String()[1:]
	}
	return fmt.Sprintf(`{"level":%q,"ts":%q,"msg":%s%s`, found[2], found[1], message, rest)
}

// parseTimestamp parses the timestamp of zap, of etcd 3.4's own logger, or of etcd 3.4's raft logger, which has only
// whole seconds.
func parseTimestamp(match []string) time.Time {
	if match == nil {
		return time.Time{}
	}
	for _, layout := range []string{"2006-01-02T15:04:05Z0700", time.DateTime, "raft2006/01/02 15:04:05"} {
		if t, err := time.ParseInLocation(layout, cmp.Or(match[1:]...), time.Local); err == nil {
			return t
		}
	}
	return time.Time{}
}

// scan returns the lines that match a topic.
func scan(r io.Reader, parse func(string) (logEntry, bool)) (found []incident.Line) {
	wanted := topics()
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, logTail)
	for lines.Scan() {
		if entry, valid := parse(lines.Text()); valid {
			found = append(found, matchAll(wanted, entry)...)
		}
	}

	return found
}

func matchAll(wanted []topic, entry logEntry) (found []incident.Line) {
	text := withoutPrefix(entry.message)
	for _, t := range wanted {
		if line, matches := t.match(entry, text); matches {
			found = append(found, line)
		}
	}
	return found
}

// withoutPrefix strips everything before the message from a log line. Topics must match at the start of the message,
// because etcd logs the keys of slow requests, and a client could choose a key that looks like a message.
func withoutPrefix(line string) string {
	for _, prefix := range []string{`"msg":"`, " INFO: ", "etcdserver: ", "rafthttp: ", "wal: ", "osutil: ", "embed: "} {
		i := strings.Index(line[:min(len(line), 200)], prefix)
		if i < 0 {
			continue
		}
		isJSON := prefix == `"msg":"`
		afterQuote := strings.Contains(line[:i], `"`)
		if isJSON || !afterQuote {
			return line[i+len(prefix):]
		}
	}
	return line
}

// messageAndError extracts the message and the error from a JSON log line. It returns other lines unchanged.
func messageAndError(message string) string {
	var entry struct{ Msg, Error string }
	if json.Unmarshal([]byte(message), &entry) != nil || entry.Msg == "" {
		return message
	}
	return strings.TrimSuffix(entry.Msg+": "+entry.Error, ": ")
}

// maxText is the maximum length of a name or a log line in a span, in bytes.
const maxText = 160

func shortened(text string) string { return format.Truncate(text, maxText) }

// topic recognizes one kind of log line from systemd or from etcd 3.4 to 3.7. If its pattern has a capture group, that
// group matches a duration, or for LoggedExpired an IP address.
type topic struct {
	incident.Topic
	ofSystemd bool
	pattern   *regexp.Regexp
}

func topics() []topic {
	re := regexp.MustCompile
	return []topic{
		{incident.LoggedOOM, true, re(`OOM killer|result 'oom-kill'`)},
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
		{incident.LoggedExpired, false, re(`^rejected connection(?:(?: on client endpoint)?","remote-addr":"([^"]+):\d+".*"error":| from "([^"]+):\d+" \(error )` +
			`"[^"]*x509: certificate has expired`)},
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

	if t.Topic == incident.LoggedExpired {
		return incident.Line{Topic: t.Topic, Time: entry.time, Text: shortened(strings.Join(match[1:], ""))}, true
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
		quotable := !changesLeader && !slices.Contains([]incident.Topic{incident.LoggedPeer, incident.LoggedApply, incident.LoggedExpired}, l.Topic)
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
