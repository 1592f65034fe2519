package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/format"
)

// dropUntrustedEnv rejects or drops the variables that a user other than root could have set for a
// process of root.
func (a *app) dropUntrustedEnv(ctx context.Context) (err error) {
	a.env, err = etcdunit.DropUntrustedEnv(ctx, a.env)
	return err
}

// withEnv wraps a command that reads variables, but not the configuration of the host.
func (a *app) withEnv(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if err := a.dropUntrustedEnv(ctx); err != nil {
			return err
		}
		a.showTypos(nil)
		return action(ctx, c)
	}
}

// withReadableConfig wraps a command that changes neither members nor data. It goes on without the
// configuration files that the user cannot read.
func (a *app) withReadableConfig(action cli.ActionFunc) cli.ActionFunc {
	return a.withConfig(action, false)
}

// withWholeConfig wraps a command that may change members or data, and so must not run on a part of
// the configuration.
func (a *app) withWholeConfig(action cli.ActionFunc) cli.ActionFunc {
	return a.withConfig(action, true)
}

// withConfig runs a command with the configuration of this host, if that applies to it.
func (a *app) withConfig(action cli.ActionFunc, changes bool) cli.ActionFunc {
	return a.withEnv(func(ctx context.Context, c *cli.Command) error {
		conf, err := a.readConfig(changes)
		switch {
		case err != nil:
			return err
		case conf == nil:
			return action(ctx, c)
		}
		a.showMistakes(conf)
		if err = a.useConfig(conf, slices.Concat(c.Root().Flags, c.Flags)); err == nil {
			err = action(ctx, c)
		}
		return conf.Locate(err)
	})
}

// readConfig returns the configuration that applies to this command line, nil if there is none.
func (a *app) readConfig(changes bool) (*conffile.Config, error) {
	switch use := a.common.config; {
	case use != "yes" && use != "no":
		return nil, exit.Usagef("--config=%s is not yes or no", use)
	case use == "no" || a.ignoresConfig:
		return nil, nil
	}
	conf, err := conffile.Read(a.hostRoot)
	switch {
	case conf == nil || !a.isAboutHost(conf):
		return nil, nil
	case err != nil && (changes || !conffile.OnlyUnreadable(err)):
		return nil, exit.Refused(fmt.Errorf("this host's configuration has mistakes, which elastic-etcd check-config lists: %s", format.OneLine(err)))
	case err != nil:
		a.complain("part of the configuration was not read: " + format.OneLine(err) + ": run this as root, or pass the settings as flags")
	}
	conf.UnitGiven, conf.ForChange = a.common.unitGiven, changes
	return conf, nil
}

// isAboutHost reports whether the command line is about the etcd of this host. It is not if it
// names another unit, or if it names a cluster and no unit.
func (a *app) isAboutHost(conf *conffile.Config) bool {
	if a.common.unitGiven {
		return a.common.unit == conf.Unit
	}
	return !a.options.Given.Source
}

// useConfig gives the flags that are not set yet their values from the configuration. It does so
// by adding variables behind those of the environment, so the order is: flag, environment, kernel
// command line, files. A source on the command line replaces all those of the configuration.
func (a *app) useConfig(conf *conffile.Config, flags []cli.Flag) error {
	conf.Overridden = help.FlagNames(slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool { return !f.IsSet() }))
	configured := conf.Variables()
	if a.options.Given.Source {
		sources := help.Variables(&cli.Command{Flags: slices.Concat(new(app).sourceFlags(), new(app).etcd3Flags())})
		sources = append(sources, environ.OfFlag("hosts"))
		configured = slices.DeleteFunc(configured, func(kv string) bool {
			name, _, _ := strings.Cut(kv, "=")
			return slices.Contains(sources, name)
		})
	}
	a.host, a.env = conf, slices.Concat(a.env, configured)
	return readVariables(flags)
}

// showMistakes prints the settings that have no effect. Otherwise a command might only report that
// a setting is missing, although the user has written it with a typo.
func (a *app) showMistakes(conf *conffile.Config) {
	for _, f := range conf.Mistakes(nil, knownNames()) {
		if conffile.Misleads(f) {
			a.complain(f.String())
		}
	}
}

func (a *app) showTypos(conf *conffile.Config) {
	for _, message := range conffile.Typos(a.env, conf, variables) {
		a.complain(message)
	}
}

// variables returns the names of all variables of elastic-etcd.
func variables() []string {
	return append([]string{environ.Password, environ.DiscoverySecret}, help.Variables(new(app).root())...)
}

// knownNames returns the names that the configuration of a host may use.
func knownNames() conffile.Names {
	a := new(app)
	return conffile.Names{Variables: variables(), KernelFlags: help.FlagNames(slices.Concat(a.decisionFlags(), a.loggingFlags(), applyCommand(a).Flags))}
}
