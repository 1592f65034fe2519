package apply

// A hook is apply in an ExecStartPre= or ExecCondition= that the operator has written into etcd's unit. It must give what
// the generator's drop-in gives.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// notifySocket is where systemd receives the status of a service.
const notifySocket = "/run/systemd/notify"

// setUpHook records a hook for the other commands, and completes its unit. If the generator has taken over, it removes both.
// A failure is only a warning, because the decision reaches etcd without either.
func (c *Command) setUpHook(ctx context.Context, t *etcdunit.Target) {
	if !t.DecidesStart() {
		return
	}

	c.isHook = t.Wiring == etcdunit.ByHook
	flags, err := c.recordHook(t)
	if err != nil {
		c.warnf("other commands of elastic-etcd may need --unit=%s and the flags of this start: %v", t.Name, err)
	}

	err = t.WireHook(ctx, flags.ForPromote(), c.warnf)
	if err != nil {
		c.warnf("%s may not promote a learner, nor wait long enough for other hosts: %v", t.Name, err)
	}

	c.wiredPromotion = c.isHook && err == nil && !c.Unit.NoReload
	if !c.isHook {
		return
	}

	// systemd passes this variable only if NotifyAccess= allowed notifications when it started this process.
	_ = os.Setenv("NOTIFY_SOCKET", notifySocket)

	if t.Unit.RestartsOnlyAfterCrash() { // systemd would not repeat an attempt that has to wait
		c.Retry = true
	}
}

// recordHook returns the flags for the commands that follow the start.
func (c *Command) recordHook(t *etcdunit.Target) (conffile.HookFlags, error) {
	copies := conffile.HookCopies{Root: c.HostRoot, Unit: t.Name}
	if !c.isHook {
		return nil, errors.Join(copies.Remove(), statedir.HookFileOf(c.HostRoot, t.Name).Remove())
	}

	flags, err := copies.Save(t.Unit, c.Flags, c.InheritedEnv)
	return flags, errors.Join(err, conffile.RecordHook(c.HostRoot, t.Unit, c.Flags, c.InheritedEnv))
}

// awaitsFile reports whether a start has failed for a file that something else may still write, such as the agent of a
// vault.
func awaitsFile(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, secret.ErrNoSecret)
}

// AnnounceRetry reports whether this process makes another attempt after an error. A decision logs its own wait, and
// this logs the wait for a file.
func (c *Command) AnnounceRetry(err error) (retries bool) {
	if c.Retry && c.isHook && awaitsFile(err) {
		text := fmt.Sprintf("%v: trying again in %s", err, generator.RetryPause)
		c.Log.Warn(text)
		logging.NotifyWaiting(text)
		return true
	}
	return c.Retry && exit.Retryable(err)
}

// WiredPromotion reports whether apply has arranged that promote runs after the start.
func (c *Command) WiredPromotion() bool { return c.wiredPromotion }

func (c *Command) warnf(format string, args ...any) { logrole.Warnf(c.Log, format, args...) }

// hookedUnit returns the unit of this process, if apply was to configure it as its hook.
func (f Failure) hookedUnit(ctx context.Context) (_ *etcdunit.Target, isHook bool) {
	none := &etcdunit.Target{}
	own := generator.OwnUnit()
	if own == "" || f.Flags.Get("root") != "" {
		return none, false
	}

	name := f.Flags.Get("unit")
	if name == "" {
		name = f.Env.Get(environ.OfFlag("unit"))
	}
	if name == "" {
		name, _ = etcdunit.UnitOfHook(ctx) // without systemd's answer, nothing could be changed either
	}
	if generator.CompleteUnit(name) != own {
		return none, false
	}

	t, err := etcdunit.Named(ctx, own)
	if err != nil {
		return none, false
	}

	t.FindOwnPlace()
	return t, t.Wiring == etcdunit.ByHook
}
