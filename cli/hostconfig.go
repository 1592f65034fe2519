package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v3"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/environ"
	"github.com/sttts/elastic-etcd/internal/exit"
	"github.com/sttts/elastic-etcd/internal/format"
)

// hostConfig is the configuration of this host, as the generator reads it: the default
// of the flags that an admin does not type.
type hostConfig struct {
	root    string // "" = /
	files   generator.Config
	kernel  generator.Cmdline
	unit    string
	named   bool // the command line names the unit, too
	changes bool // the command may change the membership, or data
	// typed reports whether the command line or the environment sets a flag; nil = never.
	typed func(flag string) bool
}

// configFlag is a flag of every command that reads the configuration of the host.
func (a *app) configFlag() cli.Flag {
	return &cli.StringFlag{Name: "config", Value: "yes", Usage: "`yes|no`: read the defaults of all flags from the configuration of this host", Sources: a.variable("config")}
}

// unitFlag is a flag of the commands for a host whose etcd runs in a unit.
func (a *app) unitFlag() cli.Flag {
	return &cli.StringFlag{Name: "unit", Usage: "`unit` that runs etcd: its settings are the defaults of the flags", Sources: a.variable("unit")}
}

// reading wraps a command that changes nothing. It works without files that the user
// cannot read.
func (a *app) reading(action cli.ActionFunc) cli.ActionFunc { return a.configured(action, false) }

// changing wraps a command that needs the whole configuration.
func (a *app) changing(action cli.ActionFunc) cli.ActionFunc { return a.configured(action, true) }

// configured runs a command with the configuration of this host. It runs the same
// command line again, with variables behind those of the environment. So all flags get
// them in one way, and the order is: flag, environment, kernel command line, files.
func (a *app) configured(action cli.ActionFunc, changes bool) cli.ActionFunc {
	if a.host != nil { // this is the second run
		return action
	}
	return a.believing(func(ctx context.Context, c *cli.Command) error {
		h, err := a.hostConfig(c, changes)
		if err != nil {
			return err
		}
		if h == nil {
			return action(ctx, c)
		}
		a.showMistakes(h)
		b := *a
		b.host, b.env = h, slices.Concat(a.env, h.variables(sourceGiven(c)))
		return h.located(b.root().Run(fresh{ctx}, multiCall(a.args)))
	})
}

// showMistakes prints the settings that have no effect. Without them, a command may only
// say that a setting is missing.
func (a *app) showMistakes(h *hostConfig) {
	for _, f := range h.mistakes(nil) {
		if misleads(f) {
			fmt.Fprintf(a.stderr, "elastic-etcd: %s\n", f)
		}
	}
}

// fresh is a context for another command line: the flag library keeps the command that
// runs in its context.
type fresh struct{ context.Context }

// Value returns nothing.
func (fresh) Value(any) any { return nil }

// hostConfig returns the configuration that applies to a command line, nil if there is
// none.
func (a *app) hostConfig(c *cli.Command, changes bool) (*hostConfig, error) {
	switch use := c.String("config"); {
	case use != "yes" && use != "no":
		return nil, exit.Usagef("--config=%s is not yes or no", use)
	case use == "no" || c.String("observation") != "" || c.Bool("no-block"): // --no-block is for units, which have variables
		return nil, nil
	}
	h, err := readHostConfig(a.hostRoot)
	switch {
	case h == nil || !h.concerns(c):
		return nil, nil
	case err != nil && (changes || !onlyUnreadable(err)):
		return nil, exit.Refused(fmt.Errorf("the configuration of this host has mistakes, and elastic-etcd check-config lists them: %s", format.OneLine(err)))
	case err != nil:
		fmt.Fprintf(a.stderr, "elastic-etcd: not read: %s: run this as root, or give the flags\n", format.Printable(format.OneLine(err)))
	}
	h.named, h.changes, h.typed = c.IsSet("unit"), changes, c.IsSet
	return h, nil
}

