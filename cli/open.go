package cli

import (
	"cmp"
	"context"

	"github.com/sirupsen/logrus"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/state/decisionlog"
	"github.com/sttts/elastic-etcd/internal/ui/logging"
)

func (a *app) logger() (*logrus.Logger, error) { return logging.New(a.logOptions, a.stderr) }

// open connects a command to this host and its cluster.
func (a *app) open(s settings.Settings) (*host.Host, error) {
	log, err := a.logger()
	if err != nil {
		return nil, err
	}
	for _, warning := range s.Warnings {
		log.Warn(warning)
	}
	if warning := s.IgnoredSecret.Warning; warning != "" {
		log.Warn(warning)
	}
	r := logging.NewReporter(log)
	r.History = decisionlog.NewRecorder(s.HistoryDir, version(), log)
	if conf, _ := conffile.Read(a.hostRoot); conf != nil {
		r.Configured = true
	}
	h, err := host.New(s, r)
	if err != nil {
		return nil, err
	}
	h.NextStart, h.Root = a.nextStart, a.hostRoot
	return h, nil
}

// openToStart is like open, for the start of a unit. The command plan uses it too, in order to make the
// same checks as the real start.
func (a *app) openToStart(s settings.Settings, t *etcdunit.Target) (*host.Host, error) {
	h, err := a.open(s)
	if err != nil {
		return nil, err
	}
	h.CheckConfigWritable = func() error { return t.CheckDeliverable(s.BootstrapConfig()) }
	return h, nil
}

// etcdUnit returns the unit that runs etcd. It queries systemd only if --unit or the host's
// configuration names a unit. Without a unit, etcd's settings come from its configuration file.
func (a *app) etcdUnit(ctx context.Context) (t *etcdunit.Target, err error) {
	switch {
	case a.hostConfig != nil:
		t, err = etcdunit.Configured(ctx, a.hostConfig)
	case a.common.unit == "":
		return a.etcdWithoutUnit(), nil
	default:
		t, err = etcdunit.Named(ctx, a.common.unit)
	}
	if err != nil {
		return nil, err
	}
	if err := t.UseFile(a.common.etcdFile); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// etcdWithoutUnit returns the settings of an etcd that is started by a script. ETCD_CONFIG_FILE may be
// a path inside a container, so it is ignored if the file cannot be read.
func (a *app) etcdWithoutUnit() *etcdunit.Target {
	t := etcdunit.OfFile(cmp.Or(a.common.etcdFile, a.env.Get("ETCD_CONFIG_FILE")))
	if a.common.etcdFile == "" && t.Etcd.ReadErr != nil {
		return etcdunit.OfFile("")
	}
	return t
}

// settingsInput collects the flags, the environment and the unit, from which confload resolves the settings.
func (a *app) settingsInput(t *etcdunit.Target, o settings.Options) confload.Input {
	return confload.Input{Options: o, Env: a.env, Root: a.hostRoot, Unit: t, Logf: a.warnf, Provisional: a.hostConfig != nil && a.hostConfig.Provisional}
}

// warnf logs a warning before the command has opened its host. If a logging flag is invalid, the
// warning is dropped, and app.open reports the invalid flag later.
func (a *app) warnf(format string, args ...any) {
	if log, err := a.logger(); err == nil {
		log.Warnf(format, args...)
	}
}

// dryRunSettings returns the settings that the next start of etcd would use, for a command that
// does not start etcd.
func (a *app) dryRunSettings(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	return a.startSettings(ctx, a.settingsInput(t, a.options), confload.DryRun)
}

// settingsWithBootstrapPermit returns the settings of a start, including the --new that setup has recorded for it.
func (a *app) settingsWithBootstrapPermit(ctx context.Context, t *etcdunit.Target, purpose confload.Purpose) (settings.Settings, error) {
	in := a.settingsInput(t, a.options)
	in.UseBootstrapPermit = true
	return a.startSettings(ctx, in, purpose)
}

// startSettings resolves the settings, and adds those that apply only to the start of a unit. On a
// configured host, the generator arranges for elastic-etcd promote to run after that start, so the
// host can join as a learner.
func (a *app) startSettings(ctx context.Context, in confload.Input, purpose confload.Purpose) (settings.Settings, error) {
	t := in.Unit
	t.Etcd.WrapperPassesEnv = a.wrapperPassesEnv
	s, err := confload.Resolve(ctx, in, purpose)
	s.Policy.Promotes = a.hostConfig != nil
	conf, _ := conffile.Read(a.hostRoot)
	s.SyntaxErrors, s.StartWarnings = t.SyntaxErrors(conf)
	s.StartWarnings = append(s.StartWarnings, s.Ignored...)
	s.LastStart = t.LastStart(s)
	if err != nil {
		return s, err
	}
	if warning := t.Etcd.DeliveryWarning(s.BootstrapConfig()); warning != "" {
		s.StartWarnings = append(s.StartWarnings, warning)
	}
	return s, nil
}

// observerSettings returns the settings of a command that may run on any host that reaches the
// cluster.
func (a *app) observerSettings(ctx context.Context, o settings.Options) (settings.Settings, error) {
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return settings.Settings{}, err
	}
	defer t.Close()
	return confload.Resolve(ctx, a.settingsInput(t, o), confload.Observer)
}
