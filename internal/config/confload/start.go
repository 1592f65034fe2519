package confload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// ErrMistakes is wrapped by the error of NextStart if the generator would reject the configuration.
var ErrMistakes = errors.New("the configuration of this host has mistakes")

// ResolveStart is like Resolve, and adds the settings that apply only to the start of a unit.
func ResolveStart(ctx context.Context, in Input, purpose Purpose) (settings.Settings, error) {
	unit := in.Unit
	unit.Etcd.WrapperPassesEnv = in.Options.WrapperPassesEnv
	s, err := Resolve(ctx, in, purpose)

	// On a configured host, the generator has elastic-etcd promote run after the start, so the host can join as a learner.
	s.Policy.Promotes = in.Config != nil
	s.SyntaxErrors, s.StartWarnings = unit.SyntaxErrors(in.Installed)
	s.Installed = in.Installed
	s.StartWarnings = append(s.StartWarnings, s.Ignored...)
	s.LastStart = unit.StartRecord(s)
	return s, err
}

// NextStart returns the settings with which the unit would start etcd now. It changes nothing.
//
// It reloads the configuration, which may have changed since the command read it. If the unit has proposed values, they
// replace the cluster's layer. The command's flags and environment matter only if it uses no configuration.
func (l Layers) NextStart(ctx context.Context, unit *etcdunit.Target) (settings.Settings, error) {
	now := conffile.ReadHost(l.Root).For(unit.Name)
	conf := now.Config
	if l.Config == nil || conf == nil { // any mistake is in files that are not about this etcd
		return startLikeCommand(ctx, l, unit.NextWith(nil), conf)
	}

	if now.Err != nil {
		return settings.Settings{}, fmt.Errorf("%w: %s", ErrMistakes, format.OneLine(now.Err))
	}

	if err := unit.CheckLoadable(conf); err != nil {
		return settings.Settings{}, fmt.Errorf("%w: %w", ErrMistakes, err)
	}

	if unit.Proposed != nil {
		conf.Cluster.Propose(unit.Proposed)
	}

	next := unit.NextWith(conf)
	s, err := startAsConfigured(ctx, conf, next)
	return s, cmp.Or(next.CheckEnvironment(), conf.Locate(err))
}

// ConfiguredStart returns the settings of the next start with conf, which may be a draft.
func ConfiguredStart(ctx context.Context, conf *conffile.Config, unit *etcdunit.Target) (settings.Settings, error) {
	return startAsConfigured(ctx, conf, unit.NextWith(conf))
}

// startAsConfigured predicts a start without flags.
func startAsConfigured(ctx context.Context, conf *conffile.Config, unit *etcdunit.Start) (settings.Settings, error) {
	layers := Layers{Root: conf.Root, Flags: Flags{Options: settings.Defaults(conf.Root)}, Env: unitLayer(unit, conf), Config: conf}
	v, err := layers.Merge()
	if err = cmp.Or(checkHookFlags(conf, v.Options.Table(conf.Root)), err); err != nil {
		return settings.Settings{}, err
	}
	v.Options.Fleet.Draft = conf.Secret

	in := Input{Options: v.Options, Env: v.Env, Root: conf.Root, Unit: unit, Config: conf, Installed: conf}
	in.Provisional = conf.Provisional
	return ResolveStart(ctx, in, DryRun)
}

// startLikeCommand predicts a start that has the same options as the running command.
func startLikeCommand(ctx context.Context, command Layers, unit *etcdunit.Start, installed *conffile.Config) (settings.Settings, error) {
	v, err := command.Merge()
	if err != nil {
		return settings.Settings{}, err
	}

	in := Input{Options: v.Options.WithoutDeadAfter(), Env: v.Env, Root: command.Root, Unit: unit, Config: command.Config}
	in.Installed = installed
	return ResolveStart(ctx, in, DryRun)
}

// unitLayer returns the variables of elastic-etcd that root has set in etcd's unit. As in MergeInUnit, they rank below the
// layers that systemd passes, and above the cluster's settings.
func unitLayer(unit *etcdunit.Start, conf *conffile.Config) conffile.Layer {
	passed := conffile.Stack(filter.Keep(conf.Stack(), func(l conffile.Layer) bool { return l.PassedBySystemd })).Variables()
	process := unit.Unit.OnlyRoots().Process()

	layer := conffile.Layer{Origin: conffile.FromUnit}
	for name, value := range process.Environ {
		isInOwnFile := strings.Contains(process.Files[name], generator.ConfigName) // a draft may have dropped it
		if isInOwnFile || !strings.HasPrefix(name, environ.Prefix) {
			continue
		}
		if _, isPassed := passed.Lookup(name); !isPassed {
			layer.Vars = append(layer.Vars, name+"="+value)
		}
	}

	return layer
}
