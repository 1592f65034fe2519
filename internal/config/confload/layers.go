package confload

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/config/conffile"
	"github.com/sttts/elastic-etcd/internal/config/settings"
	"github.com/sttts/elastic-etcd/internal/rules/clusterconf"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
)

// Layers are the sources of a command's options. In order of precedence, they are the flags, the environment, and the
// layers of the host's configuration: see conffile.Config.Stack.
type Layers struct {
	Root   string // the directory that contains /etc, or "" for /
	Flags  Flags
	Env    conffile.Layer
	Config *conffile.Config // nil if the command does not use it
}

// Flags is what the flag library has read from the command line and the environment.
type Flags struct {
	Options settings.Options // with the defaults of the options that are not set
	Set     []string         // the names of those that are set
}

// Values is the result of merging layers.
type Values struct {
	Options settings.Options
	// Origins has an entry for each option that is set, by its name.
	Origins map[string]conffile.Origin
	// Env has the variables of all layers, for the settings that are not global options.
	Env environ.Vars
}

// Merge gives each option its value from the first layer that has one. With an error, it also returns what it has merged
// so far.
func (l Layers) Merge() (Values, error) {
	if l.Config == nil { // the flag library has read the environment
		return l.merge(nil, l.Env.Vars)
	}

	stack := append(conffile.Stack{l.Env}, l.configured()...)
	return l.merge(stack, stack.Variables())
}

// MergeInUnit is Merge for a command of etcd's unit. systemd has already passed some layers to that command, as its
// flags and its environment, so MergeInUnit adds only the others, such as the cluster's settings. A configuration file
// that systemd has not loaded therefore has no effect. There are two exceptions: a hook reads the files itself
// (conffile.Config.FilesOfHook), and a flag that allows a bootstrap adds snapshotsLayer. Config must not be nil.
func (l Layers) MergeInUnit() (Values, error) {
	files := l.Config.FilesOfHook()
	l.Flags.Set = filter.Drop(l.Flags.Set, func(flag string) bool { // as with EnvironmentFile=, they override Environment=
		_, isInFile := files.Vars.Lookup(environ.OfFlag(flag))
		return isInFile
	})

	stack := l.Config.Stack()
	ofFlags := filter.Keep(stack, func(layer conffile.Layer) bool { return layer.Origin == conffile.FromHook })
	rest := filter.Drop(stack, func(layer conffile.Layer) bool { return layer.PassedBySystemd })
	if l.Flags.Options.BootstrapsFromList() {
		rest = slices.Insert(rest, 0, snapshotsLayer(l.Config))
	}

	env := conffile.Stack(slices.Concat(ofFlags, []conffile.Layer{files, l.Env}, rest)).Variables()
	return l.merge(append(conffile.Stack{files}, rest...), env)
}

// snapshotsLayer returns the lines of the configuration files that say where the snapshots are. The other commands read
// these files, and save snapshots there. An apply that is not a hook, as in a boot script, does not get the files from
// systemd. Without these lines it would miss the snapshots, and bootstrap an empty cluster although a backup exists.
func snapshotsLayer(conf *conffile.Config) conffile.Layer {
	names := []string{environ.OfFlag("snapshot-dir"), string(clusterconf.Bucket), string(clusterconf.Recipient)}
	leadsToSnapshots := func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(names, name) || environ.IsBucketSetting(name)
	}

	files := slices.DeleteFunc(conf.Stack(), func(l conffile.Layer) bool { return l.Origin != conffile.FromFiles })
	return conffile.Layer{Origin: conffile.FromFiles, Vars: filter.Keep(files.Variables(), leadsToSnapshots)}
}

// merge sets the options that are not among the flags from a stack.
func (l Layers) merge(stack conffile.Stack, env environ.Vars) (Values, error) {
	v := Values{Options: l.Flags.Options, Origins: map[string]conffile.Origin{}, Env: env}
	for _, name := range l.Flags.Set {
		v.Origins[name] = conffile.FromCommand
	}

	for _, option := range v.Options.Table(l.Root) {
		text, origin, found := stack.Lookup(option.Variable())
		hasValue := found && !option.Ignores(text)
		if !hasValue || slices.Contains(l.Flags.Set, option.Name) {
			continue
		}

		if err := option.Set(text); err != nil {
			return v, err
		}
		v.Origins[option.Name] = origin
	}

	return v, nil
}

// configured returns the layers of the host's configuration. A discovery source among the flags replaces all of its sources.
func (l Layers) configured() conffile.Stack {
	stack := l.Config.Stack()
	if !l.Flags.Options.Given.Source {
		return stack
	}

	isSource := map[string]bool{}
	for _, option := range l.Flags.Options.Table(l.Root) {
		if option.DescribesSource() {
			isSource[option.Variable()] = true
		}
	}

	for i, layer := range stack {
		stack[i].Vars = slices.DeleteFunc(layer.Vars, func(variable string) bool {
			name, _, _ := strings.Cut(variable, "=")
			return isSource[name]
		})
	}

	return stack
}
