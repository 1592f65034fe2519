package apply

// A hook is apply in an ExecStartPre= or ExecCondition= that the operator has written into etcd's unit. It must give what
// the generator's drop-in gives.

import (
	"context"
	"os"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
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
	if err := c.recordHook(t); err != nil {
		c.warnf("other commands of elastic-etcd may need --unit=%s and the flags of this start: %v", t.Name, err)
	}

	err := t.WireHook(ctx, c.Flags.ForPromote(), c.warnf)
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

func (c *Command) recordHook(t *etcdunit.Target) error {
	if !c.isHook {
		return statedir.HookFileOf(c.HostRoot, t.Name).Remove()
	}
	return conffile.RecordHook(c.HostRoot, t.Unit, c.Flags, c.InheritedEnv)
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
