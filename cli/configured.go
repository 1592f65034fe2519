package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// configLoader adds the host's configuration to the environment and the flags, before a command's action runs.
type configLoader struct {
	in   *input
	term *terminal
	// hostConfig is nil until useConfig has applied it.
	hostConfig *conffile.Config
	// unitConfig is set instead by useClusterSettings, along with the state before its first call.
	unitConfig *conffile.Config
	ownEnv     environ.Vars
	unsetFlags []cli.Flag
	// ignoresConfig is set by a command that gets all its settings from elsewhere, and so must not
	// read the host's configuration.
	ignoresConfig bool
}

// dropUntrustedEnv protects a process that runs as root. It rejects or drops the variables that
// another user could have set.
func (l *configLoader) dropUntrustedEnv(ctx context.Context) (err error) {
	l.in.env, err = etcdunit.DropUntrustedEnv(ctx, l.in.env)
	return err
}

// withEnv wraps a command that reads variables, but not the configuration of the host.
func (l *configLoader) withEnv(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if err := l.dropUntrustedEnv(ctx); err != nil {
			return err
		}
		l.showTypos(nil)
		return action(ctx, c)
	}
}

// withReadableConfig wraps a command that changes neither the membership nor etcd's data. The command
// runs even if the user cannot read some of the configuration files.
func (l *configLoader) withReadableConfig(action cli.ActionFunc) cli.ActionFunc {
	return l.withConfig(action, false)
}

// withWholeConfig wraps a command that may change the membership or etcd's data, and therefore must
// not run with an incomplete configuration.
func (l *configLoader) withWholeConfig(action cli.ActionFunc) cli.ActionFunc {
	return l.withConfig(action, true)
}

// withConfig runs a command with this host's configuration, if the command line refers to this host's
// etcd. mayChange is set for a command that may change the membership or etcd's data.
func (l *configLoader) withConfig(action cli.ActionFunc, mayChange bool) cli.ActionFunc {
	return l.withEnv(func(ctx context.Context, c *cli.Command) error {
		conf, err := l.readConfig(mayChange)
		switch {
		case err != nil:
			return err
		case conf == nil:
			return action(ctx, c)
		}
		l.showMistakes(conf)
		if err = l.useConfig(conf, slices.Concat(c.Root().Flags, c.Flags)); err == nil {
			err = action(ctx, c)
		}
		return conf.Locate(err)
	})
}

// readConfig returns the configuration that applies to this command line, nil if there is none.
func (l *configLoader) readConfig(mayChange bool) (*conffile.Config, error) {
	switch use := l.in.config; {
	case use != "yes" && use != "no":
		return nil, exit.Usagef("--config=%s is not yes or no", use)
	case use == "no" || l.ignoresConfig:
		return nil, nil
	}
	conf, err := conffile.Read(l.in.hostRoot)
	if conf == nil || !l.isAboutHost(conf) {
		return nil, nil
	}
	tolerable := err != nil && !mayChange && conffile.OnlyUnreadable(err)
	switch {
	case err != nil && !tolerable:
		return nil, exit.Refused(fmt.Errorf("this host's configuration has mistakes, which elastic-etcd check-config lists: %s", format.OneLine(err)))
	case err != nil:
		l.term.printMessage("part of the configuration was not read: " + format.OneLine(err) + ": run this as root, or pass the settings as flags")
	}
	conf.UnitGiven, conf.ForChange = l.in.unitGiven, mayChange
	return conf, nil
}

// isAboutHost reports whether the command line is about the etcd of this host. The result is false if
// --unit names another unit, or if the command line has a discovery source but no --unit.
func (l *configLoader) isAboutHost(conf *conffile.Config) bool {
	if l.in.unitGiven {
		return l.in.unit == conf.Unit
	}
	return !l.in.options.Given.Source
}

// useConfig sets the flags that are still unset from the configuration. It appends the configuration's
// variables to those of the environment, so the precedence is: flag, environment, kernel command line,
// files. A discovery source on the command line replaces all the sources in the configuration.
func (l *configLoader) useConfig(conf *conffile.Config, flags []cli.Flag) error {
	conf.Overridden = help.FlagNames(slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool { return !f.IsSet() }))
	configured := conf.Variables()
	if l.in.options.Given.Source {
		b := blankApp().flags
		sources := help.Variables(&cli.Command{Flags: b.global(settings.SourceSection, settings.V3DiscoverySection)})
		sources = append(sources, environ.OfFlag("hosts"))
		configured = slices.DeleteFunc(configured, func(kv string) bool {
			name, _, _ := strings.Cut(kv, "=")
			return slices.Contains(sources, name)
		})
	}
	l.hostConfig, l.in.env = conf, slices.Concat(l.in.env, configured)
	return readVariables(flags)
}

// useClusterSettings adds the cluster's settings to the environment, and to the flags that the host leaves unset. It is for
// apply, which gets the rest of the configuration from systemd. A waiting host calls it again whenever they have changed.
func (l *configLoader) useClusterSettings(unit string, flags []cli.Flag) error {
	conf, _ := conffile.Read(l.in.hostRoot) // the generator reports mistakes
	if conf == nil || conf.Unit != unit {
		return nil
	}
	if l.unitConfig == nil {
		l.ownEnv = l.in.env
		l.unsetFlags = slices.DeleteFunc(slices.Clone(flags), cli.Flag.IsSet)
	}
	l.unitConfig = conf
	l.in.env = slices.Concat(l.ownEnv, conf.ClusterVariables())
	for _, f := range l.unsetFlags {
		flag := f.Names()[0]
		if s, isShared := clusterconf.Lookup(clusterconf.Name(environ.OfFlag(flag))); isShared {
			if err := f.Set(flag, cmp.Or(conf.Cluster.Values[s.Name], s.Default)); err != nil {
				return exit.Unexpected(err)
			}
		}
	}
	return nil
}

// showMistakes prints the settings that have no effect. Otherwise a command might only report that
// a setting is missing, although the user has written it with a typo.
func (l *configLoader) showMistakes(conf *conffile.Config) {
	for _, f := range conf.Mistakes(nil, knownNames()) {
		if conffile.IsMistakeOrTypo(f) {
			l.term.printMessage(f.String())
		}
	}
}

func (l *configLoader) showTypos(conf *conffile.Config) {
	for _, message := range conffile.Typos(l.in.env, conf, knownVariables) {
		l.term.printMessage(message)
	}
}

// knownVariables returns the names of all variables of elastic-etcd.
func knownVariables() []string {
	return append([]string{environ.Password, environ.DiscoverySecret}, help.Variables(blankApp().root())...)
}

// knownNames returns the names that the configuration of a host may use.
func knownNames() conffile.Names {
	a := blankApp()
	onKernelLine := slices.Concat(a.flags.decision(), a.flags.logging(), applyCommand(a).Flags)
	return conffile.Names{Variables: knownVariables(), KernelFlags: help.FlagNames(onKernelLine)}
}
