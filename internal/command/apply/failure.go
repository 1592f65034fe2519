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
	Flags  conffile.HookFlags
	Env    environ.Vars
	Stderr io.Writer
}

// FailUnit makes systemd retry the start only if that can help, and returns the exit status that achieves this.
func (f Failure) FailUnit(ctx context.Context) int {
	u, isHook := f.hookedUnit(ctx)
	isFinal := f.Err.Code != exit.CodeGate && !exit.Retryable(f.Err)
	switch {
	case isHook && u.Preparing:
		if isFinal {
			keepDown(ctx, u.Name, f.Stderr)
		}
		return f.Err.Code
	case isHook && !isFinal:
		return exit.CodeGate
	case isHook, f.IsGate:
		return failGate(ctx, f.Err.Code, f.Stderr)
	}
	return f.Err.Code
}

// hookedUnit returns the unit of this process, if apply was to configure it as its hook.
func (f Failure) hookedUnit(ctx context.Context) (u generator.Unit, isHook bool) {
	own := generator.OwnUnit()
	if own == "" || f.Flags.Get("root") != "" {
		return u, false
	}

	name := f.Flags.Get("unit")
	if name == "" {
		name = f.Env.Get(environ.OfFlag("unit"))
	}
	if name == "" {
		name, _ = etcdunit.UnitOfHook(ctx) // without systemd's answer, nothing could be changed either
	}
	if generator.CompleteUnit(name) != own {
		return u, false
	}

	t, err := etcdunit.Named(ctx, own)
	if err != nil {
		return u, false
	}
	defer t.Close()
	return t.Unit, t.Unit.CanBeHooked() && !t.Unit.HasWiring()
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
func clearRefusal(ctx context.Context, stderr io.Writer) {
	if unit := generator.OwnUnit(); unit != "" {
		if err := generator.LetRestart(ctx, unit); err != nil {
			fmt.Fprintf(stderr, "systemd will not restart %s after a crash until you run systemctl daemon-reload: %s\n", unit, format.Printable(err.Error()))
		}
	}
}
