package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/confload"
	"github.com/sttts/elastic-etcd/internal/config/etcdunit"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/ui/help"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/format"
	"github.com/sttts/elastic-etcd/joiner"
)

// configLoader adds the host's configuration to the environment and the flags, before a command's action runs.
type configLoader struct {
	in   *input
	term *terminal
	// host returns the configuration. Only the first call reads it, until expire.
	host func() conffile.Host
	// merged are the layers from which the options and the environment come, or nil if no configuration is among them.
	merged  *confload.Layers
	origins map[string]conffile.Origin // of the global options, once they are merged
	// hostConfig is nil until useConfig has applied it, and always for apply.
	hostConfig *conffile.Config
	// ignoresConfig is set by a command that gets all its settings from elsewhere, and so must not
	// read the host's configuration.
	ignoresConfig bool
}

func newConfigLoader(in *input, term *terminal) *configLoader {
	l := &configLoader{in: in, term: term}
	l.expire()
	return l
}

// expire makes the next use of the configuration read it again.
func (l *configLoader) expire() {
	l.host = sync.OnceValue(func() conffile.Host { return conffile.ReadHost(l.in.hostRoot) })
}

// readAgain is for a command that has waited, and is about to write the configuration.
func (l *configLoader) readAgain() conffile.Host {
	l.expire()
	return l.host()
}

// dropUntrustedEnv protects a process that runs as root. It rejects or drops the variables that another user could have
// set. It starts from the variables of the process, and not from l.in.env, to which an earlier attempt of apply --retry
// may have added the cluster's settings.
func (l *configLoader) dropUntrustedEnv(ctx context.Context) (err error) {
	l.in.env, err = etcdunit.DropUntrustedEnv(ctx, l.layers().Env.Vars)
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
		conf, err := l.chooseConfig(mayChange)
		if conf != nil && l.namesOtherMember(ctx, conf) {
			conf = conf.WithoutHook()
		}

		switch {
		case err != nil:
			return err
		case conf == nil:
			return l.askForUnit(func() error { return action(ctx, c) })
		}

		l.showMistakes(conf)
		if err = l.useConfig(conf, c); err == nil {
			err = action(ctx, c)
		}

		// Only root may read a configuration that has a token.
		if exit.Code(err) == joiner.ExitNotConfigured && errors.Is(l.host().For(l.in.unit).Err, fs.ErrPermission) {
			return exit.With(joiner.ExitNotConfigured, errors.New("this user may not read the host's configuration")).
				WithHintf("run this as root")
		}
		return conf.Locate(err)
	})
}

// chooseConfig returns the configuration that applies to this command line, nil if there is none.
func (l *configLoader) chooseConfig(mayChange bool) (*conffile.Config, error) {
	switch use := l.in.config; {
	case use != "yes" && use != "no":
		return nil, exit.Usagef("--config=%s is not yes or no", use)
	case use == "no" || l.ignoresConfig:
		return nil, nil
	}

	if !l.in.unitGiven && l.in.options.Given.Source { // the command is about another cluster
		return nil, nil
	}

	ofUnit := l.host().For(l.in.unit)
	conf, err := ofUnit.Config, ofUnit.Err
	isAboutOtherUnit := conf != nil && l.in.unitGiven && l.in.unit != conf.Unit
	if conf == nil || isAboutOtherUnit { // any mistake is in files that the command does not use
		return nil, nil
	}

	tolerable := err != nil && !mayChange && conffile.OnlyUnreadable(err)
	switch {
	case err != nil && !tolerable:
		return nil, exit.Refused(fmt.Errorf("this host's configuration has mistakes, which elastic-etcd check-config lists: %s", format.OneLine(err)))
	case err != nil:
		l.term.printMessage("part of the configuration was not read: " + format.OneLine(err) + ": run this as root, or pass the settings as flags")
	}

	conf.UnitGiven = l.in.unitGiven
	conf.ForChange = mayChange
	return conf, nil
}

