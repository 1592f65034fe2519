package transcripts

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/charmbracelet/x/ansi"

	"github.com/sttts/elastic-etcd/docs/page"
	"github.com/sttts/elastic-etcd/e2e/harness/machine"
	"github.com/sttts/elastic-etcd/e2e/harness/terminal"
)

var update = flag.Bool("update", false, "record the transcripts and the README's picture again")

// view is where the output of a command goes: a terminal with this number of columns, or a pipe.
type view int

const (
	narrow view = 80
	wide   view = 120
	pipe   view = 0
)

var views = []view{narrow, wide, pipe}

func (v view) String() string {
	if v == pipe {
		return "pipe"
	}
	return fmt.Sprint(int(v))
}

// run runs a command as root in /root. At a terminal, it also checks the width of each line.
func (v view) run(t *testing.T, m *machine.Machine, command string) (page.Run, terminal.Stream) {
	t.Helper()
	argv := append(m.Login(), "TERM=xterm", "sh", "-c", "cd && exec "+command)
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)

	text, stream, err := v.capture(cmd)
	if err != nil {
		t.Errorf("%s: %v", command, err)
	}

	if status := cmd.ProcessState.ExitCode(); status != 0 {
		text += fmt.Sprintf("\n[exit status %d]", status)
	}

	t.Logf("%s (%s)# %s\n%s", m.Name, v, command, text)

	for _, line := range stream.Lines() {
		if ansi.StringWidth(line) > int(v) && !commandLine.MatchString(line) {
			t.Errorf("%s prints a line that is wider than %d columns:\n%s", command, v, line)
		}
	}

	return page.Run{Command: command, Output: text}, stream
}

// commandLine matches a command on a line of its own, or a comment in a section of YAML. They are never wrapped, so
// that they can be copied.
var commandLine = regexp.MustCompile(`^ +(elastic-etcd|etcdctl|journalctl|systemctl) |^ *ETCDCTL_\w+=|^# `)

func (v view) capture(cmd *exec.Cmd) (string, terminal.Stream, error) {
	if v != pipe {
		stream, err := terminal.Run(cmd, int(v))
		return stream.Text(), stream, err
	}

	out, err := cmd.CombinedOutput()
	if _, hasExited := errors.AsType[*exec.ExitError](err); hasExited {
		err = nil
	}
	return strings.TrimRight(string(out), "\n"), "", err
}

// transcript is a file in testdata, and the runs that this test has made for it so far.
type transcript struct {
	file      string
	want, got []page.Run
}

func openTranscript(t *testing.T, chapter string, v view) *transcript {
	t.Helper()
	file := fmt.Sprintf("testdata/%s.%s.txt", chapter, v)
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return &transcript{file: file, want: page.ParseTranscript(string(text))}
}

// compare returns an error unless got matches the next run in the file.
func (tr *transcript) compare(got page.Run, matches func(want, got string) bool) error {
	const hint = "If that is intended, run: make screenshot"
	switch next := len(tr.got); {
	case *update:
		return nil
	case next >= len(tr.want):
		return fmt.Errorf("%s ends before\n%s\n\n%s", tr.file, got, hint)
	case !matches(tr.want[next].String(), got.String()):
		return fmt.Errorf("%s has\n%s\n\nbut the output is\n%s\n\n%s", tr.file, tr.want[next], got, hint)
	}
	return nil
}

// close checks that no run of the file is left over. With -update, it writes the file instead.
func (tr *transcript) close(t *testing.T) {
	t.Helper()
	if !*update && len(tr.got) != len(tr.want) {
		t.Errorf("%s has %d commands, but the test has run %d", tr.file, len(tr.want), len(tr.got))
	}

	if !*update || len(tr.got) == 0 {
		return
	}

	var runs []string
	for _, run := range tr.got {
		runs = append(runs, run.String())
	}

	if err := os.WriteFile(tr.file, []byte(strings.Join(runs, "\n\n")+"\n"), 0o644); err != nil {
		t.Error(err)
	}
}
