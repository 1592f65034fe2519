package vitals

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/incident"
	"github.com/sttts/elastic-etcd/joiner"
)

const (
	// journalTime bounds a search in the journal that only adds the exact second to what the counters show.
	journalTime = time.Second
	// exitSearchTime bounds the search for how etcd has exited, which no counter shows.
	exitSearchTime = 10 * time.Second
)

// journalWithExit returns the lines of a span in which etcd has exited. If they do not say how, it searches
// again, because on a busy host the first search may have timed out, or come before systemd's line was written.
func journalWithExit(ctx context.Context, unit string, span incident.Span) []incident.Line {
	if unit == "" || slices.ContainsFunc(span.Journal, isAboutExit) {
		return span.Journal
	}
	ctx, cancel := context.WithTimeout(ctx, exitSearchTime)
	defer cancel()
	_ = exec.CommandContext(ctx, "journalctl", "--sync").Run() // the search is useful without it, too
	lines := journal(ctx, unit, incident.Period{From: span.From, To: time.Now()}, exitSearchTime)
	if !slices.ContainsFunc(lines, isAboutExit) {
		return span.Journal
	}
	return lines
}

func isAboutExit(l incident.Line) bool {
	return slices.Contains([]incident.Topic{incident.LoggedOOM, incident.LoggedSignal, incident.LoggedFailure, incident.LoggedStop}, l.Topic)
}

// journal returns the first line of each topic that a unit has logged in a period, none without a journal.
func journal(ctx context.Context, unit string, p incident.Period, limit time.Duration) []incident.Line {
	if unit == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	at := func(t time.Time) string { return fmt.Sprintf("@%d.%06d", t.Unix(), t.Nanosecond()/1e3) }
	cmd := exec.CommandContext(ctx, "journalctl", "--quiet", "--output=json", "--output-fields=MESSAGE,_PID", "--unit="+unit, "--since="+at(p.From), "--until="+at(p.To))
	out, err := cmd.StdoutPipe()
	if err != nil || cmd.Start() != nil {
		return nil
	}
	lines := firstLines(out)
	cancel()
	_ = cmd.Wait() // what it has printed counts
	return lines
}

// topic recognizes a line. Only systemd is believed about the end of etcd.
type topic struct {
	incident.Topic
	ofSystemd bool
	// pattern matches the lines of zap, and those of the logger of etcd 3.4.
	pattern *regexp.Regexp
	// noticedAfter is the time from the event to its line, if that does not tell.
	noticedAfter time.Duration
}

func topics() []topic {
	re := regexp.MustCompile
	return []topic{
		{incident.LoggedOOM, true, re(`killed by the OOM killer|result 'oom-kill'`), 0},
		{incident.LoggedSignal, true, re(`Main process exited, code=(?:killed|dumped)`), 0},
		{incident.LoggedFailure, true, re(`Main process exited, code=exited, status=[1-9]`), 0},
		{incident.LoggedStop, true, re(`^Stopping `), 0},
		{incident.LoggedSync, false, re(`"msg":"slow fdatasync","took":"([^"]+)"|sync duration of (\S+),`), 0},
		{incident.LoggedHeartbeat, false, re(`heartbeat on time.*?(?:"exceeded-duration":"([^"]+)"|timeout for (\S+),)`), 0},
		{incident.LoggedLoss, false, re(`lost (?:the )?TCP streaming connection.*i/o timeout|i/o timeout.*lost (?:the )?TCP streaming`), 5 * time.Second},
		{incident.LoggedElection, false, re(`raft\.node: \w+ (?:lost|changed) leader \w+`), 0},
		{incident.LoggedQuota, false, re(`exceeded backend quota`), 0},
		{incident.LoggedDiskFull, false, re(`(?:"level":"(?:fatal|panic)"|^panic: | C \| ).*no space left on device`), 0},
	}
}

// lateEnough keeps the usual jitter of heartbeats from hiding the stall that follows it.
const lateEnough = time.Second / 2

// firstLines reads the JSON of journalctl.
func firstLines(r io.Reader) (found []incident.Line) {
	wanted := topics()
	entries := bufio.NewScanner(r)
	entries.Buffer(nil, 1<<20)
	for entries.Scan() {
		var entry struct {
			Message string `json:"MESSAGE"`
			PID     string `json:"_PID"`
			Time    int64  `json:"__REALTIME_TIMESTAMP,string"`
		}
		if json.Unmarshal(entries.Bytes(), &entry) != nil { // a long or binary message is no string
			continue
		}
		wanted = slices.DeleteFunc(wanted, func(t topic) bool {
			line, matches := t.read(entry.Message, time.UnixMicro(entry.Time))
			matches = matches && t.ofSystemd == (entry.PID == "1")
			if matches {
				found = append(found, line)
			}
			return matches
		})
	}
	return found
}

func (t topic) read(message string, logged time.Time) (line incident.Line, matches bool) {
	match := t.pattern.FindStringSubmatch(message)
	if match == nil {
		return line, false
	}
	took, _ := time.ParseDuration(strings.Join(match[1:], ""))
	if t.Topic == incident.LoggedHeartbeat && took < lateEnough {
		return line, false
	}
	began := logged.Add(-cmp.Or(took, t.noticedAfter)).UTC().Round(time.Millisecond)
	return incident.Line{Topic: t.Topic, Time: began, Took: joiner.Duration(took.Round(time.Millisecond)), Text: shortened(gist(message))}, true
}

// gist takes the words out of a line of zap.
func gist(message string) string {
	var entry struct{ Msg, Error string }
	if json.Unmarshal([]byte(message), &entry) != nil || entry.Msg == "" {
		return message
	}
	return strings.TrimSuffix(entry.Msg+": "+entry.Error, ": ")
}

// maxText bounds a name or a line in a span, in bytes.
const maxText = 160

func shortened(text string) string {
	if len(text) <= maxText {
		return text
	}
	return strings.ToValidUTF8(text[:maxText-3], "") + "..."
}
