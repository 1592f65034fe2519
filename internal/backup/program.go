package backup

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
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
)

// programTime bounds a program that gets a finished snapshot.
const programTime = time.Hour

// TrustedProgram returns the path of a program, "" for none. As root, it refuses one that other
// users can replace.
func TrustedProgram(flag, program string) (string, error) {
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
	if c := (*boundedfile.Changeable)(nil); errors.As(err, &c) {
		return "", exit.Refused(fmt.Errorf("%s: root does not run %s: %w: %s", flag, path, c, c.Mend))
	}
	return path, err
}

// RunProgram runs a program with one argument, without a shell. It does not get the settings
// of etcd and elastic-etcd, which may have passwords. What it prints goes to the log:
// standard output has our result.
func RunProgram(ctx context.Context, program, argument string, env environ.Vars, log io.Writer) error {
	ctx, stop := context.WithTimeoutCause(ctx, programTime, fmt.Errorf("it did not end within %s", programTime))
	defer stop()
	cmd := exec.CommandContext(ctx, program, argument)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.Env = slices.DeleteFunc(slices.Clone(env), func(kv string) bool {
		return strings.HasPrefix(kv, environ.Prefix) || strings.HasPrefix(kv, "ETCD_")
	})
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) } // and what it started
	cmd.WaitDelay = time.Second
	err := cmd.Run()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}
