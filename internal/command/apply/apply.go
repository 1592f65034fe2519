// Package apply implements the step before each start of etcd: it runs the decision of package joiner, and passes the
// result to etcd. The command apply writes it to a drop-in of etcd's unit, and elastic-etcd without a command prints it.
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
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
	"github.com/sttts/elastic-etcd/internal/ui/render"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/sleep"
	"github.com/sttts/elastic-etcd/joiner"
)

// MetricsFile is the file in --metrics-dir that apply writes. Each command has a file of its own, so that none
// republishes values that another one observed long ago.
const MetricsFile = "elastic-etcd-decision.prom"

// Command is one invocation of apply.
type Command struct {
	Unit        etcdunit.ApplyOptions
	IsUnitGiven bool               // otherwise a hook configures the unit that it runs in
	Flags       conffile.HookFlags // the command line
	Retry       bool
	IsGate      bool // it runs as the ExecCondition= of etcd's unit
	MetricsDir  string
	EtcdFile    string // the value of --config-file
	HostRoot    string
	// InheritedEnv is the environment that systemd has passed to this process.
	InheritedEnv environ.Vars
	Stderr       io.Writer
	Warnf        func(format string, args ...any)
	// CheckInput rejects a command line or an environment that must not be used. Each attempt begins with it.
	CheckInput func(context.Context) error
	// Open resolves the settings for a start of the unit, and opens the host with them.
	Open func(context.Context, *etcdunit.Target) (*host.Host, error)

	// loadChecked means that Target.CheckLoaded has passed. It is not repeated, because during --retry the files may
	// change after systemd has read them.
	loadChecked            bool
	isHook, wiredPromotion bool // see setUpHook
}

// Run decides how etcd starts, and configures its unit. With Retry, it repeats that until etcd can start or is refused.
func (c *Command) Run(ctx context.Context) error {
	var err error
	_ = sleep.Until(ctx, generator.RetryPause, func() bool {
		err = c.tryOnce(ctx)
		return !c.Retry || !exit.Retryable(err)
	})

	// While systemd is stopping the unit, it does not start etcd, whatever our exit status is. Any
	// status other than 0 would only mark the unit as failed.
	interrupted := err != nil && ctx.Err() != nil
	runsInUnit := c.IsGate || c.Retry || c.isHook
	if interrupted && runsInUnit && generator.Stopping() {
		return nil
	}

	if failed, classified := errors.AsType[*exit.Error](err); classified && c.IsGate && exit.Retryable(failed) {
		return exit.With(exit.CodeGate, failed.Err).WithHint(failed.Hint)
	}

	return err
}

// tryOnce decides, configures the unit and writes the metrics. A failure to write them does not change the decision.
func (c *Command) tryOnce(ctx context.Context) error {
	if err := c.CheckInput(ctx); err != nil {
		return err // write no metrics: --metrics-dir may come from a rejected variable
	}

	plan, err := c.decide(ctx)
	if c.MetricsDir != "" {
		metrics := render.DecisionMetrics(plan, exit.Code(err), time.Now())
		if err := render.WriteMetricsFile(c.MetricsDir, MetricsFile, metrics); err != nil {
			logging.PrintMessage(c.Stderr, err.Error())
		}
	}
	return err
}

// decide resolves the settings, decides how etcd starts, and configures the unit. It returns the last
// plan of the decision. That plan is the zero value if the run failed before it made a decision.
func (c *Command) decide(ctx context.Context) (none joiner.Plan, err error) {
	if !c.IsUnitGiven && c.Unit.Root == "" {
		if c.Unit.Unit, err = etcdunit.UnitOfHook(ctx); err != nil {
			return none, exit.NotNow(fmt.Errorf("cannot find out from systemd which unit to configure: %w", err))
		}
	}

	t, err := etcdunit.ForApply(ctx, c.Unit)
	if err != nil {
		return none, err
	}
	defer t.Close()

	if err := t.UseFile(c.EtcdFile); err != nil {
		return none, err
	}

	t.IsExecCondition = c.IsGate
	t.HostRoot = c.HostRoot
	if !c.loadChecked {
		if err := t.CheckLoaded(ctx, c.InheritedEnv); err != nil {
			return none, err
		}
		c.loadChecked = true
	}

	if t.IsExecCondition || t.Hooked {
		// clearRefusal would reload systemd, which is unsafe with an invalid configuration.
		if err := t.CheckReloadable(); err != nil && t.Unit.KeptDown() {
			return none, err
		}
		clearRefusal(ctx, c.Stderr)
	}

	c.setUpHook(ctx, t)

	for {
		if plan, err := c.openAndConfigure(ctx, t); !errors.Is(err, host.ErrSettingsChanged) {
			return plan, err
		}
	}
}

func (c *Command) openAndConfigure(ctx context.Context, t *etcdunit.Target) (none joiner.Plan, err error) {
	h, err := c.Open(ctx, t)
	if err != nil {
		return none, err
	}
	defer h.Close()
	return configure(ctx, h, t)
}

// configure runs the decision, and writes the drop-in if etcd is to start.
func configure(ctx context.Context, h *host.Host, t *etcdunit.Target) (joiner.Plan, error) {
	start := time.Now()
	h.CheckProxy = func(ctx context.Context, peerURLs []string) error {
		return t.CheckProxyTo(ctx, h.Settings.PeerProxy, peerURLs)
	}

	plan, err := h.Start(ctx)
	if err != nil {
		return plan, err
	}

	if plan.Step == joiner.StepEmit {
		if err := deliver(ctx, h, t, plan, start); err != nil {
			return plan, err
		}
	}

	return plan, h.Finish(plan)
}

