package apply

// A hook is apply in an ExecStartPre= or ExecCondition= that the operator has written into etcd's unit, or in a
// oneshot that this unit pulls in. It must give what setup gives.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/secret"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
)

// notifySocket is where systemd receives the status of a service.
const notifySocket = "/run/systemd/notify"

// setUpHook records a hook for the other commands, completes its unit, and starts its timers. Most failures are only
// warnings, because the decision reaches etcd without any of that.
func (c *Command) setUpHook(ctx context.Context, t *etcdunit.Target, host conffile.Host) error {
	startIn := func(runner generator.Unit) conffile.HookStart {
		return conffile.HookStart{Unit: t.Name, Runner: runner, Flags: c.Flags, Env: c.InheritedEnv}
	}

	// This sets t.Wiring to ByHook if this process runs in a oneshot that has settings of its own.
	t.FindOneshot(ctx, func(u generator.Unit) bool { return startIn(u).HasOwnSettings(host.Sources.Files) })
	if t.Wiring != etcdunit.ByHook {
		c.removeHook(ctx, t)
		c.loadBackstop(ctx, t)
		return nil
	}

	if c.hook == nil { // a reload makes systemd forget which command is running
		c.hook = new(startIn(t.Runner()))
		c.hook.IsShown = t.Unit.ShowsApply()
		for _, f := range t.OneshotFindings(t.Runner().Name) {
			c.warnf("%s: %s", f.Place, f.Text)
		}
	}

	conf := c.Config(t, host)
	hasSecret := conf.Variables().Get(environ.OfFlag("secret-file")) != ""
	if hasSecret {
		if err := t.CheckCertsShared(conf.Variables().Get(environ.OfFlag("tls-dir"))); err != nil {
			return err
		}
	}

	flags, err := conffile.HookCopies{Root: c.HostRoot, Unit: t.Name}.Save(t.Runner(), c.Flags, c.InheritedEnv)
	if err = errors.Join(err, c.hook.Save(c.HostRoot)); err != nil {
		c.warnf("other commands of elastic-etcd may need --unit=%s and the flags of this start: %v", t.Name, err)
	}

	c.prepareForLateDisk(ctx, t)
	scope, err := c.installTimers(ctx, t, host)
	if err != nil {
		c.warnf("%s: %v", noTimers, err)
	}

	o := &generator.HookOptions{Binary: confwrite.ThisProgram(), Flags: flags.ForPromote(), Files: conf.Files(), IsOneshot: !t.DecidesStart()}
	mayRunWithoutAuth := hasSecret && (scope == "" || scope == hookstate.Renewal)
	// Without options, wireHook does not add promote to the unit. promote would enable authentication, and this cluster
	// may have been running without it.
	if o.IsOneshot && mayRunWithoutAuth {
		o = nil
	}

	c.wireHook(ctx, t, o)
	c.startTimers(ctx, t)
	return nil
}

// prepareForLateDisk makes sure that systemd repeats a start which it has canceled because of a mount.
func (c *Command) prepareForLateDisk(ctx context.Context, t *etcdunit.Target) {
	host := confwrite.Host{Root: c.HostRoot, Program: confwrite.ThisProgram()}
	changed, err := host.LinkHookGenerator(func() bool { return t.RequiresLateMount(ctx) })
	if err != nil {
		c.warnf("%s will not start by itself if its disk is late at a boot: %v", t.Name, err)
	}
	if changed {
		t.MarkChanged()
	}
}

func (c *Command) wireHook(ctx context.Context, t *etcdunit.Target, o *generator.HookOptions) {
	err := t.WireHook(ctx, o, c.warnf)
	if err != nil {
		c.warnf("%s may not promote a learner, nor wait long enough for other hosts: %v", t.Name, err)
	}

	c.wiredPromotion = o != nil && err == nil && !c.Unit.NoReload && t.Unit.CanPromote(*o)
	if !t.DecidesStart() {
		return
	}

	// systemd passes this variable only if NotifyAccess= allowed notifications when it started this process.
	_ = os.Setenv("NOTIFY_SOCKET", notifySocket)

	if t.Unit.RestartsOnlyAfterCrash() { // systemd would not repeat an attempt that has to wait
		c.Retry = true
	}
}

// removeHook removes what an earlier hook has left, if the generator has taken over.
func (c *Command) removeHook(ctx context.Context, t *etcdunit.Target) {
	if !t.DecidesStart() {
		return
	}

	copies := conffile.HookCopies{Root: c.HostRoot, Unit: t.Name}
	err := errors.Join(copies.Remove(), hookstate.HookFileOf(c.HostRoot, t.Name).Remove(), t.WireHook(ctx, nil, c.warnf))
	if err != nil {
		c.warnf("the flags of the former hook of %s may still apply: %v", t.Name, err)
	}
}

// loadBackstop makes systemd load the backstop's drop-in, if apply runs in a oneshot that is no hook. It does not leave
// that to the reload after the decision, because the process may be killed before then.
func (c *Command) loadBackstop(ctx context.Context, t *etcdunit.Target) {
	if !c.hasBackstop || t.DecidesStart() {
		return
	}
	if err := t.ReloadIfNeeded(ctx, c.warnf); err != nil {
		c.warnf("%s may start etcd without a decision: %v", t.Name, err)
	}
}

// awaitsFile reports whether a start has failed for a file that something else may still write, such as the agent of a
// vault.
func awaitsFile(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, secret.ErrNoSecret)
}

// AnnounceRetry reports whether this process makes another attempt after an error. A decision logs its own wait, and
// this logs the wait for a file.
func (c *Command) AnnounceRetry(err error) (retries bool) {
	if c.Retry && c.hook != nil && awaitsFile(err) {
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

// configuredUnit returns the unit that apply was to configure, if this process runs in any unit. It is the zero value otherwise.
func (f Failure) configuredUnit(ctx context.Context) (_ *etcdunit.Target, isHook bool) {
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

	o := etcdunit.ApplyOptions{Unit: generator.CompleteUnit(name), RuntimeDir: generator.RuntimeDir}
	t, err := etcdunit.ForApply(ctx, o)
	if err != nil { // this one cannot be reloaded
		t, err = etcdunit.Named(ctx, o.Unit)
	}
	if err != nil && o.Unit != own { // with a mistyped --unit, this unit is the one that is about to start etcd
		if name, _ := etcdunit.UnitOfHook(ctx); name == own {
			o.Unit = own
			t, err = etcdunit.ForApply(ctx, o)
		}
	}
	if err != nil {
		return none, false
	}

	t.FindOwnPlace()
	return t, t.Wiring == etcdunit.ByHook
}
