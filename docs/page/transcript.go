package page

import (
	"regexp"
	"strings"
)

// Run is a command with its output.
type Run struct{ Command, Output string }

// String returns the run as a part of a transcript.
func (r Run) String() string { return "# " + r.Command + "\n" + r.Output }

// recorded is narrower than typed, because a whole output can contain the comments of a configuration file.
var recorded = regexp.MustCompile(`(?m)^# (elastic-etcd(?: .*)?)\n`)

// ParseTranscript returns the runs of elastic-etcd in a transcript.
func ParseTranscript(text string) []Run { return splitAt(recorded, text) }

// Runs returns the commands of a console block, each with its own output.
func (b Block) Runs() []Run {
	if b.Language != "console" {
		return nil
	}
	return splitAt(typed, b.Text)
}

func splitAt(command *regexp.Regexp, text string) (runs []Run) {
	outputs := command.Split(text, -1)[1:]
	for i, match := range command.FindAllStringSubmatch(text, -1) {
		runs = append(runs, Run{match[1], strings.TrimRight(outputs[i], "\n")})
	}
	return runs
}