// deliver passes the configuration of the plan to etcd's unit, and records that. start is when the decision began.
func deliver(ctx context.Context, h *host.Host, t *etcdunit.Target, plan joiner.Plan, start time.Time) error {
	if err := dropFormerSettings(h, *plan.Config); err != nil {
		return err
	}

	if err := dropInheritedV2(h); err != nil {
		return err
	}

	// A spare host may have waited for months, so its certificates may be due for renewal.
	if err := confload.Renew(h.Settings.Certs); err != nil {
		return err
	}

	t.Etcd.Release = h.Last.EtcdRelease
	t.Etcd.Binary = h.Etcd.Chosen.Etcd
	proxy := t.PlanProxy(ctx, h.Settings, h.Last, *plan.Config)
	if proxy.Warning != "" {
		h.Reporter.Log.Warn(proxy.Warning)
	}

	t.NoProxy = proxy.NoProxy

	if err := t.Unit.MarkWiring(t.HostRoot); err != nil {
		h.Reporter.Log.Debugf("the drop-ins will outlive the configuration until the next boot: %v", err)
	}

	t.ReloadTimeout = max(h.Settings.Timeout-time.Since(start), etcdunit.MinReloadTimeout)
	if err := t.Write(ctx, *plan.Config, h.Reporter.Log.Infof); err != nil {
		return err
	}

	if !h.Last.Disk.Running {
		h.RecordEtcd()
	}

	recordStart(h, t)
	startShutdownUnits(ctx, h.Reporter.Log, t)
	h.Settle(ctx, plan)
	return nil
}

// dropFormerSettings keeps a new cluster from inheriting the settings of the one in which this host was a member before.
func dropFormerSettings(h *host.Host, c joiner.EtcdConfig) error {
	bootstraps := c.InitialClusterState == joiner.StateNew && h.Last.Disk.State == joiner.DiskFresh
	own := h.Settings.Cluster
	hasSettings := own.Copy.Exists() || !own.Inherited.IsEmpty()
	hasFiles := hasSettings || own.Inherited.Due
	if !bootstraps || !hasFiles {
		return nil
	}

	err := errors.Join(own.File.Save(clusterconf.Copy{}, nil), own.File.SaveInherited(clusterconf.Inheritance{}))
	switch {
	case !hasSettings:
		return nil
	case err != nil:
		return exit.WriteFailed(err)
	}

	return host.ErrSettingsChanged
}

// dropInheritedV2 forgets the v2 API at the first start of an etcd that has none.
func dropInheritedV2(h *host.Host) error {
	own := h.Settings.Cluster
	version := h.Last.EtcdVersion
	if !own.Inherited.Listeners.V2 || !version.Known() || version.HasV2() {
		return nil
	}

	if err := own.File.Disinherit(clusterconf.Values{clusterconf.V2API: ""}); err != nil {
		h.Reporter.Log.Warnf("etcd %s ignores the inherited %s, which could not be removed: %v", version, clusterconf.V2API, err)
		return nil
	}
	return host.ErrSettingsChanged
}

// recordStart saves the settings of this start, so that later commands can tell whether a restart would
// change anything, and uses up those that config set has left for it. It does nothing if the unit will not start after this
// decision.
func recordStart(h *host.Host, t *etcdunit.Target) {
	precedesStart := !t.IsExecCondition && !h.Last.Disk.Running
	starts := t.Unit.Deciding || t.DecidesStart() || precedesStart
	if t.Manager == nil || !starts {
		return
	}

	s := h.Settings
	if err := s.Cluster.File.ClearPending(); err != nil {
		h.Reporter.Log.Warnf("if etcd fails with the new settings of config set, its next start uses them again: %v", err)
	}

	// From now on, repeating an interrupted restore would discard writes.
	if err := statedir.JobFileOf(t.HostRoot).Finish("restore"); err != nil {
		h.Reporter.Log.Warnf("status may still show an earlier restore as unfinished: %v", err)
	}

	s.Etcd = h.Etcd.Source
	if err := restart.RecordStart(s, t); err != nil {
		h.Reporter.Log.Warnf("status will not be able to show whether this etcd needs a restart: %v", err)
	}
}

// startShutdownUnits starts the units that act at a shutdown before etcd runs. A failure does not keep etcd down, and
// systemd then starts them after etcd.
func startShutdownUnits(ctx context.Context, log *logrus.Logger, t *etcdunit.Target) {
	if t.Manager == nil {
		return
	}
	if err := t.Manager.StartShutdownUnits(ctx); err != nil {
		log.Warnf("if this host shuts down before etcd has started, it may neither take the restart lock nor leave the cluster: %v", err)
	}
}

// StartOnceMounted repeats a start that systemd has canceled because a mount failed.
func StartOnceMounted(ctx context.Context, unit string, warnf func(string, ...any)) error {
	if err := generator.CheckUnit(unit); err != nil {
		return exit.Usagef("--unit: %w", err)
	}

	m, err := generator.Connect(ctx)
	if err != nil {
		return exit.NotNow(err)
	}
	defer m.Close()

	if err := m.StartOnceMounted(ctx, unit, warnf); err != nil && ctx.Err() == nil {
		return exit.NotNow(err)
	}

	return nil
}
