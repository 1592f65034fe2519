package apply

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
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
	t, isHook := f.configuredUnit(ctx)
	defer t.Close()

	u := t.Unit
	isFinal := f.Err.Code != exit.CodeGate && !exit.Retryable(f.Err) && !awaitsFile(f.Err)
	switch {
	case isHook && u.IgnoresRefusal:
		f.stopWithoutData(ctx, t.LastOrNext(), "the prefix -", "remove that prefix")
		return f.Err.Code
	case onlyWants(u, generator.OwnUnit()):
		f.stopWithoutData(ctx, t.LastOrNext(), "Wants=", "write Requires= instead")
		return f.Err.Code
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

// onlyWants reports whether u waits for a oneshot, and then starts even if that has failed.
func onlyWants(u generator.Unit, oneshot string) bool {
	isWaiting := slices.Contains(u.Needs, oneshot) && slices.Contains(u.After, oneshot) && !u.Up
	return isWaiting && !slices.Contains(u.Requires, oneshot)
}

// stopWithoutData stops a unit that ignores the failure of its hook, unless it has data on which etcd can resume, with the
// drop-in of the last decision. Without data, etcd would bootstrap a second cluster.
func (f Failure) stopWithoutData(ctx context.Context, t *etcdunit.Start, cause, remedy string) {
	dataDir := cmp.Or(t.Etcd.Path("data-dir"), t.Unit.Path(cmp.Or(t.Etcd.Get("name"), "default")+".etcd"))
	if datadir.HasData(dataDir, t.Etcd.Path("wal-dir")) {
		return
	}

	fmt.Fprintf(f.Stderr, "stopping %s, which ignores this failure because of %s, and has no data: %s\n", t.Name, cause, remedy)
	m, err := generator.Connect(ctx)
	if err == nil {
		defer m.Close()
		err = m.StopNow(ctx, t.Name)
	}
	if err != nil {
		fmt.Fprintln(f.Stderr, format.Printable(err.Error()))
		return
	}

	if t.Name == generator.OwnUnit() {
		sleep.For(ctx, 10*time.Second) // until systemd's signal, because it would start etcd if this process exited first
	}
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
	if t.Unit.KeptDown() && !t.MayReloadEarly() {
		_ = os.Remove(generator.DropInPath(generator.RuntimeDir, t.Name, generator.RefusedName)) // LetRestart reports a failure
		t.MarkChanged()
	}

	if unit := generator.OwnUnit(); unit != "" {
		if err := generator.LetRestart(ctx, unit); err != nil {
			fmt.Fprintf(stderr, "systemd will not restart %s after a crash until you run systemctl daemon-reload: %s\n", unit, format.Printable(err.Error()))
		}
	}
}
