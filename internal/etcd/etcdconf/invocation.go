package etcdconf

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/sttts/elastic-etcd/internal/etcd/etcdconf/launch"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// Invocation is what it takes to run etcd without its unit.
type Invocation struct {
	Args []string // without the program
	Env  []string // NAME=value
	File []byte   // the content of the configuration file; nil if etcd has none
}

// Invocation returns the unit's flags, variables and configuration file with a decision in place of the settings that it
// replaces. All other settings keep their form, because etcd validates a flag, a variable and a key differently. The
// caller must write Invocation.File to the path file.
func (c Config) Invocation(d joiner.EtcdConfig, file string) (in Invocation, err error) {
	switch {
	case c.Launch == Container:
		return in, errors.New("etcd runs in a container")
	case c.Launch != Direct && c.Launch != Shell, !c.IsFullyAnalyzed():
		return in, errors.New("a script or another program starts etcd")
	case slices.ContainsFunc(c.start.Args, func(word string) bool { return !launch.Known(word) }):
		return in, errors.New("a shell computes the flags of etcd")
	}

	env := map[string]string{}
	for name, v := range c.start.Env {
		_, isSetting := flagOf(name)
		switch {
		case v.Inherited && slices.Contains(c.unit.Unset, name):
		case launch.Known(v.Text):
			env[name] = v.Text
		case isSetting:
			return in, errors.New("a shell computes " + name)
		}
	}

	replaced := append([]string{"config-file"}, decisionFlags...)
	for _, flag := range replaced {
		delete(env, unitfile.Variable(flag))
	}

	if c.File != "" {
		env[unitfile.Variable("config-file")] = file
		in.File, err = c.mergedWithOutputs(d)
	} else {
		for _, s := range d.Settings() {
			env[unitfile.Variable(s.Flag)] = s.Value
			replaced = append(replaced, s.Flag)
		}
	}

	in.Args = slices.Clone(c.start.Args)
	for _, a := range slices.Backward(parseFlags(in.Args)) {
		if slices.Contains(replaced, a.name) {
			in.Args = slices.Delete(in.Args, a.at, a.at+a.words)
		}
	}

	for _, name := range slices.Sorted(maps.Keys(env)) {
		in.Env = append(in.Env, name+"="+env[name])
	}

	return in, err
}

// mergedWithOutputs is like Merged, for a decision that may replace log-outputs, which is a list in a configuration
// file. A string is kept, because etcd rejects it.
func (c Config) mergedWithOutputs(d joiner.EtcdConfig) ([]byte, error) {
	const key = "log-outputs"
	merged, err := c.merged(d)
	if err != nil {
		return nil, err
	}
	var outputs string
	if json.Unmarshal(merged[key], &outputs) == nil && outputs != "" && json.Unmarshal(c.document[key], new(string)) != nil {
		merged[key], _ = json.Marshal(strings.Split(outputs, ",")) // strings always have an encoding
	}
	return yaml.Marshal(merged)
}
