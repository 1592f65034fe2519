// Package program runs other programs: those that an operator has configured, as with --snapshot-run, and the tools of
// the system.
package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/tty"
)

// programTimeout is the time limit of Run.
const programTimeout = time.Hour

// Trusted resolves the program that a flag names, and returns "" if the flag is empty. When
// run as root, it refuses a program that another user could replace.
func Trusted(flag, program string) (string, error) {
	if program == "" {
		return "", nil
	}

	path, err := exec.LookPath(program)
	if err != nil && strings.Contains(program, " ") {
		err = fmt.Errorf("%w: give a path without arguments", err)
	}

	if err != nil {
		return "", exit.Refused(fmt.Errorf("%s: %w", flag, err))
	}

	if os.Geteuid() != 0 {
		return path, nil
	}

	err = boundedfile.OnlyRoot("/", path)
	if c, ok := errors.AsType[*boundedfile.Changeable](err); ok {
		return "", exit.Refused(fmt.Errorf("%s: refusing to run %s as root: %w: %s", flag, path, c, c.Mend))
	}

	return path, err
}

// Run runs a program with one argument, without a shell. The variables of etcd and
// elastic-etcd are removed from its environment, because they may contain passwords. Its output
// goes to log, because standard output is reserved for the result of the command.
func Run(ctx context.Context, program, argument string, env environ.Vars, log io.Writer) error {
	ctx, stop := context.WithTimeoutCause(ctx, programTimeout, fmt.Errorf("it did not finish within %s", programTimeout))
	defer stop()
	giveBack := tty.Borrow()
	defer giveBack()

	cmd := exec.CommandContext(ctx, program, argument)
	cmd.Stdout = tty.Unwrap(log) // with a pipe instead of the file, a program would fail if it left a child running
	cmd.Stderr = cmd.Stdout
	cmd.Env = env.WithoutEtcdSettings()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // kills its children, too
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	return err
}

// Output runs a tool of the system, and returns its standard output, even if it fails.
// The tool gets the environment of this process, and the variables in extraEnv.
func Output(ctx context.Context, timeout time.Duration, extraEnv environ.Vars, tool string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, tool, args...)
	cmd.Env = append(os.Environ(), extraEnv...)
	cmd.WaitDelay = time.Second // its children may keep the pipes open
	out, err := cmd.Output()
	return string(out), err
}

// Stderr returns what the tool has written to its standard error, for an error of Output.
func Stderr(err error) string {
	if failed, ok := errors.AsType[*exec.ExitError](err); ok {
		return strings.TrimSpace(string(failed.Stderr))
	}
	return ""
}
