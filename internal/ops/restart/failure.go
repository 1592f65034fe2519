package restart

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/etcd/exitlog"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/advice"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// startError returns the error for a start that has finished without a running etcd.
func (r *run) startError(ctx context.Context, s *start, now generator.State, began time.Time) error {
	f := failedStart{
		before:  s.before,
		now:     now,
		began:   began,
		stateOf: func(unit string) (generator.State, error) { return r.t.Manager.State(ctx, unit) },
		output:  func(since time.Time) []string { return logSince(ctx, r.t.Name, since, "_TRANSPORT=stdout") },
		systemd: func() []string { return logSince(ctx, r.t.Name, began, "--priority=warning", "_TRANSPORT=journal") },
	}
	return exit.Refused(fmt.Errorf("%w: %s; journalctl -u %s has the log", errFailed, f.reason(), format.ShellWord(r.t.Name)))
}

// CheckNotSkipped returns an error if etcd is down because elastic-etcd, as the ExecCondition= of its unit, could not
// run. systemd takes that for an unmet condition: it reports the start as a success, and does not retry it.
func CheckNotSkipped(ctx context.Context, t *etcdunit.Target) error {
	if t.Manager == nil {
		return nil
	}

	state, err := t.Manager.State(ctx, t.Name)
	gate := state.Outcome.Control
	isSkipped := err == nil && state.Active == "inactive" && !state.Queued && gate.Own && gate.Directive == "ExecCondition"
	couldNotRun := !gate.Killed && gate.Status >= firstStatusOfSystemd && gate.Status != exit.CodeGate
	if !isSkipped || !couldNotRun {
		return nil
	}

	f := failedStart{systemd: func() []string {
		return logSince(ctx, t.Name, gate.Started, "--priority=warning", "_TRANSPORT=journal")
	}}

	return exit.Refused(advice.Errorf("etcd is down, because systemd has skipped its last start: "+
		"elastic-etcd %s. Correct that, and run: `systemctl daemon-reload && systemctl start %s`",
		f.describeExit(gate), t.Name))
}

// failedStart holds the evidence of why a unit did not start. Much of what systemd reports may be left over from the
// etcd that has just stopped, so each piece is used only if it is newer than the restart request.
type failedStart struct {
	before, now generator.State
	began       time.Time

	stateOf func(unit string) (generator.State, error)
	output  func(since time.Time) []string // the output of the unit's processes
	systemd func() []string                // systemd's warnings and errors about the unit
}

// reason goes through the phases of a start, and describes the first one that failed.
func (f failedStart) reason() string {
	o := f.now.Outcome
	startHasBegun := f.now.Invocation != "" && f.now.Invocation != f.before.Invocation
	etcdHasRun := f.now.MainStarted != f.before.MainStarted && f.now.MainStarted != 0
	commandFailed := o.Control.Started.After(f.began)
	_, isRefused := logging.ParseEnd(f.now.Status) // a refusal reloads systemd, which then forgets that the command has run

	switch {
	case o.UnmetAt.After(f.began) && !commandFailed: // systemd counts an ExecCondition= as a condition, too
		return "systemd has not started it, because " + o.Unmet + " of the unit is not met"
	case o.Result == "start-limit-hit":
		return "it has been started too often (StartLimitBurst=), which systemctl reset-failed clears"
	case !startHasBegun:
		return cmp.Or(f.failedDependency(), f.systemdMessage(), "systemd has not started it")
	case o.Result == "resources":
		return cmp.Or(f.systemdMessage(), "systemd could not prepare its process, as when an EnvironmentFile= is missing")
	case o.Result == "oom-kill":
		return "the kernel's OOM killer has killed it: it needs more memory, or a higher MemoryMax="
	case o.Result == "timeout":
		return f.timeoutReason(etcdHasRun, commandFailed)
	case o.Result == "watchdog":
		return "systemd has killed it, because etcd does not support WatchdogSec="
	case isRefused, commandFailed && o.Control.Own && f.now.Status != "": // elastic-etcd has put its reason into the unit's status text
		return f.now.Status
	case commandFailed:
		return o.Control.Directive + "=" + exitlog.Shortened(o.Control.Command) + " " + f.describeExit(o.Control)
	case etcdHasRun:
		return f.whyEtcdExited()
	}

	return cmp.Or(f.systemdMessage(), f.now.Status, "it has exited")
}

// failedDependency names the dependency that prevented the start. It prefers a unit that has failed to one that is
// merely not running, such as a oneshot service.
func (f failedStart) failedDependency() (why string) {
	for unit := range strings.FieldsSeq(f.now.Outcome.Needs) {
		switch s, err := f.stateOf(unit); {
		case err != nil, s.Active == "active":
		case s.Active == "failed", strings.HasPrefix(s.Sub, "auto-restart"):
			return "its dependency " + unit + " has failed, and systemctl status " + format.ShellWord(unit) + " says why"
		case why == "":
			why = "its dependency " + unit + " is not active"
		}
	}
	return why
}

