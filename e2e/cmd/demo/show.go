package main

import (
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/e2e/harness/cluster"
)

// step prints what happens next, in one line.
func (s *stage) step(format string, args ...any) {
	s.steps++
	fmt.Printf("%d. "+format+"\n", append([]any{s.steps}, args...)...)
}

func (s *stage) command(format string, args ...any) {
	if s.verbose {
		fmt.Printf("  $ "+format+"\n", args...)
	}
}

func (s *stage) output(text string) {
	for line := range strings.Lines(strings.TrimSpace(text)) {
		if s.verbose {
			fmt.Print("    " + strings.TrimSuffix(line, "\n") + "\n")
		}
	}
}

// ran prints the log and the output of elastic-etcd.
func (s *stage) ran(r cluster.Result) {
	s.output(r.Stderr)
	s.output(r.Stdout)
}

// narrow omits the columns of a table that do not fit on a terminal.
func narrow(text string) string {
	const width = 80
	var b strings.Builder
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(line, "\n")
		fitting := strings.TrimRight(line[:min(len(line), width-4)], " ")
		if gap := strings.LastIndex(fitting, "  "); len(line) > width && gap > 0 {
			line = line[:gap] + "  ..."
		}
		b.WriteString(line + "\n")
	}
	return b.String()
}
