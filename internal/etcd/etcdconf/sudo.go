package etcdconf

// sudo-rs, which Ubuntu has from 25.10 on, ignores the option -E. If ExecStart= itself has such a sudo, elastic-etcd
// replaces the command with one that passes the variables through env, so the unit works as it did with the old sudo.

import (
	"maps"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/joiner"
	"github.com/sttts/elastic-etcd/unitfile"
)

// canAddEnvCommand reports whether withEnvCommand would work for the unit.
func (c Config) canAddEnvCommand() bool {
	own, err := c.loadedCommand()
	if err == nil {
		_, err = own.line()
	}

	kind, _ := launchOf(c.unit, c.process)
	return err == nil && kind == Direct && indexOfEtcd(own.words) > 0
}

// withEnvCommand puts env before etcd, with the variables that the unit and a decision set. systemd expands them at the
// start. Those of discovery are left out, because they may contain a password, which ps would show.
func (c Config) withEnvCommand(e execStart, d joiner.EtcdConfig, hasMergedFile bool) execStart {
	names := filter.Keep(slices.Collect(maps.Keys(c.process.Environ)), func(name string) bool {
		flag, isOfEtcd := flagOf(name)
		return isOfEtcd && !slices.Contains(bootstrapFlags, flag) && !strings.HasPrefix(flag, "discovery")
	})
	for _, s := range d.Settings() {
		names = append(names, unitfile.Variable(s.Flag))
	}
	if hasMergedFile {
		names = append(names, unitfile.Variable("config-file"))
	}

	at := indexOfEtcd(e.words)
	var flags []string
	for _, word := range e.words[at+1:] {
		flags = append(flags, c.process.Expand(word)...)
	}
	for _, a := range parseFlags(flags) { // etcd exits if a flag has a variable too, even an empty one
		names = slices.DeleteFunc(names, func(name string) bool { return name == unitfile.Variable(a.name) })
	}

	env := []string{"/usr/bin/env"}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(append(names, "NOTIFY_SOCKET")))) {
		env = append(env, name+"=${"+name+"}")
	}
	e.words = slices.Concat(e.words[:at], env, e.words[at:])
	return e
}

// commandWithEnv returns the value of ExecStart= for a delivery, which may have replaced the command already.
func (c Config) commandWithEnv(out Delivery) (string, error) {
	own, err := c.loadedCommand()
	if out.Command != "" {
		own, err = parseExecStart(out.Command, c.unit.Name)
	}
	if err != nil {
		return "", err
	}
	return c.withEnvCommand(own, out.Variables, out.Merged != nil).line()
}
