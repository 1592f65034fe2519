package conffile

// On a host whose etcd runs apply as a hook, the flags of that hook are a part of the configuration, and often all of it.

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/state/statedir"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/exit"
)

// hook holds the settings that etcd's unit passes to its hook.
type hook struct {
	flags       environ.Vars
	environment environ.Vars
	isOfScript  bool
}

// HookedUnits returns the units of this host that have a hook.
func HookedUnits(root string) (units []string) {
	for _, c := range hookedAmong(root, candidatesForHook(root)) {
		units = append(units, c.Unit)
	}
	return units
}

// candidatesForHook includes the usual unit, so that its hook is found before its first start.
func candidatesForHook(root string) []string {
	units := append(statedir.HookedUnits(root), generator.DefaultUnit)
	slices.Sort(units)
	return slices.Compact(units)
}

func hookedAmong(root string, units []string) (hooked []*Config) {
	for _, unit := range units {
		if h := readHook(root, unit); h != nil {
			c := InHook(root, unit)
			c.hook = h
			hooked = append(hooked, c)
		}
	}
	return hooked
}

// InHook returns the configuration for a hook on a host without configuration files. The hook has its flags and
// variables already, so the result adds only the cluster's settings.
func InHook(root, unit string) *Config {
	return &Config{Root: root, Unit: unit, Cluster: readCluster(root, unit), hook: &hook{}}
}

// HasHook reports whether etcd's unit runs apply as a hook. c may be nil.
func (c *Config) HasHook() bool { return c != nil && c.hook != nil }

// WithoutHook returns what the files and the kernel command line say, or nil if the hook is the whole configuration.
func (c *Config) WithoutHook() *Config {
	if !c.installed {
		return nil
	}

	rest := *c
	rest.hook = nil
	return &rest
}

// source says where the configuration is.
func (c *Config) source() string {
	if len(c.files.Files) == 0 && c.HasHook() {
		return "hook"
	}
	return cmp.Or(strings.Join(c.files.Files, ", "), "kernel command line")
}

// addHook spares a host without a hook the request to systemd. The unit's own commands need none either.
func (c *Config) addHook() {
	_, missing := os.Lstat(filepath.Join("/", c.Root, generator.DropInPath("/run/systemd/generator", c.Unit, generator.HookConfigName)))
	hasTrace := missing == nil || statedir.HookFileOf(c.Root, c.Unit).Exists()
	if hasTrace && generator.OwnUnit() != c.Unit {
		c.hook = readHook(c.Root, c.Unit)
	}
}

// readHook returns the settings of a unit's hook, or nil if it has none. If systemd cannot be asked, the record of the last
// start is all that is known.
func readHook(root, unit string) *hook {
	if generator.CheckUnit(unit) != nil {
		return nil
	}

	var h *hook
	record, err := statedir.HookFileOf(root, unit).Read()
	if err == nil {
		h = &hook{flags: record.Variables}
	}
	if root == "" && generator.Booted() {
		if u, err := loadUnit(unit); err == nil {
			h = currentHook(u, record)
		}
	}

	if h != nil {
		copies := HookCopies{Root: root, Unit: unit}
		h.flags = copies.replace(h.flags, record.Variables)
		h.environment = copies.replace(h.environment, h.environment)
	}
	return h
}

func loadUnit(name string) (generator.Unit, error) {
	ctx := context.Background() // the requests have their own timeouts
	m, err := generator.Connect(ctx)
	if err != nil {
		return generator.Unit{}, err
	}
	defer m.Close()
	return m.Unit(ctx, name)
}

// currentHook returns the settings that the hook would get at the next start, or nil if the unit has no hook any more.
//
// The record is preferred, because only a start shows what a script passes, or a variable from a file that an earlier
// command writes. A line that the operator has edited since then is read from the unit.
func currentHook(u generator.Unit, record statedir.Hook) *hook {
	isRecorded := func(command []string) bool { return slices.Equal(command, record.Command) }
	isSameScript := func(command []string) bool {
		return len(command) > 0 && len(record.Command) > 0 && command[0] == record.Command[0] && !slices.Equal(command, u.Decision)
	}
	process := u.OnlyRoots().Process()

	h := &hook{flags: record.Variables, environment: ownVariables(process.Environ), isOfScript: len(u.Decision) == 0}
	switch {
	case u.HasWiring():
		return nil
	case slices.ContainsFunc(u.Prelude, isRecorded):
	case (u.HasHook() || u.IgnoresRefusal) && slices.Contains(u.Decision, "apply"):
		var args []string
		for _, word := range u.Decision[1:] {
			args = append(args, process.Expand(word)...)
		}
		inUnit := func(_, path string) string { return u.Path(path) }
		h.flags = mapFiles(ParseHookFlags(args).Variables(), inUnit)
	case !slices.ContainsFunc(u.Prelude, isSameScript):
		return nil
	}

	return h
}

// ownVariables returns the variables of a unit that elastic-etcd reads. A proxy is meant for etcd or its container engine.
func ownVariables(all map[string]string) (own environ.Vars) {
	for name, value := range all {
		if strings.HasPrefix(name, environ.Prefix) || environ.IsBucketSetting(name) {
			own = append(own, name+"="+value)
		}
	}
	slices.Sort(own)
	return own
}

// RecordHook saves how the unit u has run this process, whose flags and environment are given.
func RecordHook(root string, u generator.Unit, flags HookFlags, env environ.Vars) error {
	record := statedir.Hook{Command: u.Current, Variables: flags.Variables()}
	if record.Command == nil {
		record.Command = u.Decision
	}

	hasPassword := slices.ContainsFunc(flags, HookFlag.HasPassword)
	ofUnit := u.Process().Environ
	for _, variable := range env {
		name, value, _ := strings.Cut(variable, "=")
		isFromScript := strings.HasPrefix(name, environ.Prefix) && ofUnit[name] != value
		if isFromScript {
			record.Variables = append(record.Variables, variable)
			hasPassword = hasPassword || strings.HasSuffix(name, "_PASSWORD") || strings.HasSuffix(name, "_USER")
		}
	}

	record.Variables = withAbsoluteFiles(record.Variables)
	return statedir.HookFileOf(root, u.Name).Save(record, hasPassword)
}

// CheckHookFlags returns an error if the hook has a flag that apply would reject. known are the variables of the global options.
func (c *Config) CheckHookFlags(known []string) error {
	if c.hook == nil || c.hook.isOfScript { // a script may export any variable
		return nil
	}

	for _, flag := range []string{"runtime-dir", "env-file", "standby", "metrics-dir"} { // those of apply itself
		known = append(known, environ.OfFlag(flag))
	}

	flags, _ := c.hookLayers()
	for _, variable := range flags.Vars {
		name, _, _ := strings.Cut(variable, "=")
		if !slices.Contains(known, name) {
			flag := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, environ.Prefix), "_", "-"))
			return exit.Usagef("the hook of %s has --%s, which is no flag of elastic-etcd apply, so etcd would not start", c.Unit, flag)
		}
	}
	return nil
}

// hookLayers returns the layers that rank above and below the configuration files.
func (c *Config) hookLayers() (flags, environment Layer) {
	flags = Layer{Origin: FromHook, PassedBySystemd: true}
	environment = Layer{Origin: FromUnit, PassedBySystemd: true}
	if c.hook == nil {
		return flags, environment
	}

	flags.Vars = slices.Clone(c.hook.flags)
	environment.Vars = slices.DeleteFunc(slices.Clone(c.hook.environment), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return c.sets(name) // the unit loads the files too, and their value may yield to the cluster's
	})
	return flags, environment
}