func (f failedStart) timeoutReason(etcdHasRun, commandFailed bool) string {
	const limit = "the start timed out (TimeoutStartSec=)"
	switch c := f.now.Outcome.Control; {
	case commandFailed && c.Own && f.now.Status != "":
		return limit + ": " + f.now.Status
	case commandFailed:
		return limit + " in " + c.Directive + "=" + exitlog.Shortened(c.Command)
	case etcdHasRun:
		return limit + " before etcd reported that it was ready"
	}
	return limit
}

// whyEtcdExited prefers etcd's own error message to its exit status, which is nearly always 1.
func (f failedStart) whyEtcdExited() string {
	main := f.now.Outcome.Main
	main.Status = f.now.MainStatus

	message := ""
	hasExitedWithError := !main.Killed && main.Status != 0 && main.Status < firstStatusOfSystemd
	if hasExitedWithError {
		message = f.exitMessageOf(main)
	}
	return cmp.Or(message, "its program "+f.describeExit(main))
}

// firstStatusOfSystemd is the lowest of the exit statuses with which systemd reports that it could not run a program.
const firstStatusOfSystemd = 200

// statusesOfSystemd explains the common statuses from "Process Exit Codes" in systemd.exec(5).
var statusesOfSystemd = map[int32]string{
	200: "CHDIR: WorkingDirectory= is missing, or the user cannot access it",
	203: "EXEC: the file is missing, or cannot be executed",
	205: "LIMITS: a resource limit cannot be set",
	209: "STDOUT: StandardOutput= cannot be opened",
	216: "GROUP: a group does not exist",
	217: "USER: the user does not exist",
	226: "NAMESPACE: a path of ReadWritePaths= or a similar directive is missing",
	233: "RUNTIME_DIRECTORY: it cannot be created",
	238: "STATE_DIRECTORY: it cannot be created, or is a symbolic link, which needs a bind mount in its place",
	243: "CREDENTIALS: a file of LoadCredential= cannot be read",
}

// describeExit says how a command exited. The result continues a sentence whose subject is the command.
func (f failedStart) describeExit(e generator.Exit) string {
	switch {
	case e.Killed && e.Status == int32(syscall.SIGKILL): // systemd recognizes the OOM killer only from version 243 on, and with cgroup v2
		return "was killed by signal 9 (SIGKILL), perhaps by the OOM killer, which journalctl -k shows"
	case e.Killed:
		return fmt.Sprintf("was killed by signal %d (%s)", e.Status, syscall.Signal(e.Status))
	case statusesOfSystemd[e.Status] != "":
		return fmt.Sprintf("could not be run by systemd (status %d/%s)", e.Status, statusesOfSystemd[e.Status])
	case e.Status >= firstStatusOfSystemd && e.Status < 255:
		return strings.TrimSuffix(fmt.Sprintf("could not be run by systemd (status %d): %s", e.Status, f.systemdMessage()), ": ")
	case e.Directive == "ExecStartPost": // the last lines of the journal are from etcd's shutdown, not from this command
		return fmt.Sprintf("exited with status %d", e.Status)
	}

	return strings.TrimSuffix(fmt.Sprintf("exited with status %d: %s", e.Status, f.exitMessageOf(e)), ": ")
}

func (f failedStart) exitMessageOf(e generator.Exit) string {
	if e.Started.Before(f.began) {
		e.Started = f.began
	}
	return exitlog.Reason(f.output(e.Started))
}

// causePattern matches the messages of systemd that give the cause of a failure, and not merely its result.
var causePattern = regexp.MustCompile(`Failed (to|at step) |Dependency failed|Assertion failed|Start request repeated`)

func (f failedStart) systemdMessage() string {
	lines := f.systemd()
	i := slices.IndexFunc(lines, causePattern.MatchString)
	switch {
	case i < 0:
		return ""
	case strings.Contains(lines[i], "environment files"):
		return "an EnvironmentFile= of the unit cannot be read: " + exitlog.Shortened(lines[i])
	}
	return exitlog.Shortened(lines[i])
}

// logSince returns the last matching lines of a unit's journal. If there is no journal, it returns one empty line.
func logSince(ctx context.Context, unit string, since time.Time, matches ...string) []string {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()

	_ = exec.CommandContext(ctx, "journalctl", "--sync").Run() // journald may not have stored the last line yet
	args := []string{"--quiet", "--output=cat", "--lines=500", "--unit=" + unit, fmt.Sprintf("--since=@%d.%06d", since.Unix(), since.Nanosecond()/1e3)}
	out, _ := exec.CommandContext(ctx, "journalctl", append(args, matches...)...).Output()
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}
