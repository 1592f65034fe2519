package cli

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/sys/program"
	"github.com/sttts/elastic-etcd/internal/testenv/emulator"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/ui/output"
	"github.com/sttts/elastic-etcd/internal/ui/screen"
)

const plainTerminal = "TERM=xterm NO_COLOR=1"

// atTerminal runs a command line, and returns all that a terminal of 80 columns receives.
func atTerminal(t *testing.T, env, line string) string {
	t.Helper()
	window := emulator.Open(t)
	runIsolated(t.Context(), t, strings.Fields("elastic-etcd "+line), strings.Fields(env), window.File, window.File)
	return window.Received()
}

// withStreamsOf calls act with the streams and the log that a command line would get.
func withStreamsOf(t *testing.T, env, line string, stdout, stderr io.Writer, act func(*terminal)) {
	t.Helper()
	a := newApp(input{hostRoot: t.TempDir()}, stdout, stderr)
	a.term.Env = strings.Fields(env)
	root := a.root()
	_, c := tokenize(root, strings.Fields(line))
	c.Action = a.term.withLog(func(context.Context, *cli.Command) error {
		act(a.term)
		return nil
	})
	if err := root.Run(t.Context(), append([]string{root.Name}, respell(root, strings.Fields(line))...)); err != nil {
		t.Fatal(err)
	}
}

func warnAndPrint(term *terminal) {
	term.log.Warn("slow")
	_ = term.Result("it", output.Drawn(1, func(p *screen.Page) { p.Text("drawn") }))
}

func TestWhatATerminalReceives(t *testing.T) {
	clock := regexp.MustCompile(`^[\d:.]{12}`)
	for _, tc := range []struct{ name, env, line, want string }{
		{"person", "TERM=xterm", "status", "\x1b[33mwarning: \x1b[0mslow\ndrawn\n"},
		{"no color", plainTerminal, "status", "warning: slow\ndrawn\n"},
		{"subcommand", plainTerminal, "config show", "warning: slow\ndrawn\n"},
		{"dumb", "TERM=dumb", "status", "TIME warning slow\ndrawn\n"},
		{"verbose", "TERM=xterm", "status -v", "TIME warning slow\ndrawn\n"},
		{"JSON", "TERM=xterm", "status --json", "TIME warning slow\n1\n"},
		{"data", "TERM=xterm", "secret new", "warning: slow\ndrawn\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			window := emulator.Open(t)
			withStreamsOf(t, tc.env, tc.line, window.File, window.File, warnAndPrint)
			if got := clock.ReplaceAllString(window.Received(), "TIME"); got != tc.want {
				t.Errorf("received %q, want %q", got, tc.want)
			}
		})
	}
}

// TestDataHasNoProgress covers a script that captures a command under ssh -t.
func TestDataHasNoProgress(t *testing.T) {
	for _, line := range []string{"snapshot save", "client add", "client renew", "discovery new", "endpoints"} {
		window := emulator.Open(t)
		withStreamsOf(t, "TERM=xterm", line, window.File, window.File, func(term *terminal) {
			term.console.SetActivity("working")
			term.log.Warn("slow")
			_ = term.Result("it", output.Verbatim("data\n"))
		})

		if got, want := window.Received(), "warning: slow\ndata\n"; got != want {
			t.Errorf("%s: received %q, want %q", line, got, want)
		}
	}
}

func TestPipedOutputBesideATerminal(t *testing.T) {
	window := emulator.Open(t)
	reader, stdout, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer stdout.Close()

	withStreamsOf(t, "TERM=xterm", "status", stdout, window.File, func(term *terminal) {
		warnAndPrint(term)
		if got, _ := io.ReadAll(io.LimitReader(reader, 6)); string(got) != "drawn\n" {
			t.Errorf("the pipe got %q", got)
		}

		reader.Close()
		if term.CheckReader() == nil {
			t.Error("the closed pipe was not noticed")
		}
	})

	window.Await("warning: slow")
}

func TestSecretRedirectedAtATerminalIsPrivate(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "etcd.secret"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()

	runIsolated(t.Context(), t, []string{"elastic-etcd", "secret", "new"}, []string{"TERM=xterm"}, file, emulator.Open(t).File)
	info, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}

	if info.Mode() != 0o600 {
		t.Errorf("mode = %o, want 600", info.Mode())
	}
}

func TestHookInheritsTheTerminal(t *testing.T) {
	hook := filepath.Join(t.TempDir(), "hook")
	if err := os.WriteFile(hook, []byte("test -t 1 && echo copied"), 0o600); err != nil {
		t.Fatal(err)
	}

	window := emulator.Open(t)
	withStreamsOf(t, "TERM=xterm", "upgrade", window.File, window.File, func(term *terminal) {
		term.console.SetActivity("saving")
		window.Await("* saving (*)")
		if err := program.Run(t.Context(), "/bin/sh", hook, nil, term.stderr); err != nil {
			t.Errorf("the hook failed: %v", err)
		}
	})

	window.Await("copied")
}

func TestHangupBehindTheConsole(t *testing.T) {
	window := emulator.Open(t)
	withStreamsOf(t, "TERM=xterm", "restart", window.File, window.File, func(term *terminal) {
		ctx, cancel := untilHangup(t.Context(), term.Out, term.stderr)
		defer cancel()

		window.HangUp()
		warnAndPrint(term)
		select {
		case <-ctx.Done():
		case <-time.After(time.Minute):
			t.Error("the command was not canceled")
		}
	})
}

func TestDumbTerminalAndDataEqualThePipe(t *testing.T) {
	for line, env := range map[string]string{
		"--help": "TERM=dumb", "stauts": "TERM=dumb", "completion bash": "TERM=xterm", "version": "TERM=xterm", "version --json": "TERM=xterm",
	} {
		_, stdout, stderr := elastic(t, nil, strings.Fields(line)...)
		if got := atTerminal(t, env, line); got != stdout+stderr {
			t.Errorf("%s %s: received %q, want %q", env, line, got, stdout+stderr)
		}
	}
}

func TestHelpAndUsageErrorsFitATerminal(t *testing.T) {
	names := []string{"", "options"}
	for _, c := range help.DocumentedCommands(blankApp().root()) {
		names = append(names, c.Name)
		for _, sub := range help.DocumentedCommands(c) {
			names = append(names, c.Name+" "+sub.Name)
		}
	}

	var shown string
	for _, mistake := range []string{"stauts", "snapshot prune --dry-runn", "upgrade-check now", "member remove n3"} {
		shown += atTerminal(t, plainTerminal, mistake)
	}

	hostRoot := regexp.MustCompile(`\S*/` + t.Name() + `\d+/\d+`) // it is part of a default
	for _, name := range names {
		page := hostRoot.ReplaceAllString(atTerminal(t, plainTerminal, name+" --help"), "")
		_, piped, _ := elastic(t, nil, strings.Fields(name+" --help")...)
		if !slices.Equal(strings.Fields(page), strings.Fields(hostRoot.ReplaceAllString(piped, ""))) {
			t.Errorf("%s --help has other words than in a pipe:\n%s", name, page)
		}
		shown += page
	}

	example := regexp.MustCompile(`^   (cat|elastic-etcd) [^[]*$`)
	for line := range strings.SplitSeq(shown, "\n") {
		if len(line) > 80 && !example.MatchString(line) {
			t.Errorf("a line has %d columns: %s", len(line), line)
		}
	}
}
