package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/ops/host"
	"github.com/sttts/elastic-etcd/internal/ops/restart"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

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
	for _, f := range flags {
		if err := f.PreParse(); err != nil { // sets the default
			return settings.Settings{}, err
		}
	}
	if err := a.useConfig(conf, flags); err != nil {
		return settings.Settings{}, err
	}
	a.options.Fleet.Draft = conf.Secret
	return a.dryRunSettings(ctx, t)
}
