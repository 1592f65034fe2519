package restart

import (
	"fmt"
	"io"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/format"
)

// WriteText prints the result of a successful run. It lists the steps only for a dry run, because a real run has
// logged them.
func (r Result) WriteText(w io.Writer) error {
	var lines []string
	for _, c := range r.Changes {
		lines = append(lines, c.Text)
	}
	switch {
	case r.Action == None:
		lines = append(lines, "nothing to do: etcd runs with the same binary, settings and trusted CAs that a restart would give it")
	case r.DryRun:
		for _, plan := range r.Plans {
			lines = append(lines, plan.Text)
		}
		lines = append(lines, fmt.Sprintf("would %s %s", r.Action, r.Unit))
	default:
		lines = append(lines, fmt.Sprintf("%sed %s: its member is back after %s", r.Action, r.Unit, r.Down))
	}
	_, err := io.WriteString(w, format.PrintableLines(strings.Join(lines, "\n"))+"\n")
	return err
}
