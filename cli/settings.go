package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/datadir"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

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

// nextStart implements host.Host.NextStart. It rereads the configuration, which may have changed since
// this process started. On a host without a configuration, it assumes that the unit uses the same
// flags as this command.
func (a *app) nextStart(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	conf, err := conffile.Read(a.hostRoot)
	switch {
	case a.hostConfig == nil || conf == nil:
		return a.startSettings(ctx, a.settingsInput(t.AtNextStart(nil), a.options.WithoutDeadAfter()), confload.DryRun)
	case err != nil:
		return settings.Settings{}, fmt.Errorf("%w: %s", host.ErrMistakes, format.OneLine(err))
	}
	if err := t.CheckLoadable(conf); err != nil {
		return settings.Settings{}, fmt.Errorf("%w: %w", host.ErrMistakes, err)
	}
	next := t.AtNextStart(conf)
	s, err := configuredSettings(ctx, conf, next, variablesOfUnit(next, conf))
	return s, cmp.Or(next.CheckEnvironment(), conf.Locate(err))
}

// restartReasons returns the reasons why this host's etcd needs a restart. It reads etcd's unit again,
// because the caller has already closed its connection to systemd. It returns nothing for users other
// than root, who cannot read the record of the last start.
func (a *app) restartReasons(ctx context.Context, h *host.Host) []string {
	if a.hostConfig == nil || os.Geteuid() != 0 {
		return nil
	}
	t, err := a.etcdUnit(ctx)
	if err != nil {
		return nil
	}
	defer t.Close()
	return restart.Reasons(ctx, h, t)
}

// variablesOfUnit returns the ELASTIC_ETCD_ variables that are set in etcd's unit, but not in the
// host's configuration.
func variablesOfUnit(t *etcdunit.Target, conf *conffile.Config) (env environ.Vars) {
	configured := conf.Variables()
	for name, value := range t.Unit.OnlyRoots().Process().Environ {
		if _, set := configured.Lookup(name); !set && strings.HasPrefix(name, environ.Prefix) {
			env = append(env, name+"="+value)
		}
	}
	return env
}

// configuredSettings returns the settings that follow from the configuration and the variables in env alone.
func configuredSettings(ctx context.Context, conf *conffile.Config, t *etcdunit.Target, env environ.Vars) (settings.Settings, error) {
	a := &app{hostRoot: conf.Root, env: env}
	flags := a.root().Flags
	if err := setDefaults(flags); err != nil {
		return settings.Settings{}, err
	}
	if err := a.useConfig(conf, flags); err != nil {
		return settings.Settings{}, err
	}
	a.options.Fleet.Draft = conf.Secret
	return a.dryRunSettings(ctx, t)
}

// revokeBootstrapPermit removes the bootstrap permit once this host has the data of a member. The
// permit is the file in which setup has recorded --new. Without it, the host is no longer allowed to
// bootstrap a cluster.
func (a *app) revokeBootstrapPermit(s settings.Settings) {
	permit := statedir.BootstrapPermitOf(a.hostRoot, s.Policy.Unit)
	if !permit.Exists() {
		return
	}
	if d, err := datadir.Read(s.Policy.DataDir, s.Policy.WALDir); err != nil || !statedir.SpendsBootstrapPermit(d) {
		return
	}
	if err := permit.Remove(); err != nil {
		a.printMessage("cannot revoke --new, so this host could bootstrap a second cluster if it loses its disk: " + err.Error())
	}
}
