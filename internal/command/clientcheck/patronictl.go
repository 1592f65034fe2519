package clientcheck

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/internal/etcd/patroni"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/headbuffer"
)

// askPatroni runs patronictl list, and returns its result and the version to check for, which may be "".
func (o Options) askPatroni(ctx context.Context) (_ Trial, version string) {
	ctl, err := o.findPatronictl()
	if err == nil {
		err = o.checkRunnable(ctl)
	}

	if err != nil {
		if version = o.Version; version == "" && ctl == "" {
			version = patroni.InstalledVersion(ctx)
		}
		return Trial{Result: notTried, Reason: err.Error()}, version
	}

	if o.Version != "" {
		if installed := o.versionOf(ctx, ctl); installed != strings.TrimPrefix(o.Version, "patroni ") {
			return Trial{Result: notTried, Reason: "--patroni-version is not the installed version, which is " + cmp.Or(installed, "unknown")}, o.Version
		}
		return o.list(ctx, ctl), o.Version
	}

	var asking sync.WaitGroup
	asking.Go(func() { version = o.versionOf(ctx, ctl) })
	trial := o.list(ctx, ctl)
	asking.Wait()
	return trial, version
}

// findPatronictl returns the patronictl beside the unit's patroni, or else beside the one in PATH. Any other may belong
// to another virtualenv, with other modules.
func (o Options) findPatronictl() (string, error) {
	daemon := "patroni"
	for _, word := range commandWords(o.unit) {
		name := filepath.Base(word)
		mayBeDaemon := name == "patroni" || strings.HasPrefix(name, "python")
		if _, err := exec.LookPath(word); err == nil && mayBeDaemon && filepath.IsAbs(word) {
			daemon = word
		}
	}

	ctl := "patronictl"
	if path, err := exec.LookPath(daemon); err == nil {
		// A link to patroni leads into its virtualenv, but a link to python leads out of it.
		if target, err := filepath.EvalSymlinks(path); err == nil && filepath.Base(target) == "patroni" {
			path = target
		}
		ctl = filepath.Join(filepath.Dir(path), ctl)
	}

	path, err := exec.LookPath(ctl)
	if err != nil {
		return "", fmt.Errorf("%s is not installed", ctl)
	}

	return path, nil
}

// checkRunnable returns the reason why patronictl cannot or must not run.
func (o Options) checkRunnable(ctl string) error {
	if info, err := os.Stat(o.Path); err != nil || (!info.IsDir() && !info.Mode().IsRegular()) {
		return errors.New("it reads only a regular file or a directory")
	}
	if o.account.UID == 0 && !o.onlyRootControls(ctl) {
		return errors.New("it would run as root with files that another user may control: pass Patroni's user with --run-as")
	}
	return nil
}

// onlyRootControls reports whether patronictl may run as root. There is no telling which files Python loads from a
// virtualenv or because of a variable, so only the system's Python qualifies.
func (o Options) onlyRootControls(ctl string) bool {
	script, _ := boundedfile.Read(ctl) // without it, there is no interpreter to accept
	hasSystemInterpreter := bytes.HasPrefix(script, []byte("#!/usr/bin/")) || bytes.HasPrefix(script, []byte("#!/bin/"))
	hasOwnVariables := o.unit.Loaded || o.Env.Get("PYTHONPATH") != "" || o.Env.Get("PYTHONHOME") != ""
	if !hasSystemInterpreter || hasOwnVariables {
		return false
	}

	files, _ := o.yamlFiles()                                // none unless the configuration is a directory
	module := filepath.Join(filepath.Dir(ctl), "patroni.py") // Python first looks beside the script
	return !slices.ContainsFunc(append(files, o.Path, ctl, module), func(file string) bool {
		path, err := filepath.Abs(file)
		return cmp.Or(err, boundedfile.OnlyRoot("/", path)) != nil
	})
}

// versionOf returns "" if the version is unknown.
func (o Options) versionOf(ctx context.Context, ctl string) string {
	out := &headbuffer.Buffer{Limit: maxResponse}
	_ = o.run(ctx, out, nil, ctl, "version") // a failure prints no version
	version := strings.TrimSpace(strings.TrimPrefix(string(out.Kept), "patronictl version "))
	if _, isVersion := patroni.IsOld(version); !isVersion {
		return ""
	}
	return version
}

func (o Options) list(ctx context.Context, ctl string) Trial {
	command := []string{ctl, "-c", o.Path, "list"}
	attempt, giveUp := context.WithCancel(ctx)
	defer giveUp()
	log := &patroniLog{Limit: maxResponse, onRetry: giveUp}
	err := o.run(attempt, nil, log, command...)

	if o.account.UID != os.Geteuid() {
		command = append([]string{"runuser", "-u", o.User, "--"}, command...)
	}

	trial := Trial{Result: succeeded, command: format.Join(command, " ", format.ShellWord)}
	_, hasRun := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil, errors.Is(err, exec.ErrWaitDelay):
	case ctx.Err() != nil:
		trial.Result = timedOut
		trial.Reason = fmt.Sprintf("it has not finished within %s", totalTimeout)
	case hasRun, attempt.Err() != nil:
		trial.Result = failed
		trial.Reason, trial.remedy = explainLog(string(log.Kept))
	default:
		trial.Result = failed
		trial.Reason = fmt.Sprintf("the user %s cannot run it or its interpreter: %v", o.User, err)
	}

	return trial
}

// patroniLog collects the log of patronictl, which starts over for ever if it can use no host.
type patroniLog struct {
	headbuffer.Buffer
	onRetry func()
}

func (l *patroniLog) Write(p []byte) (int, error) {
	n, err := l.Buffer.Write(p)
	if bytes.Contains(l.Kept, []byte("waiting on etcd")) {
		l.onRetry()
	}
	return n, err
}

// run runs a command as Patroni's user. It gets a session of its own, so that it has no access to root's terminal, and
// so that its children can be killed with it.
func (o Options) run(ctx context.Context, stdout, stderr io.Writer, command ...string) error {
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	cmd.Dir = o.unit.WorkingDirectory
	cmd.Env = append([]string{"PATRONI_LOG_LEVEL=INFO"}, o.Env...)
	slices.Reverse(cmd.Env) // of two variables with one name, package exec takes the last

	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if o.account.UID != os.Geteuid() {
		as := &syscall.Credential{Uid: uint32(o.account.UID), Gid: uint32(o.account.GID)}
		for _, group := range o.account.Groups {
			as.Groups = append(as.Groups, uint32(group))
		}
		cmd.SysProcAttr.Credential = as
	}

	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = 300 * time.Millisecond // a child that has left the session may keep the pipes open
	return cmd.Run()
}

// findVersion returns the version to check for, or "" if it is unknown.
func (o Options) findVersion(ctx context.Context) string {
	if o.Version != "" {
		return o.Version
	}

	ctl, err := o.findPatronictl()
	switch {
	case ctl == "":
		return patroni.InstalledVersion(ctx)
	case err != nil || o.checkRunnable(ctl) != nil:
		return ""
	}
	return o.versionOf(ctx, ctl)
}
