package healthlog

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
	"github.com/sttts/elastic-etcd/internal/util/background"
)

// Journal is what etcd and systemd have logged about a unit, the oldest line first.
type Journal struct {
	Lines []incident.Line
	// ReadFrom is zero, unless the time has run out before the older lines of etcd were read.
	ReadFrom time.Time
}

// ReadJournal is for a host without a history. It asks for systemd's lines separately, because they tell of crashes, and
// the journal finds them at once among millions of etcd's.
func ReadJournal(ctx context.Context, unit string, p incident.Period) (j Journal) {
	ofSystemd := background.Start(func() []incident.Line { return readJournal(ctx, unit, p, journalTimeout, "_PID=1") })

	oldest := p.To
	lines, isComplete := scanJournal(ctx, unit, p, journalTimeout, func(line string) (logEntry, bool) {
		entry, valid := parseJournalEntry(line)
		if valid {
			oldest = entry.time
		}
		return entry, valid && !entry.ofSystemd
	}, "--reverse")
	if !isComplete {
		j.ReadFrom = oldest
	}

	slices.Reverse(lines)
	j.Lines, _ = ofSystemd.Await(context.WithoutCancel(ctx)) // it has the same limits
	j.Lines = append(j.Lines, lines...)
	slices.SortStableFunc(j.Lines, func(a, b incident.Line) int { return a.Time.Compare(b.Time) })
	return j
}

// LastError returns the error with which one invocation of etcd's unit has failed, or "". file is etcd's log file, or "",
// whose lines count from the given time.
func LastError(ctx context.Context, invocation, file string, since time.Time) string {
	if invocation == "" {
		return ""
	}

	// A panic is followed by the stack of its goroutine, and a wrong flag by the whole usage. systemd's own lines have
	// the second field.
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "journalctl", "--quiet", "--output=json", "--output-fields=MESSAGE,PRIORITY,PACKAGE", "--lines=500",
		"_SYSTEMD_INVOCATION_ID="+invocation, "+", "INVOCATION_ID="+invocation).Output() // partial output is still useful

	var log strings.Builder
	scanLogFile(file, incident.Period{From: since, To: time.Now()}, func(e logEntry) { log.WriteString(e.message + "\n") })
	for line := range bytes.Lines(out) {
		log.WriteString(plainLine(line) + "\n")
	}
	return firstFatal(log.String())
}

// plainLine returns the message of an entry of the journal. As a child of systemd, etcd 3.4 and older send their level and
// their package as fields, so it adds those as they would be in a file.
func plainLine(line []byte) string {
	var entry struct {
		Message  string `json:"MESSAGE"`
		Priority string `json:"PRIORITY"`
		Package  string `json:"PACKAGE"`
	}
	_ = json.Unmarshal(line, &entry) // a binary message stays empty
	if level := map[string]string{"2": "C", "3": "E"}[entry.Priority]; entry.Package != "" && level != "" {
		return fmt.Sprintf("0 0 %s | %s: %s", level, entry.Package, entry.Message)
	}
	return entry.Message
}

// fatalLine matches the fatal errors of etcd 3.3 to 3.7, of Go's runtime, and of systemd if it cannot run etcd.
var fatalLine = regexp.MustCompile(`^\{"level":"(?:fatal|panic)"|^\{"level":"warn".*"msg":"failed to verify flags"|` +
	`^(?:panic|fatal error): |^flag provided but not defined|^invalid value |` +
	`^[\d-]+ [\d:.]+ (?:C \| |E \| (?:etcdmain|pkg/flags): )|^\S+: Failed (?:at step|to load environment files)`)

var legacyPrefix = regexp.MustCompile(`^[\d-]+ [\d:.]+ [A-Z] \| [\w/]+: `)

func firstFatal(log string) string {
	lines := bufio.NewScanner(strings.NewReader(log))
	lines.Buffer(nil, logTail)
	for lines.Scan() {
		line := consoleAsJSON(lines.Text())
		if !fatalLine.MatchString(line) {
			continue
		}

		// etcd calls most failures of a start "discovery failed", which misleads.
		var entry struct{ Msg, Error string }
		if json.Unmarshal([]byte(line), &entry) == nil && entry.Msg == "discovery failed" {
			return shortened(entry.Error)
		}
		return shortened(legacyPrefix.ReplaceAllString(messageAndError(line), ""))
	}
	return ""
}
