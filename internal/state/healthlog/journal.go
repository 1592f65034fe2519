package healthlog

import (
	"bufio"
	"context"
	"encoding/json"
	"os/exec"
	"regexp"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/rules/incident"
)

// ReadJournal returns what etcd and systemd have logged about a unit during a period, the oldest line first. It is for
// a host without a history. If the journal is too long for the time that ctx leaves, the oldest lines are missing.
func ReadJournal(ctx context.Context, unit string, p incident.Period) []incident.Line {
	lines := readJournal(ctx, unit, p, journalTimeout, "--reverse")
	slices.Reverse(lines)
	return lines
}

// LastError returns the error with which etcd has exited in one invocation of its unit, or "".
func LastError(ctx context.Context, invocation string) string {
	if invocation == "" {
		return ""
	}

	// A panic is followed by the stack of its goroutine, and a wrong flag by the whole usage.
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	out, _ := exec.CommandContext(ctx, "journalctl", "--quiet", "--output=cat", "--lines=500",
		"_SYSTEMD_INVOCATION_ID="+invocation).Output() // partial output is still useful
	return firstFatal(string(out))
}

// fatalLine matches the fatal errors of etcd 3.3 to 3.7, of Go's runtime, and of systemd if it cannot run etcd.
var fatalLine = regexp.MustCompile(`^\{"level":"(?:fatal|panic)"|^\{"level":"warn".*"msg":"failed to verify flags"|` +
	`^(?:panic|fatal error): |^flag provided but not defined|^invalid value |` +
	`^[\d-]+ [\d:.]+ (?:C \| |E \| (?:etcdmain|pkg/flags): )|^\S+: Failed at step `)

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
