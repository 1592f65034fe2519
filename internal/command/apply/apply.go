package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confwrite"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/hookunits"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/logrole"
	"github.com/sttts/elastic-etcd/joiner"
)

// MetricsFile is the file in --metrics-dir that apply writes.
const MetricsFile = statedir.DecisionMetrics

// Command is one invocation of apply.
type Command struct {
	Unit        etcdunit.ApplyOptions
	IsUnitGiven bool               // otherwise a hook configures the unit that it runs in
	Flags       conffile.HookFlags // the command line
	Retry       bool
	MetricsDir  string
	EtcdFile    string // the value of --config-file
	HostRoot    string
	HistoryDir  string
	// InheritedEnv is the environment that systemd has passed to this process.
	InheritedEnv environ.Vars
	Stderr       io.Writer
	Log          *logrus.Logger

	// loadChecked means that Target.CheckLoaded has passed. It is not repeated, because during --retry the files may
	// change after systemd has read them.
	loadChecked bool

	runner      string // see etcdunit.Target.FindRunner
	hasBackstop bool

	// See setUpHook.
	hook           *conffile.HookStart // nil unless this process is one
	wiredPromotion bool
	timers         *hookunits.Installation // nil once they have been started
}

// ErrLeftToHook means that this process has nothing to do, because a later command of the unit makes the decision.
var ErrLeftToHook = errors.New("the unit has a hook")

