package conffile

import (
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// Origin says where a value comes from.
type Origin string

// The origins.
const (
	FromCommand  Origin = "command" // its flags or its environment
	FromUnit     Origin = "unit"    // etcd's unit
	FromHook     Origin = "hook"    // the flags of apply in that unit
	FromKernel   Origin = "kernel"
	FromFiles    Origin = "files"
	FromCluster  Origin = "cluster"
	FromMembers  Origin = "inherited"
	FromDefaults Origin = "default" // of a hook
)

// Layer is the variables of one origin.
type Layer struct {
	Origin Origin
	Vars   environ.Vars
	// PassedBySystemd means that the commands of etcd's unit get this layer as their flags or their environment.
	PassedBySystemd bool
}

// Stack is a list of layers. The first one that has a variable takes precedence, even if the value is empty. Only an
// empty switch counts as not given.
type Stack []Layer

// Lookup returns the value of a variable, and where it comes from.
func (s Stack) Lookup(name string) (value string, from Origin, found bool) {
	for _, layer := range s {
		if value, found := layer.Vars.Lookup(name); found {
			return value, layer.Origin, true
		}
	}
	return "", "", false
}

// Variables returns the variables of all layers, in order of precedence.
func (s Stack) Variables() (all environ.Vars) {
	for _, layer := range s {
		all = append(all, layer.Vars...)
	}
	return all
}

// Stack returns the layers of the configuration. The variables of etcd are not included, because they are read from its
// unit.
func (c *Config) Stack() Stack {
	hookFlags, hookEnvironment := c.hookLayers()
	s := Stack{
		{Origin: FromUnit, Vars: environ.Vars{environ.OfFlag("unit") + "=" + c.Unit}, PassedBySystemd: true},
		hookFlags,
		{Origin: FromKernel, Vars: c.kernelVariables(), PassedBySystemd: true},
		{Origin: FromFiles, Vars: c.fileVariables(), PassedBySystemd: true},
		hookEnvironment,
		{Origin: FromCluster, Vars: c.clusterVariables()},
		{Origin: FromMembers, Vars: c.inheritedVariables()},
	}
	defaults := append(c.hookDefaults(s.Variables()), c.snapshotDirDefault()...)
	return append(s, Layer{Origin: FromDefaults, Vars: defaults})
}

// Variables returns the configuration as variables of elastic-etcd, in order of precedence.
func (c *Config) Variables() environ.Vars { return c.Stack().Variables() }

func (c *Config) kernelVariables() (all environ.Vars) {
	for _, flag := range slices.Backward(c.kernel.Flags) {
		name, value, _ := strings.Cut(strings.TrimPrefix(flag, "--"), "=")
		all = append(all, environ.OfFlag(name)+"="+value)
	}
	return all
}

func (c *Config) fileVariables() (all environ.Vars) {
	for _, l := range slices.Backward(c.files.Lines) {
		isOurs := strings.HasPrefix(l.Name, environ.Prefix) || environ.IsConnectionSetting(l.Name)
		if isOurs && !c.yields(l.Name) {
			all = append(all, l.Name+"="+l.Value)
		}
	}
	return all
}
