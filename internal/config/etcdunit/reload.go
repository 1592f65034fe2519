package etcdunit

// A reload during a start has two side effects, which this file avoids. An old systemd may skip the remaining
// ExecStartPre= lines (see keepsCommandSince), and a start loses the extension of its timeout (see writeTimeout).

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/atomicfile"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
)

// keepsCommandSince is the first systemd that still knows the running command after a second reload. An older one
// then skips the unit's later ExecStartPre= lines.
const keepsCommandSince = 246

// MayReloadEarly reports whether this process can reload systemd now, in addition to the reload that follows its
// decision. It must not if systemd would then skip commands of the unit that come after this one.
func (t *Target) MayReloadEarly() bool {
	prelude := t.Unit.Prelude
	if !t.runsInUnit || len(prelude) < 2 || slices.Equal(t.Unit.Current, prelude[len(prelude)-1]) {
		return true
	}
	return t.keepsLaterCommands()
}

func (t *Target) keepsLaterCommands() bool {
	version := t.Manager.Version()
	return version == 0 || version >= keepsCommandSince
}

// NeedsReload reports whether this process has changed files that systemd has not read yet.
func (t *Target) NeedsReload() bool { return t.needsReload }

// MarkChanged makes the next call of WireHook, Write or ReloadIfNeeded reload systemd.
func (t *Target) MarkChanged() { t.needsReload = true }

// ForgetRefusal removes the drop-in of generator.KeepDown, and leaves the reload for later.
func (t *Target) ForgetRefusal() {
	if t.Unit.KeptDown() {
		path := generator.DropInPath(generator.RuntimeDir, t.Name, generator.RefusedName)
		_ = t.writeDropIn(path, nil) // generator.LetRestart reports a failure
	}
}

// ReloadIfNeeded reloads systemd if NeedsReload, and reads the unit again.
func (t *Target) ReloadIfNeeded(ctx context.Context, logf func(string, ...any)) error {
	if !t.needsReload || !t.reload {
		return nil
	}
	if err := t.reloadInStart(ctx, MinReloadTimeout, logf); err != nil {
		return err
	}
	return t.readUnit(ctx)
}

func (t *Target) reloadInStart(ctx context.Context, patience time.Duration, logf func(string, ...any)) error {
	if err := t.CheckReloadable(); err != nil {
		return err
	}
	if err := t.writeTimeout(); err != nil {
		logf("systemd may end this start at the reload, because it has waited for long: %v", err)
	}
	if err := reloadWithRetry(ctx, t.Manager.Reload, patience, logf); err != nil {
		return err
	}

	t.needsReload = false
	return nil
}

// writeTimeout keeps a start alive that has extended its timeout, because a reload forgets EXTEND_TIMEOUT_USEC. The
// next start removes the drop-in.
func (t *Target) writeTimeout() error {
	path := filepath.Join(filepath.Dir(t.DropIn), generator.TimeoutName)
	content := t.Unit.LongerTimeout()
	if content == nil || !t.DecidesStart() {
		return atomicfile.Remove(path)
	}

	_, err := atomicfile.Write(path, content, 0o644)
	return err
}

// MinReloadTimeout is the time that a reload gets even if the run has used up its --timeout.
const MinReloadTimeout = 10 * time.Second

// reloadWithRetry makes systemd read the drop-in. systemd 253 and later can limit the rate of
// reloads, so it retries until patience runs out.
func reloadWithRetry(ctx context.Context, reload func(context.Context) error, patience time.Duration, logf func(string, ...any)) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	err := reload(ctx)
	for wait := time.Second; errors.Is(err, generator.ErrRateLimited); wait = min(2*wait, 10*time.Second) {
		text := fmt.Sprintf("%v: trying again in %s", err, wait)
		logf("%s", text)
		logging.NotifyWaiting(text)
		sleep.For(ctx, wait)
		if ctx.Err() != nil {
			break
		}
		err = reload(ctx)
	}

	switch {
	case err == nil:
		return nil
	case errors.Is(err, generator.ErrRateLimited), ctx.Err() != nil:
		return exit.NotNow(fmt.Errorf("%w: systemd has not read the drop-in; the next start of the unit tries again", err))
	}

	return exit.Unexpected(err)
}

// Reload makes systemd run the generator and read all units again. It starts and stops nothing.
func (t *Target) Reload(ctx context.Context) error {
	return reloadWithRetry(ctx, t.Manager.Reload, 3*MinReloadTimeout, func(string, ...any) {})
}
