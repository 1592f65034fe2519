// Package exitlog finds in the output of etcd the reason why it exited.
package exitlog

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// fatalPattern matches the last message of an etcd that fails, whether it comes from zap, from the logger of etcd 3.4,
// or from Go.
var fatalPattern = regexp.MustCompile(`"level":"(fatal|panic)"|\t(fatal|panic)\t| C \| |^panic: |^flag provided but not defined|^invalid .*value `)

// Reason returns the line of a program's log that says why it exited.
func Reason(lines []string) string {
	line := lines[len(lines)-1]
	if i := slices.IndexFunc(lines, fatalPattern.MatchString); i >= 0 {
		line = lines[i]
	}
	var entry struct{ Msg, Error, Panic string }
	if json.Unmarshal([]byte(line), &entry) == nil && entry.Msg != "" {
		line = strings.TrimSuffix(entry.Msg+": "+cmp.Or(entry.Error, entry.Panic), ": ")
	}
	return Shortened(line)
}

// maxLineLength limits the length of a log line that is quoted in a message, in bytes.
const maxLineLength = 400

// Shortened cuts a line to the length that a message may quote.
func Shortened(line string) string {
	return strings.ToValidUTF8(line[:min(len(line), maxLineLength)], "")
}
