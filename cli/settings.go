package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/etcd/etcdbin"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// resolver derives a command's settings from its flags, the host's configuration and etcd's unit.
type resolver struct {
	in     *input
	term   *terminal
	loader *configLoader
	// proposed takes the place of the cluster's settings in nextStart, unless it is nil.
	proposed clusterconf.Values
}

// etcdUnit returns the unit that runs etcd. It queries systemd only if --unit or the host's
// configuration names a unit. Without a unit, etcd's settings come from its configuration file.
func (r resolver) etcdUnit(ctx context.Context) (t *etcdunit.Target, err error) {
	switch {
	case r.loader.hostConfig != nil:
		t, err = etcdunit.Configured(ctx, r.loader.hostConfig)
	case r.in.unit == "":
		return r.etcdWithoutUnit(), nil
	default:
		t, err = etcdunit.Named(ctx, r.in.unit)
	}
	if err != nil {
		return nil, err
	}
	if t.Manager != nil && t.Unit.MainPID == 0 { // the variables of the last start describe only an etcd that still runs
		t = t.AtNextStart(nil)
	}
	if err := t.UseFile(r.in.options.EtcdFile); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// etcdWithoutUnit returns the settings of an etcd that is started by a script. ETCD_CONFIG_FILE may be
// a path inside a container, so it is ignored if the file cannot be read.
func (r resolver) etcdWithoutUnit() *etcdunit.Target {
	t := etcdunit.OfFile(cmp.Or(r.in.options.EtcdFile, r.in.env.Get("ETCD_CONFIG_FILE")))
	if r.in.options.EtcdFile == "" && t.Etcd.ReadErr != nil {
		return etcdunit.OfFile("")
	}
	return t
}

// settingsInput collects the flags, the environment and the unit, from which confload resolves the settings.
func (r resolver) settingsInput(t *etcdunit.Target, o settings.Options) confload.Input {
	provisional := r.loader.hostConfig != nil && r.loader.hostConfig.Provisional
	conf := cmp.Or(r.loader.hostConfig, r.loader.unitConfig)
	return confload.Input{Options: o, Env: r.in.env, Root: r.in.hostRoot, Unit: t, Config: conf, Logf: r.term.warnf, Provisional: provisional}
}

// dryRunSettings returns the settings that the next start of etcd would use, for a command that
// does not start etcd.
func (r resolver) dryRunSettings(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	return r.startSettings(ctx, r.settingsInput(t, r.in.options), confload.DryRun)
}

// settingsWithBootstrapPermit returns the settings of a start, including the --new that setup has recorded for it.
func (r resolver) settingsWithBootstrapPermit(ctx context.Context, t *etcdunit.Target, purpose confload.Purpose) (settings.Settings, error) {
	in := r.settingsInput(t, r.in.options)
	in.UseBootstrapPermit = true
	return r.startSettings(ctx, in, purpose)
}

// startSettings resolves the settings, and adds those that apply only to the start of a unit. On a
// configured host, the generator arranges for elastic-etcd promote to run after that start, so the
// host can join as a learner.
func (r resolver) startSettings(ctx context.Context, in confload.Input, purpose confload.Purpose) (settings.Settings, error) {
	t := in.Unit
	t.Etcd.WrapperPassesEnv = r.in.options.WrapperPassesEnv
	s, err := confload.Resolve(ctx, in, purpose)
	s.Policy.Promotes = r.loader.hostConfig != nil
	conf, _ := conffile.Read(r.in.hostRoot)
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
func (r resolver) observerSettings(ctx context.Context, o settings.Options) (settings.Settings, error) {
	t, err := r.etcdUnit(ctx)
	if err != nil {
		return settings.Settings{}, err
	}
	defer t.Close()
	return confload.Resolve(ctx, r.settingsInput(t, o), confload.Observer)
}

// nextStart implements host.Host.NextStart. It rereads the configuration, which may have changed since
// this process started. On a host without a configuration, it assumes that the unit uses the same
// flags as this command.
func (r resolver) nextStart(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
	conf, err := conffile.Read(r.in.hostRoot)
	switch {
	case r.loader.hostConfig == nil || conf == nil:
		return r.startSettings(ctx, r.settingsInput(t.AtNextStart(nil), r.in.options.WithoutDeadAfter()), confload.DryRun)
	case err != nil:
		return settings.Settings{}, fmt.Errorf("%w: %s", host.ErrMistakes, format.OneLine(err))
	}
	if err := t.CheckLoadable(conf); err != nil {
		return settings.Settings{}, fmt.Errorf("%w: %w", host.ErrMistakes, err)
	}
	if r.proposed != nil {
		conf.Cluster.Values = r.proposed
	}
	next := t.AtNextStart(conf)
	s, err := configuredSettings(ctx, conf, next, variablesOfUnit(next, conf))
	return s, cmp.Or(next.CheckEnvironment(), conf.Locate(err))
}

// nextStartWith returns a nextStart that takes these values for the cluster's settings.
func (r resolver) nextStartWith(values clusterconf.Values) host.NextStartFunc {
	r.proposed = values
	return r.nextStart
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
	a := newApp(input{hostRoot: conf.Root, env: env}, nil, nil)
	flags := a.root().Flags
	if err := setDefaults(flags); err != nil {
		return settings.Settings{}, err
	}
	if err := a.loader.useConfig(conf, flags); err != nil {
		return settings.Settings{}, err
	}
	a.in.options.Fleet.Draft = conf.Secret
	return a.resolver.dryRunSettings(ctx, t)
}

// A role resolves the settings with which a command acts, for example as a member or as an observer.
type role func(context.Context, *etcdunit.Target) (settings.Settings, error)

// asObserver returns the role for a command that can run on any host that reaches the cluster. Unless
// needsData is set, the command continues if the user is not allowed to read the data directory.
func (r resolver) asObserver(needsData bool) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		s, err := confload.Resolve(ctx, r.settingsInput(t, r.in.options.WithoutDeadAfter()), confload.Observer)
		s.Etcd = etcdbin.Source{Given: true} // the version of this host's etcd does not matter
		s.SkipsDeniedData, s.FindsSuccessor = !needsData, true
		return s, err
	}
}

// asMember returns the role for a command that acts for this host's member while its etcd is running.
func (r resolver) asMember(o settings.Options) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		return confload.Resolve(ctx, r.settingsInput(t, o), confload.Member)
	}
}

// asMemberInUnit is asMember for a command that restarts etcd. It fails with errNoUnit if etcd does
// not run in a systemd unit.
func (r resolver) asMemberInUnit(errNoUnit error) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		if t.Manager == nil {
			return settings.Settings{}, errNoUnit
		}
		return r.asMember(r.in.options.WithoutDeadAfter())(ctx, t)
	}
}

// asNextStart returns the role for a command that prepares the data for the next start of etcd. It
// resolves the settings of that start, and lets the function adjust change them.
func (r resolver) asNextStart(adjust func(*settings.Settings)) role {
	return func(ctx context.Context, t *etcdunit.Target) (settings.Settings, error) {
		s, err := r.dryRunSettings(ctx, t)
		if err == nil {
			adjust(&s)
		}
		return s, err
	}
}
