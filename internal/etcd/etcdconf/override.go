package etcdconf

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/boundedfile"
	"github.com/sttts/elastic-etcd/unitfile"
)

// CanOverride reports whether Deliver can give etcd another value for a setting, without editing the file that sets it.
func (c Config) CanOverride(flag string) bool {
	variable, isSet := c.start.Env[unitfile.Variable(flag)]
	isOfUnit := variable.Inherited && !c.isReadLater(c.process.Files[unitfile.Variable(flag)])

	switch c.values[flag].From {
	case YAML:
		return c.canRewriteCommand()
	case Flag:
		_, err := c.command("")
		return c.Launch == Direct && err == nil && !isSet
	case Variable:
		return isOfUnit
	}
	return false
}

// isReadLater reports whether a drop-in makes systemd read an environment file after the one with the decision.
func (c Config) isReadLater(file string) bool {
	return file != "" && slices.ContainsFunc(c.unit.DropIns, func(path string) bool {
		text, _ := boundedfile.Read(path) // systemd has read it, so only a removed file fails
		return filepath.Base(path) > generator.DropInName && strings.Contains(string(text), file)
	})
}

// Without returns the settings without one that the decision is going to override.
func (c Config) Without(flag string) Config {
	c.values = maps.Clone(c.values)
	delete(c.values, flag)
	return c
}