// OpenUnit opens etcd's unit for one attempt, and makes it ready for a decision. The caller must call CloseUnit.
func (c *Command) OpenUnit(ctx context.Context, config conffile.Host) (t *etcdunit.Target, err error) {
	if !c.IsUnitGiven && c.Unit.Root == "" {
		if c.Unit.Unit, err = etcdunit.UnitOfHook(ctx); err != nil {
			return nil, exit.NotNow(fmt.Errorf("cannot find out from systemd which unit to configure: %w", err))
		}
	}

	if t, err = etcdunit.ForApply(ctx, c.Unit); err != nil {
		return nil, err
	}
	if err := c.prepareUnit(ctx, t, config); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

func (c *Command) prepareUnit(ctx context.Context, t *etcdunit.Target, config conffile.Host) error {
	if err := t.UseFile(c.EtcdFile); err != nil {
		return err
	}

	t.HostRoot = c.HostRoot
	if isLeft := t.YieldToHook(ctx, config.Sources.Files, c.warnf); isLeft {
		return ErrLeftToHook
	}

	c.withdrawPermit(ctx, t)
	if !c.loadChecked {
		if err := t.CheckLoaded(ctx, config, c.InheritedEnv); err != nil {
			return err
		}
		c.loadChecked = true
	}

	// If the last start was refused, a drop-in keeps systemd from restarting the unit, and has to be removed.
	if t.IsRetried() {
		// clearRefusal would reload systemd, which is unsafe with an invalid configuration.
		if err := t.CheckReloadable(); err != nil && t.Unit.KeptDown() {
			return err
		}
		clearRefusal(ctx, t, c.Stderr)
	}

	if t.Wiring == etcdunit.ByBackstop {
		return c.setUpBackstop(ctx, t, config)
	}
	return c.setUpHook(ctx, t, config)
}

// withdrawPermit begins an attempt. From here on, the backstop keeps an etcd without data down.
func (c *Command) withdrawPermit(ctx context.Context, t *etcdunit.Target) {
	runner, _ := t.FindRunner(ctx)
	c.runner = runner.Name
	if c.Unit.IsBackstop {
		return
	}

	var err error
	if c.hasBackstop, err = recordRun(ctx, t, undecided, givenWALDir(c.Flags, c.InheritedEnv)); err != nil {
		c.warnf("%s may start etcd without a decision if its script skips apply: %v", t.Name, err)
	}

	if isOneshot := c.runner != "" && c.runner != t.Name; isOneshot {
		t.ForgetRefusal() // of the backstop
	}
}

// setUpBackstop prepares a decision by the backstop itself, for a start in which no apply has run. The generator has
// expected a hook, and has not wired the unit, so this adds what a hook would add. Without a configuration to decide
// from, it exits with joiner.ExitNotConfigured.
func (c *Command) setUpBackstop(ctx context.Context, t *etcdunit.Target, host conffile.Host) error {
	o := &generator.HookOptions{Binary: confwrite.ThisProgram()}
	conf := c.Config(t, host)
	if conf != nil {
		o.Files = conf.Files()
	}
	c.wireHook(ctx, t, o)

	if conf == nil {
		return exit.Silently(joiner.ExitNotConfigured)
	}
	c.Log.Infof("no command of %s has run elastic-etcd apply: deciding from the host's files", t.Name)
	return nil
}

// Destination returns where the decision for a start goes.
func (c *Command) Destination(next *etcdunit.Start) Unit {
	return Unit{Next: next, hasBackstop: c.hasBackstop}
}

// CloseUnit ends an attempt. If the hook could not reload systemd early, it does the rest of its work now.
func (c *Command) CloseUnit(ctx context.Context, t *etcdunit.Target) {
	defer t.Close()
	if c.timers == nil && !t.NeedsReload() {
		return
	}

	if !c.Retry { // otherwise the one reload is still needed for the decision
		if err := t.ReloadIfNeeded(ctx, c.warnf); err != nil {
			c.warnf("systemd may not repeat this start: %v", err)
		}
	}

	if now, err := t.Reread(ctx); err == nil {
		c.startTimers(ctx, now)
	} else if c.timers != nil {
		c.warnf("%s: %v", noTimers, err)
	}
}

// Config returns the configuration of this start, or nil. A bad file must not keep a sound etcd down, and
// Target.CheckLoaded has refused the start if settings were lost.
func (c *Command) Config(t *etcdunit.Target, host conffile.Host) *conffile.Config {
	switch {
	case c.hook != nil:
		return host.InHook(*c.hook)
	case host.Config != nil && host.Config.Unit == t.Name:
		return host.Config.WithoutHook()
	}
	return nil
}

// WriteMetrics publishes the result of an attempt. The plan is the zero value if that has failed before it made a
// decision. A failure to write them does not change the result.
func (c *Command) WriteMetrics(plan joiner.Plan, result error) {
	if c.MetricsDir == "" {
		return
	}
	metrics := render.DecisionMetrics(plan, exit.Code(result), time.Now())
	if err := render.WriteMetricsFile(c.MetricsDir, MetricsFile, metrics); err != nil {
		logging.PrintMessage(c.Stderr, err.Error())
	}
}

// ForSystemd translates the result of the last attempt for the unit that apply runs in.
func (c *Command) ForSystemd(ctx context.Context, err error) error {
	// While systemd is stopping the unit, it does not start etcd, whatever our exit status is. Any
	// status other than 0 would only mark the unit as failed.
	interrupted := err != nil && ctx.Err() != nil
	runsInUnit := c.Unit.IsGate || c.Unit.IsBackstop || c.Retry || c.hook != nil
	if interrupted && runsInUnit && generator.Stopping() {
		return nil
	}

	if c.Unit.IsBackstop && exit.Code(err) == joiner.ExitNotConfigured {
		return errHookNotReached(c.Unit.Unit)
	}

	if failed, classified := errors.AsType[*exit.Error](err); classified && c.Unit.IsGate && exit.Retryable(failed) {
		return exit.With(exit.CodeGate, failed.Err).WithHint(failed.Hint)
	}

	return err
}

// StartOnceMounted repeats a start that systemd has canceled because a mount failed.
func StartOnceMounted(ctx context.Context, unit string, log *logrus.Logger) error {
	if err := generator.CheckUnit(unit); err != nil {
		return exit.Usagef("--unit: %w", err)
	}

	m, err := generator.Connect(ctx)
	if err != nil {
		return exit.NotNow(err)
	}
	defer m.Close()

	warnf := func(format string, args ...any) { logrole.Warnf(log, format, args...) }
	if err := m.StartOnceMounted(ctx, unit, warnf); err != nil && ctx.Err() == nil {
		return exit.NotNow(err)
	}

	return nil
}