// namesOtherMember reports whether the command line is about another etcd than that of the unit, as in the test of a
// backup. Another data directory alone does not show that: it may be mistyped, or be where the data is to move.
func (l *configLoader) namesOtherMember(ctx context.Context, conf *conffile.Config) bool {
	given := l.in.options
	if l.in.unitGiven || !given.Given.Name || !given.Given.DataDir {
		return false
	}

	t, err := etcdunit.Configured(ctx, conf)
	if err != nil { // the command reports that
		return false
	}
	defer t.Close()

	etcd, ofHook := t.Current().Etcd, conf.Variables()
	name := cmp.Or(ofHook.Get(environ.OfFlag("name")), etcd.Get("name"))
	dataDir := cmp.Or(ofHook.Get(environ.OfFlag("data-dir")), etcd.Path("data-dir"))
	givenDir, _ := filepath.Abs(given.DataDir) // without a working directory, the command fails later
	return given.Name != name && givenDir != filepath.Clean(dataDir)
}

// askForUnit runs a command, and changes its hint if it has found no settings because several units have a hook.
func (l *configLoader) askForUnit(run func() error) error {
	var units []string
	isSpecific := l.in.unitGiven || l.in.options.Given.Source
	if !isSpecific && len(hookstate.HookedUnits(l.in.hostRoot)) > 0 { // now, because the command's sandbox hides the records
		units = conffile.HookedUnits(l.in.hostRoot)
	}

	err := run()
	lacksSettings := exit.Code(err) == joiner.ExitNotConfigured || exit.Code(err) == exit.CodeUsage
	if !lacksSettings || len(units) < 2 {
		return err
	}

	if exit.Code(err) == joiner.ExitNotConfigured {
		err = exit.With(joiner.ExitNotConfigured, errors.New("no unit is named"))
	}
	return exit.Errorf("%w", err).
		WithHintf("several units of this host run elastic-etcd: pass --unit=%s", strings.Join(units, " or --unit="))
}

// useConfig merges the configuration into the global options and the environment. The command's own flags then read their
// variables from that environment.
func (l *configLoader) useConfig(conf *conffile.Config, c *cli.Command) error {
	conf.Overridden = namesOfSet(slices.Concat(c.Root().Flags, c.Flags))
	l.hostConfig = conf

	if err := l.merge(conf, c, confload.Layers.Merge); err != nil {
		return err
	}
	return readVariables(c.Flags)
}

// merge replaces the options and the environment with those that result from conf and the command's own layers.
func (l *configLoader) merge(conf *conffile.Config, c *cli.Command, how func(confload.Layers) (confload.Values, error)) error {
	layers := l.layers()
	layers.Flags.Set = namesOfSet(c.Root().Flags)
	layers.Config = conf
	values, err := how(layers)

	l.merged = &layers
	l.origins = values.Origins
	l.in.options = values.Options
	l.in.env = values.Env
	return err
}

// layers returns the sources of this command's options.
func (l *configLoader) layers() confload.Layers {
	if l.merged != nil {
		return *l.merged
	}
	return confload.Layers{
		Root:  l.in.hostRoot,
		Flags: confload.Flags{Options: l.in.options},
		Env:   conffile.Layer{Origin: conffile.FromCommand, Vars: l.in.env},
	}
}

// isSet reports whether any layer sets a flag. For a global flag, c knows only the command line and the environment.
func (l *configLoader) isSet(c *cli.Command, flag string) bool {
	_, hasOrigin := l.origins[flag]
	return hasOrigin || c.IsSet(flag)
}

func namesOfSet(flags []cli.Flag) []string {
	return help.FlagNames(filter.Keep(flags, func(f cli.Flag) bool { return f.IsSet() }))
}

// useInUnit takes the place of useConfig for apply, which gets most of the configuration from systemd. A waiting host calls
// it again whenever the cluster's settings have changed.
func (l *configLoader) useInUnit(conf *conffile.Config, c *cli.Command) error {
	if conf == nil {
		return nil
	}
	return l.merge(conf, c, confload.Layers.MergeInUnit)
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
