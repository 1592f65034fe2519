package main

import (
	"fmt"
	"io"
	"strings"
	"time"
)

// progress prints a line for each package of unit tests, and for each end-to-end test.
type progress struct {
	out            io.Writer
	start, printed time.Time
}

func newProgress(out io.Writer) *progress {
	now := time.Now()
	return &progress{out: out, start: now, printed: now}
}

// show prints what an event means for its test t.
func (p *progress) show(e event, t *test) {
	isStep := t.name == ""
	if t.isEndToEnd() {
		isStep = t.isTopLevel()
	}

	switch {
	case e.Action == buildOutput:
		fmt.Fprint(p.out, e.Output)
	case e.Action == failed:
		fmt.Fprint(p.out, strings.Join(t.output, ""))
		p.printf("FAIL  %s", t)
	case e.Action == passed && isStep:
		p.printf("ok    %s", t)
	}
}

func (p *progress) showRunning(tests []*test) {
	if len(tests) == 0 {
		p.printf("...   compiling")
		return
	}
	p.printf("...   waiting for %s", someNames(tests))
}

func (p *progress) printf(format string, args ...any) {
	p.printed = time.Now()
	seconds := int(p.printed.Sub(p.start).Seconds())
	fmt.Fprintf(p.out, "%2d:%02d %s\n", seconds/60, seconds%60, fmt.Sprintf(format, args...))
}
