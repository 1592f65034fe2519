package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
	"github.com/sttts/elastic-etcd/internal/help"
	"github.com/sttts/elastic-etcd/internal/hostconf"
	"github.com/sttts/elastic-etcd/internal/target"
)

// dropUntrustedEnv leaves only the variables that root may obey.
func (a *app) dropUntrustedEnv(ctx context.Context) (err error) {
	a.env, err = target.DropUntrustedEnv(ctx, a.env)
	return err
}

// trusting wraps a command that obeys variables, but does not read the configuration of the host.
func (a *app) trusting(action cli.ActionFunc) cli.ActionFunc {
	return func(ctx context.Context, c *cli.Command) error {
		if err := a.dropUntrustedEnv(ctx); err != nil {
			return err
		}
		a.showTypos(nil)
		return action(ctx, c)
	}
}

// reading wraps a command that changes nothing. It works without files that the user
// cannot read.
func (a *app) reading(action cli.ActionFunc) cli.ActionFunc { return a.configured(action, false) }

// changing wraps a command that needs the whole configuration.
func (a *app) changing(action cli.ActionFunc) cli.ActionFunc { return a.configured(action, true) }

// configured runs a command with the configuration of this host, if that applies to it.
func (a *app) configured(action cli.ActionFunc, changes bool) cli.ActionFunc {
	return a.trusting(func(ctx context.Context, c *cli.Command) error {
		h, err := a.readConfig(changes)
		switch {
		case err != nil:
			return err
		case h == nil:
			return action(ctx, c)
		}
		a.showMistakes(h)
		if err = a.useConfig(h, slices.Concat(c.Root().Flags, c.Flags)); err == nil {
			err = action(ctx, c)
		}
		return h.Locate(err)
	})
}

// readConfig returns the configuration that applies to this command line, nil if there is none.
func (a *app) readConfig(changes bool) (*hostconf.Config, error) {
	switch use := a.common.config; {
	case use != "yes" && use != "no":
		return nil, exit.Usagef("--config=%s is not yes or no", use)
	case use == "no" || a.ignoresConfig:
		return nil, nil
	}
	h, err := hostconf.Read(a.hostRoot)
	switch {
	case h == nil || !a.isAboutHost(h):
		return nil, nil
	case err != nil && (changes || !hostconf.OnlyUnreadable(err)):
		return nil, exit.Refused(fmt.Errorf("the configuration of this host has mistakes, and elastic-etcd check-config lists them: %s", format.OneLine(err)))
	case err != nil:
		a.complain("not read: " + format.OneLine(err) + ": run this as root, or give the flags")
	}
	h.UnitGiven, h.ForChange = a.common.unitGiven, changes
	return h, nil
}

// isAboutHost reports whether the command line is about the etcd of this host. With another
// unit, or another cluster and no unit, it is not.
func (a *app) isAboutHost(h *hostconf.Config) bool {
	if a.common.unitGiven {
		return a.common.unit == h.Unit
	}
	return !a.options.Given.Source
}

// useConfig gives the flags that are not set yet their values from the configuration. It does so
// by adding variables behind those of the environment, so the order is: flag, environment, kernel
// command line, files. A source on the command line replaces all those of the configuration.
func (a *app) useConfig(h *hostconf.Config, flags []cli.Flag) error {
	h.Overridden = help.FlagNames(slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool { return !f.IsSet() }))
	configured := h.Variables()
	if a.options.Given.Source {
		sources := help.Variables(&cli.Command{Flags: slices.Concat(new(app).sourceFlags(), new(app).etcd3Flags())})
		configured = slices.DeleteFunc(configured, func(kv string) bool {
			name, _, _ := strings.Cut(kv, "=")
			return slices.Contains(sources, name)
		})
	}
	a.host, a.env = h, slices.Concat(a.env, configured)
	return readVariables(flags)
}

// showMistakes prints the settings that have no effect. Without them, a command may only
// say that a setting is missing.
func (a *app) showMistakes(h *hostconf.Config) {
	for _, f := range h.Mistakes(nil, known()) {
		if hostconf.Misleads(f) {
			a.complain(f.String())
		}
	}
}

func (a *app) showTypos(h *hostconf.Config) {
	for _, message := range hostconf.Typos(a.env, h, variables) {
		a.complain(message)
	}
}

// variables returns the names of all variables of elastic-etcd.
func variables() []string {
	return append([]string{environ.Password, environ.DiscoverySecret}, help.Variables(new(app).root())...)
}

// known returns the names that the configuration of a host may use.
func known() hostconf.Names {
	a := new(app)
	return hostconf.Names{Variables: variables(), KernelFlags: help.FlagNames(slices.Concat(a.decisionFlags(), a.loggingFlags(), applyCommand(a).Flags))}
}
