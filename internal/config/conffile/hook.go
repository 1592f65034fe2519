package conffile

// This file reads the settings of a hook for commands other than the hook itself. A hook is "elastic-etcd apply" in a
// command that the operator has added to etcd's unit, such as ExecStartPre=. Its flags are a part of the host's
// configuration, and often all of it. They have two sources: the record, in which the hook has saved what it received
// at its last start, and the unit as systemd has loaded it now.
//
// The runner is the unit whose command runs apply: etcd's own, or a oneshot unit that it pulls in. Its prelude is the
// list of commands that run before etcd. The decision is the result of apply, which reaches etcd as a drop-in that
// sets and unsets ETCD_ variables.

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// hook holds the settings that etcd's unit passes to its hook.
type hook struct {
	flags       environ.Vars
	environment environ.Vars
	args        []string        // of apply, if they were read from the unit
	isOfScript  bool            // the unit does not call apply directly, so its flags are known only from the record
	wrapper     string          // see HookWrapper
	oneshot     string          // the unit that runs it, unless that is etcd's
	scope       hookstate.Scope // which timers it starts; "" unless the timers work for its unit
	otherOwner  string          // the unit for which the timers work instead, if any
}

// HookedUnits returns the units of this host that have a hook.
func HookedUnits(root string) (units []string) {
	for _, c := range hookedAmong(root, candidatesForHook(root)) {
		units = append(units, c.Unit)
	}
	return units
}

// candidatesForHook returns the units that have the record of a hook. It adds etcd.service, so that a hook there is
// found before its first start.
func candidatesForHook(root string) []string {
	units := append(hookstate.HookedUnits(root), generator.DefaultUnit)
	slices.Sort(units)
	return slices.Compact(units)
}

func hookedAmong(root string, units []string) (hooked []*Config) {
	for _, unit := range units {
		if h := readHook(root, unit); h != nil {
			hooked = append(hooked, onlyHook(root, unit, h))
		}
	}
	return hooked
}

func onlyHook(root, unit string, h *hook) *Config {
	return &Config{Root: root, Unit: unit, Cluster: readCluster(root, unit), hook: h}
}

// HookWrapper returns the oneshot unit or the program that runs the hook.
func (c *Config) HookWrapper() string { return c.hook.wrapper }

// HookOneshot returns the oneshot unit that runs the hook, or "". c may be nil.
func (c *Config) HookOneshot() string {
	if !c.HasHook() {
		return ""
	}
	return c.hook.oneshot
}

// unitOfHook returns the unit in which the operator has written the hook's settings.
func (c *Config) unitOfHook() string { return cmp.Or(c.HookOneshot(), c.Unit) }

// WithScope returns the configuration that the hook would have if it started another set of timers. The default of
// --snapshot-every depends on that set.
func (c *Config) WithScope(scope hookstate.Scope) *Config {
	next, h := *c, *c.hook
	next.hook, h.scope = &h, scope
	return &next
}

