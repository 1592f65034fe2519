package conffile

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// HookStart is what a running hook was given. A hook is "elastic-etcd apply" in a command that the operator has added
// to etcd's unit, such as ExecStartPre=. A HookStart never comes from the record of the last start, because a flag
// that the operator has deleted would then stay in effect.
type HookStart struct {
	Unit   string         // etcd's
	Runner generator.Unit // the unit of this process: etcd's, or a oneshot unit that it pulls in
	Flags  HookFlags
	Env    environ.Vars

	IsShown bool // the call of apply is visible in the text of the unit or of its scripts
}

func (s HookStart) record() hookstate.Hook {
	record := hookstate.Hook{Command: s.Runner.Current, Variables: withAbsolutePaths(append(s.Flags.Variables(), s.exported()...))}
	record.IsShown = s.IsShown
	if record.Command == nil {
		record.Command = s.Runner.Decision
	}
	if s.Runner.Name != s.Unit {
		record.Oneshot = s.Runner.Name
	}
	return record
}

// exported returns the variables that a script has set.
func (s HookStart) exported() environ.Vars {
	ofUnit := s.Runner.Process().Environ
	return filter.Keep(s.Env, func(variable string) bool {
		name, value, _ := strings.Cut(variable, "=")
		return strings.HasPrefix(name, environ.Prefix) && ofUnit[name] != value
	})
}

// HasOwnSettings reports whether this process has a setting that is not from the host's configuration.
func (s HookStart) HasOwnSettings(files generator.Config) bool {
	isOwn := func(variable string) bool {
		name, value, _ := strings.Cut(variable, "=")
		return strings.HasPrefix(name, environ.Prefix) && files.Vars[name] != value
	}
	return !files.NamesCluster() && slices.ContainsFunc(append(s.Flags.Variables(), s.Env...), isOwn)
}

// Save records the start for the other commands.
func (s HookStart) Save(root string) error {
	mayHavePassword := func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return strings.HasSuffix(name, "_PASSWORD") || strings.HasSuffix(name, "_USER") || NamesToken(name)
	}

	isConfidential := slices.ContainsFunc(s.Flags, HookFlag.HasPassword) || slices.ContainsFunc(s.exported(), mayHavePassword)
	return hookstate.HookFileOf(root, s.Unit).Save(s.record(), isConfidential)
}

// NamesToken reports whether a variable has a discovery token.
func NamesToken(name string) bool {
	return slices.Contains([]string{"DISCOVERY", "DISCOVERY_TOKEN"}, strings.TrimPrefix(strings.TrimPrefix(name, "ELASTIC_"), "ETCD_"))
}

// InHook returns the configuration of a running hook, as the other commands will see it.
func (h Host) InHook(s HookStart) *Config {
	record := s.record()
	own := &hook{flags: record.Variables, environment: ownVariables(s.Runner.OnlyRoots().Process().Environ)}
	own.complete(h.Root, s.Unit, record)
	if h.Config == nil || h.Config.Unit != s.Unit {
		return onlyHook(h.Root, s.Unit, own)
	}

	c := *h.Config
	c.hook = own
	return &c
}

// FilesOfHook returns the lines of the files that a hook has to add by itself. systemd passes them neither to a oneshot,
// nor to the first start of a host without the generator.
func (c *Config) FilesOfHook() Layer {
	if c.hook == nil {
		return Layer{}
	}

	isOverridden := func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		_, isFlag := c.hook.flags.Lookup(name)
		return isFlag
	}
	return Layer{Origin: FromFiles, Vars: filter.Drop(c.fileVariables(), isOverridden)}
}
