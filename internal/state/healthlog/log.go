package healthlog

import (
	"bufio"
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
)

const (
	// journalTime bounds a search in the journal that only adds exact times to what the counters show.
	journalTime = 3 * time.Second
	// exitSearchTime bounds the search for how etcd has exited, which no counter shows.
	exitSearchTime = 10 * time.Second
	// logTail is how many bytes are read from the end of a log file.
	logTail = 16 << 20
)

// logEntry is a message of etcd, or of systemd about it.
type logEntry struct {
	time      time.Time
	message   string
	ofSystemd bool
}

// readLog returns the lines of a period that have a topic, from etcd's log file or else from the journal.
func readLog(ctx context.Context, file, unit string, p incident.Period) []incident.Line {
	lines := slices.Concat(readLogFile(file, p), readJournal(ctx, unit, p, journalTime))
	slices.SortStableFunc(lines, func(a, b incident.Line) int { return a.Time.Compare(b.Time) })
	return lines
}

// readExitAgain is for a span whose lines do not say how etcd has exited. On a busy host the first search may have
// timed out, or come before systemd's line was written.
func readExitAgain(ctx context.Context, unit string, span *incident.Span) {
	if unit == "" || slices.ContainsFunc(span.Journal, isAboutExit) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, exitSearchTime)
	defer cancel()
	_ = exec.CommandContext(ctx, "journalctl", "--sync").Run() // the search is useful without it, too
	if lines := readJournal(ctx, unit, incident.Period{From: span.From, To: time.Now()}, exitSearchTime); slices.ContainsFunc(lines, isAboutExit) {
		addLog(span, lines)
	}
}

func isAboutExit(l incident.Line) bool { return l.Topic.IsExit() }

func readJournal(ctx context.Context, unit string, p incident.Period, limit time.Duration) []incident.Line {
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
	lines := scan(out, parseJournalEntry)
	cancel()
	_ = cmd.Wait() // what it has printed is useful
	return lines
}

func parseJournalEntry(line string) (_ logEntry, valid bool) {
	var entry struct {
		Message string `json:"MESSAGE"`
		PID     string `json:"_PID"`
		Time    int64  `json:"__REALTIME_TIMESTAMP,string"`
	}
	err := json.Unmarshal([]byte(line), &entry) // a long or binary message is no string
	return logEntry{time.UnixMicro(entry.Time), entry.Message, entry.PID == "1"}, err == nil
}

func readLogFile(path string, p incident.Period) []incident.Line {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return nil
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil || !info.Mode().IsRegular() {
		return nil
	}
	stamp := regexp.MustCompile(`^\{"level":"\w+","ts":"([^"]+)|^([\d-]{10} [\d:.]+)|^(raft[\d/]{10} [\d:]{8})`)
	return scan(io.NewSectionReader(f, max(info.Size()-logTail, 0), logTail), func(line string) (logEntry, bool) {
		logged := parseTimestamp(stamp.FindStringSubmatch(line))
		return logEntry{time: logged, message: line}, logged.After(p.From) && !logged.After(p.To)
	})
}

// parseTimestamp reads the time of zap, of etcd 3.4's own logger, or of its raft, which has whole seconds.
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

// scan returns the lines that have a topic.
func scan(r io.Reader, parse func(string) (logEntry, bool)) (found []incident.Line) {
	wanted := topics()
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, logTail)
	for lines.Scan() {
		entry, valid := parse(lines.Text())
		if !valid {
			continue
		}
		text := withoutPrefix(entry.message)
		for _, t := range wanted {
			if line, matches := t.match(entry, text); matches {
				found = append(found, line)
			}
		}
	}
	return found
}

// withoutPrefix returns a line from its message on. Topics match only there, because etcd logs the keys of slow
// requests, which any client chooses.
func withoutPrefix(line string) string {
	for _, prefix := range []string{`"msg":"`, " INFO: ", "etcdserver: ", "rafthttp: ", "wal: ", "osutil: "} {
		if i := strings.Index(line[:min(len(line), 200)], prefix); i >= 0 && (prefix == `"msg":"` || !strings.Contains(line[:i], `"`)) {
			return line[i+len(prefix):]
		}
	}
	return line
}

// gist returns the message and the error of a line of zap.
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
