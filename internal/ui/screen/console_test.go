package screen

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"testing"

	"github.com/sttts/elastic-etcd/internal/testenv/emulator"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/tty"
)

// busyConsole returns a console that shows a message, and below it the progress of a host.
func busyConsole(t *testing.T) (*Console, *emulator.Terminal) {
	t.Helper()
	term := emulator.Open(t)
	c := Open(term.File, environ.Vars{"TERM=xterm"})
	t.Cleanup(c.Close)

	fmt.Fprintln(c, "begun")
	c.SetHosts([]HostRow{{Name: "n1", State: "restarting"}})
	c.tick()
	term.Await("begun", "  n1  restarting", "* working (*)")
	return c, term
}

// tick draws the next frame now.
func (c *Console) tick() { c.update(c.drawFrame) }

func TestRedrawInPlace(t *testing.T) {
	c, term := busyConsole(t)

	fmt.Fprintln(c, "a message")
	c.SetHosts([]HostRow{{Name: "n1", State: "done"}})
	c.SetActivity("waiting for n2")
	term.Await("begun", "a message", "  n1  done", "* waiting for n2 (*)")

	c.Close()
	term.Await("begun", "a message", "  n1  done")
}

func TestPauseIsFilled(t *testing.T) {
	c, term := busyConsole(t)
	c.KeepHosts()
	term.Await("begun", "  n1  restarting")

	c.FillPause()
	term.Await("begun", "  n1  restarting", "* working (*)")
}

func TestEnterLeavesNoStaleRow(t *testing.T) {
	c, term := busyConsole(t)

	c.update(func() {
		term.Type("ls\r")
		term.Await("begun", "  n1  restarting", "* working (*)", "ls")
	})
	c.SetHosts([]HostRow{{Name: "n1", State: "done"}})
	term.Await("begun", "  n1  done", "* working (*)")
}

func TestResize(t *testing.T) {
	c, term := busyConsole(t)

	term.Resize(24)
	c.SetHosts([]HostRow{{Name: "n1", State: "catching up with the leader"}})
	term.Await("begun", "  n1  catching up wi...", "* working (*)")

	term.Resize(80)
	term.Await("begun", "  n1  catching up with the leader", "* working (*)")
}

func TestQuestion(t *testing.T) {
	for _, tc := range []struct{ name, keys, shown string }{
		{"answered", "y\r", "Go on? [y/N] y"},
		{"end of input", "\x04", "Go on? [y/N]"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c, term := busyConsole(t)

			c.Ask("Go on? [y/N] ", func() string {
				c.tick()
				term.Await("begun", "Go on? [y/N]")
				term.Type(tc.keys)
				line, _ := bufio.NewReader(term.File).ReadString('\n')
				return line
			})
			term.Await("begun", tc.shown, "  n1  restarting", "* working (*)")
		})
	}
}

func TestBorrowedTerminal(t *testing.T) {
	c, term := busyConsole(t)

	giveBack := tty.Borrow()
	fmt.Fprint(term.File, "code: ")
	c.tick()
	fmt.Fprintln(term.File, "123")
	giveBack()
	term.Await("begun", "code: 123", "  n1  restarting", "* working (*)")
}

func TestPassphrasePromptOfAnotherProcess(t *testing.T) {
	c, term := busyConsole(t)
	shell := func(script string) {
		cmd := exec.Command("sh", "-c", script)
		cmd.Stdin = term.File
		cmd.Stdout = term.File
		if err := cmd.Run(); err != nil {
			t.Fatal(err)
		}
	}

	c.update(func() { shell("stty -echo; printf passphrase:") })
	c.tick()
	shell("echo; stty echo")
	term.Await("begun", "*", "*", "passphrase:", "  n1  restarting", "* working (*)")
}

func TestOutputThroughTeeIsNotErased(t *testing.T) {
	c, term := busyConsole(t)
	tee, stdout, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer tee.Close()

	fmt.Fprintln(c.Share(stdout), "the result")
	stdout.Close()
	c.tick()
	if _, err := io.Copy(term.File, tee); err != nil {
		t.Fatal(err)
	}

	c.Close()
	term.Await("begun", "the result", "  n1  restarting")
}