// TimersOwner returns the unit for which the host's timers work, if that is not the unit of this hook. A host has one
// set of timers, even if it runs several etcd units. c may be nil.
func (c *Config) TimersOwner() string {
	if !c.HasHook() || c.installed { // the timers follow the files
		return ""
	}
	return c.hook.otherOwner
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

// Source says where the configuration is.
func (c *Config) Source() string {
	if len(c.files.Files) == 0 && c.HasHook() {
		return "hook"
	}
	return cmp.Or(strings.Join(c.files.Files, ", "), "kernel command line")
}

// addHook reads the hook of the configured unit. That needs a request to systemd, so it is skipped unless a hook has
// left its record, or the generator has found one. It is also skipped in a command of etcd's unit: a running hook uses
// Host.InHook instead.
func (c *Config) addHook() {
	_, missing := os.Lstat(filepath.Join("/", c.Root, generator.DropInPath("/run/systemd/generator", c.Unit, generator.HookConfigName)))
	hasTrace := missing == nil || hookstate.HookFileOf(c.Root, c.Unit).Exists()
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
	record, err := hookstate.HookFileOf(root, unit).Read()
	if err == nil {
		h = &hook{flags: record.Variables}
	}
	if root == "" && generator.Booted() {
		if u, runner, err := loadUnits(unit, record.Oneshot); err == nil {
			h = currentHook(u, runner, record)
		}
	}

	if h != nil {
		h.complete(root, unit, record)
	}
	return h
}

// complete adds what the last start has saved apart from the flags: the copies of its secrets, and which timers it
// starts.
func (h *hook) complete(root, unit string, record hookstate.Hook) {
	copies := HookCopies{Root: root, Unit: unit}
	h.flags = copies.replace(h.flags, record.Variables)
	h.environment = append(copies.replace(h.environment, h.environment), copies.bucketVariables()...)

	h.wrapper, h.oneshot = record.Wrapper(), cmp.Or(h.oneshot, record.Oneshot)

	if owner := hookstate.ReadOwner(root); owner.Unit == unit {
		h.scope = owner.Scope
	} else {
		h.otherOwner = owner.Unit
	}
}

// loadUnits returns etcd's unit, and the one that may run its hook: the oneshot if it is still pulled in, or else etcd's.
func loadUnits(name, oneshot string) (u, runner generator.Unit, err error) {
	ctx := context.Background() // the requests have their own timeouts
	m, err := generator.Connect(ctx)
	if err != nil {
		return u, u, err
	}
	defer m.Close()

	if u, err = m.Unit(ctx, name); err != nil {
		return u, u, err
	}
	if !slices.Contains(u.Needs, oneshot) {
		return u, findRunner(ctx, m, u), nil
	}

	runner, err = m.Unit(ctx, oneshot)
	return u, runner, err
}

// findRunner returns a oneshot with a hook that has not run yet, or else u.
func findRunner(ctx context.Context, m *generator.Manager, u generator.Unit) generator.Unit {
	if u.HasHook() || !u.ShowsApply() {
		return u
	}

	for _, name := range u.Needs {
		if isOurs := strings.HasPrefix(name, "elastic-etcd-"); isOurs || !strings.HasSuffix(name, ".service") {
			continue
		}
		needed, err := m.Unit(ctx, name)
		if err == nil && needed.Oneshot && namesCluster(applyArgs(needed.Prelude, needed.Process())) {
			return needed
		}
	}
	return u
}

// namesCluster reports whether the arguments of apply say how to reach the cluster, as with --hosts or --secret-file.
func namesCluster(args []string) bool {
	flags := generator.Config{Vars: map[string]string{}}
	for _, variable := range ParseHookFlags(args).Variables() {
		name, value, _ := strings.Cut(variable, "=")
		flags.Vars[name] = value
	}
	return flags.NamesCluster()
}

// currentHook returns the settings that the hook of u would get at the next start, or nil if it has no hook any more.
//
// The record is preferred, because only a start shows what a script passes, or the value of a variable from a file that
// an earlier command writes. The flags are read from the unit instead if the operator has edited the line since then,
// or if the line has variables and the unit shows the current values of all of them.
func currentHook(u, runner generator.Unit, record hookstate.Hook) *hook {
	isRecorded := func(command []string) bool { return slices.Equal(command, record.Command) }
	isSameScript := func(command []string) bool {
		isSameProgram := len(command) > 0 && len(record.Command) > 0 && command[0] == record.Command[0]
		return isSameProgram && !slices.Equal(command, runner.Decision) && namesProgram(command) == namesProgram(record.Command)
	}

	runner.Unset = nil // by the last decision
	process := runner.OnlyRoots().Process()
	args := applyArgs(runner.Prelude, process)
	followsVariables := len(args) > 0 && hasOnlyKnownVariables(record.Command, process.Environ)

	h := &hook{flags: record.Variables, environment: ownVariables(process.Environ), isOfScript: len(args) == 0}
	if runner.Name != u.Name {
		h.oneshot = runner.Name
	}

	switch {
	case u.HasWiring(), len(args) == 0 && hasLeftItsScript(u, record): // the generator runs apply now, or nothing does
		return nil
	case slices.ContainsFunc(runner.Prelude, isRecorded) && !followsVariables: // unchanged, so the record applies
	case followsVariables, len(args) > 0 && (u.ShowsApply() || u.IgnoresRefusal):
		h.flags, h.args = mapPaths(ParseHookFlags(args).Variables(), runner.Path), args
	case len(record.Command) > 0 && u.ShowsApply(): // it has moved into a script, whose flags only the next start shows
	case !slices.ContainsFunc(runner.Prelude, isSameScript): // the operator has removed the command
		return nil
	}

	return h
}

// hasLeftItsScript reports whether the operator has deleted apply from a script. A script that this process cannot read, as
// in the sandbox of a timer, may still have it.
func hasLeftItsScript(u generator.Unit, record hookstate.Hook) bool {
	if !record.IsShown || os.Geteuid() != 0 {
		return false
	}

	words := strings.FieldsFunc(strings.Join(record.Command, " "), func(r rune) bool { return strings.ContainsRune(" \t\"';", r) })
	isHidden := func(word string) bool { return filepath.IsAbs(word) && unix.Access(word, unix.R_OK) != nil }
	return !slices.ContainsFunc(words, isHidden) && !u.ShowsApply()
}

// hasOnlyKnownVariables reports whether a command uses variables, and known has all of them. An ETCD_ variable is never
// taken as known, because the drop-in of the last decision may have replaced the operator's value.
func hasOnlyKnownVariables(command []string, known map[string]string) bool {
	var names []string
	os.Expand(strings.Join(command, " "), func(name string) string {
		names = append(names, name)
		return ""
	})

	isUnknown := func(name string) bool {
		_, isSet := known[name]
		return !isSet || strings.HasPrefix(name, "ETCD_")
	}
	return len(names) > 0 && !slices.ContainsFunc(names, isUnknown)
}

func namesProgram(command []string) bool {
	return strings.Contains(strings.Join(command, " "), "elastic-etcd")
}

// applyArgs returns the arguments of apply, if one of the commands runs it directly, or as the only command of a shell.
func applyArgs(commands [][]string, process generator.Process) (args []string) {
	for _, command := range commands {
		isShell := len(command) == 3 && strings.HasSuffix(command[0], "sh") && strings.HasSuffix(command[1], "c")
		if isShell && !strings.ContainsAny(command[2], ";|&<>$`*~#\n") {
			command = generator.Split(strings.TrimPrefix(command[2], "exec "))
		}
		if !slices.Contains(command, "apply") || !isOwnProgram(command[0]) {
			continue
		}

		for _, word := range command[1:] {
			args = append(args, process.Expand(word)...)
		}
		return args
	}
	return nil
}

// isOwnProgram also accepts the name of a download, which has its version.
func isOwnProgram(path string) bool {
	hasVersion, _ := filepath.Match("elastic-etcd-[v0-9]*[0-9]", filepath.Base(path)) // the pattern is valid
	return hasVersion || filepath.Base(path) == "elastic-etcd"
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

// HookLine returns the flags of the hook as variables. It also returns the words after apply, if the line has been edited since
// the last start. Both are empty for a script, which may export any variable.
func (c *Config) HookLine() (variables environ.Vars, args []string) {
	if c.hook == nil || c.hook.isOfScript {
		return nil, nil
	}
	return c.hook.flags, withoutCommand(c.hook.args)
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

// hookDefaults returns what setup would have written, for a hook that starts all timers.
func (c *Config) hookDefaults(own environ.Vars) environ.Vars {
	if c.hook == nil || c.hook.scope != hookstate.All || DeclinesSnapshots(own) {
		return nil
	}
	return environ.Vars{environ.OfFlag("snapshot-every") + "=" + SetupSnapshotEvery}
}

// DeclinesSnapshots reports whether a hook has --daily-snapshot=no. That also turns off the default of the frequent
// snapshots, because an operator who declines the daily ones does not expect any others.
func DeclinesSnapshots(settings environ.Vars) bool {
	return strings.EqualFold(settings.Get(environ.OfFlag("daily-snapshot")), "no")
}