// readHostConfig reads the configuration below a root directory. It returns nil if there
// is none, or if the kernel command line switches it off.
func readHostConfig(root string) (*hostConfig, error) {
	h := &hostConfig{root: root}
	var lineErr, fileErr error
	h.kernel, lineErr = generator.ReadCmdline(root)
	if errors.Is(lineErr, fs.ErrNotExist) {
		lineErr = nil
	}
	h.files, fileErr = generator.ReadConfig(root)
	h.unit, _ = generator.UnitOf(h.files, h.kernel)
	err := errors.Join(lineErr, fileErr)
	if h.kernel.Off || err == nil && !h.files.Configured() && !h.kernel.Configures() {
		return nil, nil
	}
	return h, err
}

// concerns reports whether a command line is about the etcd of this host. With another
// unit, or another cluster and no unit, it is not.
func (h *hostConfig) concerns(c *cli.Command) bool {
	if c.IsSet("unit") {
		return c.String("unit") == h.unit
	}
	return !sourceGiven(c)
}

// sourceGiven reports whether the command line or the environment says where the
// cluster is.
func sourceGiven(c *cli.Command) bool {
	return c.IsSet("endpoints") || slices.ContainsFunc(readers(), func(r reader) bool { return c.IsSet(r.flag) })
}

// variables returns the configuration as variables of elastic-etcd, the most important
// first. Those of etcd come with the unit.
func (h *hostConfig) variables(withoutSources bool) environ.Vars {
	all := environ.Vars{environ.Prefix + "UNIT=" + h.unit}
	for _, flag := range slices.Backward(h.kernel.Flags) {
		name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		all = append(all, environ.Prefix+environ.Capitals(name)+"="+value)
	}
	for _, l := range slices.Backward(h.files.Lines) {
		if strings.HasPrefix(l.Name, environ.Prefix) {
			all = append(all, l.Name+"="+l.Value)
		}
	}
	if withoutSources {
		all = slices.DeleteFunc(all, isSource)
	}
	return all
}

// isSource reports whether a variable says where the cluster is, or how to ask there.
func isSource(kv string) bool {
	name, _, _ := strings.Cut(kv, "=")
	a := &app{}
	return slices.ContainsFunc(slices.Concat(a.sourceFlags(), a.etcd3Flags()), func(f cli.Flag) bool { return variableOf(f) == name })
}

// wired returns the unit as it is once systemd has read the configuration.
func (h *hostConfig) wired(u generator.Unit) generator.Unit {
	for _, file := range h.files.Files {
		if file = filepath.Join("/", h.root, file); !slices.Contains(u.EnvironmentFiles, file) {
			u.EnvironmentFiles = append(slices.Clip(u.EnvironmentFiles), file)
		}
	}
	return u
}

// target returns the configured unit. Without systemd, the files say what the unit would
// set. A command that changes nothing does not need the unit either.
func (h *hostConfig) target(ctx context.Context) (*target, error) {
	t := &target{name: h.unit}
	if h.root == "" {
		if err := t.ask(ctx); err != nil && (h.named || h.changes && systemdRuns()) {
			t.close()
			return nil, exit.Unexpected(err)
		}
		t.unasked = t.manager == nil && systemdRuns()
	}
	if t.manager == nil {
		t.name = ""
	}
	t.unit = h.wired(t.unit)
	return t, nil
}

// onlyUnreadable reports whether all errors are files that this user cannot read.
func onlyUnreadable(err error) bool {
	return !slices.ContainsFunc(each(err), func(err error) bool { return !errors.Is(err, fs.ErrPermission) })
}

// each returns the errors that errors.Join joined.
func each(err error) []error {
	joined, is := err.(interface{ Unwrap() []error })
	switch {
	case err == nil:
		return nil
	case !is:
		return []error{err}
	}
	var all []error
	for _, err := range joined.Unwrap() {
		all = append(all, each(err)...)
	}
	return all
}
