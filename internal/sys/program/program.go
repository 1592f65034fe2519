// Package program runs the programs that an operator has configured, such as hooks.
package program

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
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
	cmd := exec.CommandContext(ctx, program, argument)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = slices.DeleteFunc(slices.Clone(env), func(kv string) bool {
		return strings.HasPrefix(kv, environ.Prefix) || strings.HasPrefix(kv, "ETCD_")
	})
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // kills its children, too
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
