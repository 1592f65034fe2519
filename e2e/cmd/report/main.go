// Report runs a command that prints the output of go test -json, and shows its progress. At the end, it
// lists the skipped tests with their reasons, and the last messages of each failed test.
//
//	report -log FILE [-require LIST] [-no-skips [-may-skip LIST]] [-totals FILE] [-costs FILE] COMMAND [ARG...]
package main

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"time"
)

// maxQuiet is how long the progress may stand still before it says what is running.
const maxQuiet = 20 * time.Second

type options struct {
	log, totals, costs string
	require, maySkip   string
	noSkips            bool
}

func main() {
	var o options
	flag.StringVar(&o.log, "log", os.DevNull, "`file` for the complete output")
	flag.StringVar(&o.require, "require", "", "`file` that lists tests which must be part of the run")
	flag.BoolVar(&o.noSkips, "no-skips", false, "fail if a test is skipped")
	flag.StringVar(&o.maySkip, "may-skip", "", "`file` that lists the exceptions to -no-skips, with * as a wildcard")
	flag.StringVar(&o.totals, "totals", os.DevNull, "`file` to which the line with the totals is appended")
	flag.StringVar(&o.costs, "costs", "", "list the cost of each suite, and write that of each test to this `file`")
	flag.Parse()
	if err := report(os.Stdout, flag.Args(), o); err != nil {
		fmt.Fprintln(os.Stderr, "report:", err)
		os.Exit(1)
	}
}

func report(out io.Writer, command []string, o options) error {
	if len(command) == 0 {
		return errors.New("no command to run")
	}

	required, err := readList(o.require)
	if err != nil {
		return err
	}

	maySkip, err := readList(o.maySkip)
	if err != nil {
		return err
	}

	totals, err := os.OpenFile(o.totals, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer totals.Close()

	log, err := os.Create(o.log)
	if err != nil {
		return err
	}
	defer log.Close()

	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = os.Stderr
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}

	if err := cmd.Start(); err != nil {
		return err
	}

	r := newResults()
	follow(io.TeeReader(output, log), r, newProgress(out))
	exitErr := cmd.Wait()

	if o.costs != "" {
		r.writeCosts(out)
		if err := os.WriteFile(o.costs, []byte(r.costs().String()), 0o644); err != nil {
			return err
		}
	}

	r.writeSkips(out)
	r.writeFailures(out)
	r.writeTotals(io.MultiWriter(out, totals))
	if exitErr != nil {
		return fmt.Errorf("the tests failed, and %s has their complete output", o.log)
	}

	if absent := r.absent(required); len(absent) > 0 {
		return fmt.Errorf("%s lists tests that do not exist: %q", o.require, absent)
	}

	if unexpected := r.skippedExcept(maySkip); o.noSkips && len(unexpected) > 0 {
		return fmt.Errorf("this run must not skip tests, but has skipped %s", someNames(unexpected))
	}

	return nil
}

// follow adds the output of go test to r, and shows the progress, until the output ends.
func follow(output io.Reader, r *results, p *progress) {
	lines := make(chan string)
	go func() {
		defer close(lines)
		for reader := bufio.NewReader(output); ; {
			line, err := reader.ReadString('\n')
			if line != "" {
				lines <- line
			}
			if err != nil {
				return
			}
		}
	}()

	for {
		select {
		case line, open := <-lines:
			if !open {
				return
			}
			e := parseEvent(line)
			p.show(e, r.add(e))
		case <-time.After(maxQuiet - time.Since(p.printed)):
			p.showRunning(r.running())
		}
	}
}
