package apply

import (
	"context"
	"fmt"
	"io"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// Failure is the end of an apply that has not allowed etcd to start. The flag library may have rejected its command line.
type Failure struct {
	Err    *exit.Error
	IsGate bool
	// IsBackstop means that nothing follows this process, so systemd obeys it.
	IsBackstop bool
	Flags      conffile.HookFlags
	Env        environ.Vars
	Stderr     io.Writer
}

// FailUnit makes systemd retry the start only if that can help, and returns the exit status that achieves this.
func (f Failure) FailUnit(ctx context.Context) int {
	t, isHook := f.configuredUnit(ctx)
	defer t.Close()

	u := t.Unit
	isFinal := f.Err.Code != exit.CodeGate && !exit.Retryable(f.Err) && !awaitsFile(f.Err)
	switch {
	case f.IsBackstop:
	case isFinal:
		f.keepEmptyHostDown(ctx, t, refused)
	default:
		f.keepEmptyHostDown(ctx, t, undecided)
	}

	switch {
	case isHook && u.IgnoresRefusal && !f.IsBackstop: // etcd may start on its data, and must keep its Restart=
		return f.Err.Code
	case isHook && u.Preparing:
		if isFinal {
			keepDown(ctx, u.Name, f.Stderr)
		}
		return f.Err.Code
	case isHook && !isFinal:
		// In an ExecCondition=, our usual status would make systemd skip the unit, and never retry.
		return exit.CodeGate
	case isHook, f.IsGate:
		return failGate(ctx, f.Err.Code, f.Stderr)
	}
	return f.Err.Code
}

// keepEmptyHostDown makes sure that an etcd without data does not start after apply has failed. It records the failure
// for the backstop, and aborts the start itself unless systemd is sure to run the backstop.
func (f Failure) keepEmptyHostDown(ctx context.Context, t *etcdunit.Target, o outcome) {
	given := givenWALDir(f.Flags, f.Env)
	_, err := recordRun(ctx, t, o, given)
	if _, precedesStart := t.FindRunner(ctx); !precedesStart || !t.NeedsBackstop() {
		return
	}

	before := t.Unit // a reload makes systemd forget which command is running
	if err == nil {
		_ = t.ReloadIfNeeded(ctx, func(string, ...any) {}) // the unit shows whether that has worked
	}
	isRunning := before.MainPID != 0
	if t.WillRunBackstop() || isRunning || dataOf(t, run{Outcome: o, WALDir: given}, f.Env) == dataPresent {
		return
	}

	// systemd may not run the backstop in this start, as before version 246 or if this process is not root. A script
	// that ignores our exit status would then let etcd bootstrap a cluster of its own.
	fmt.Fprintf(f.Stderr, "ending this start of %s, which has no data, and may ignore the failure\n", t.Name)
	if err := abortStart(ctx, before); err != nil {
		fmt.Fprintln(f.Stderr, format.Printable(err.Error()))
	}
}

func abortStart(ctx context.Context, u generator.Unit) error {
	m, err := generator.Connect(ctx)
	if err != nil {
		return err
	}
	defer m.Close()
	return m.AbortStart(ctx, u)
}

// failGate makes systemd treat a final refusal in ExecCondition= as a failure of the unit.
func failGate(ctx context.Context, code int, stderr io.Writer) int {
	unit := generator.OwnUnit()
	if code == exit.CodeGate || unit == "" {
		return code
	}

	if isDown := keepDown(ctx, unit, stderr); isDown {
		return exit.CodeGate
	}
	return code
}

// keepDown tells systemd not to restart the unit, and reports whether that has worked.
func keepDown(ctx context.Context, unit string, stderr io.Writer) bool {
	isDown, err := generator.KeepDown(ctx, unit)
	if err != nil {
		fmt.Fprintf(stderr, "systemctl --failed will not show this refusal: %s\n", format.Printable(err.Error()))
	}

	if isDown {
		fmt.Fprintf(stderr, "systemd will not retry. When you have fixed the cause, run systemctl restart %s\n", unit)
	}
	return isDown
}

// clearRefusal undoes keepDown, so that systemd restarts the unit automatically again.
func clearRefusal(ctx context.Context, t *etcdunit.Target, stderr io.Writer) {
	if !t.MayReloadEarly() {
		t.ForgetRefusal()
	}

	if unit := generator.OwnUnit(); unit != "" {
		if err := generator.LetRestart(ctx, unit); err != nil {
			fmt.Fprintf(stderr, "systemd will not restart %s after a crash until you run systemctl daemon-reload: %s\n", unit, format.Printable(err.Error()))
		}
	}
}
