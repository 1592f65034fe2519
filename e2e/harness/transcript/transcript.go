// Package transcript runs commands on booted hosts, and compares what they print with recorded files.
package transcript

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

// Update is set if the tests record their files, instead of comparing with them.
var Update = flag.Bool("update", false, "record the files in testdata again")

// View is where the output of a command goes: a terminal with this number of columns, or a pipe.
type View int

// The views.
const (
	Narrow View = 80
	Wide   View = 120
	Pipe   View = 0
)

func (v View) String() string {
	if v == Pipe {
		return "pipe"
	}
	return fmt.Sprint(int(v))
}

// Run is like Capture. At a terminal, it also checks the width of each line.
func (v View) Run(t *testing.T, m *machine.Machine, command string) (page.Run, terminal.Stream) {
	t.Helper()
	run, stream := v.Capture(t, m, command)
	isOurs := strings.HasPrefix(strings.TrimPrefix(command, "./"), "elastic-etcd")
	for _, line := range stream.Lines() {
		if isOurs && ansi.StringWidth(line) > int(v) && !commandLine.MatchString(line) {
			t.Errorf("%s prints a line that is wider than %d columns:\n%s", command, v, line)
		}
	}
	return run, stream
}

// Capture runs a line of a shell as root in /root.
func (v View) Capture(t *testing.T, m *machine.Machine, command string) (page.Run, terminal.Stream) {
	t.Helper()
	argv := append(m.Login(), "TERM=xterm", "SYSTEMD_PAGER=", "bash", "-c", "cd; PATH=/usr/local/bin:$PATH; "+command)
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)

	text, stream, err := v.output(cmd)
	if err != nil {
		t.Errorf("%s: %v", command, err)
	}

	if status := cmd.ProcessState.ExitCode(); status != 0 {
		text += fmt.Sprintf("\n[exit status %d]", status)
	}

	t.Logf("%s (%s)# %s\n%s", m.Name, v, command, text)
	return page.Run{Command: command, Output: text}, stream
}

// commandLine matches a command on a line of its own, or a comment in a section of YAML. They are never wrapped, so
// that they can be copied.
var commandLine = regexp.MustCompile(`^ +(elastic-etcd|etcdctl|journalctl|systemctl|patronictl|` +
	`cp|mkdir|rm|scp|ssh|install|df|du|nc|ufw|firewall-cmd) |^ *ETCDCTL_\w+=|^# `)

func (v View) output(cmd *exec.Cmd) (string, terminal.Stream, error) {
	if v != Pipe {
		stream, err := terminal.Run(cmd, int(v))
		return stream.Text(), stream, err
	}

	out, err := cmd.CombinedOutput()
	if _, hasExited := errors.AsType[*exec.ExitError](err); hasExited {
		err = nil
	}
	return strings.TrimRight(string(out), "\n"), "", err
}

// File is a transcript in testdata, and the runs that this test has made for it so far.
type File struct {
	file      string
	want, got []page.Run
}

// Open reads a transcript, which need not exist yet.
func Open(t *testing.T, file string) *File {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return &File{file: file, want: page.ParseTranscript(string(text))}
}

// Compare returns an error unless got matches the next run in the file.
func (tr *File) Compare(got page.Run, matches func(want, got string) bool) error {
	const hint = "If that is intended, run: make screenshot"
	switch next := len(tr.got); {
	case *Update:
		return nil
	case next >= len(tr.want):
		return fmt.Errorf("%s ends before\n%s\n\n%s", tr.file, got, hint)
	case !matches(tr.want[next].String(), got.String()):
		return fmt.Errorf("%s has\n%s\n\nbut the output is\n%s\n\n%s", tr.file, tr.want[next], got, hint)
	}
	return nil
}

// Add appends a run, so that Compare goes on to the next one.
func (tr *File) Add(run page.Run) { tr.got = append(tr.got, run) }

// Close checks that no run of the file is left over. With -update, it writes the file instead.
func (tr *File) Close(t *testing.T) {
	t.Helper()
	if !*Update && len(tr.got) != len(tr.want) {
		t.Errorf("%s has %d commands, but the test has run %d", tr.file, len(tr.want), len(tr.got))
	}

	if !*Update || len(tr.got) == 0 {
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
