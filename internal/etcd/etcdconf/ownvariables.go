package etcdconf

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/internal/util/environ"
	"github.com/sttts/elastic-etcd/internal/util/filter"
	"github.com/sttts/elastic-etcd/internal/util/specifier"
	"github.com/sttts/elastic-etcd/unitfile"
)

// WithOwnVariables returns the unit with the identityFlags of its own Environment= lines, as after a boot.
//
// Until the next boot, the drop-in of the last decision hides an edit of those lines. A start would then look for moved
// data at the old path, find none, and replace its own member. The result describes only the next start, and not an
// etcd that is still running.
func WithOwnVariables(u generator.Unit) generator.Unit {
	i := indexOfDropIn(u, generator.DropInName)
	if i < 0 {
		return u
	}

	own := readVariables(u.Name, append([]string{u.File}, u.DropIns[:i]...))
	decided := readVariables(u.Name, u.DropIns[i:i+1])

	u.Environment = maps.Clone(u.Environment)
	for _, flag := range flagsTakenFrom(u) {
		name := unitfile.Variable(flag)
		isFromDecision := decided[name] != "" && decided[name] == u.Environment[name]
		value, hasLine := own[name]
		switch {
		case !isFromDecision || own == nil:
		case !hasLine:
			delete(u.Environment, name)
		case value != "":
			u.Environment[name] = value
		}
	}

	return u
}

// flagsTakenFrom returns the identityFlags that the next start is known to take from the unit. That is all of them if
// the unit itself runs apply, through our generated drop-in (HasWiring) or through a line that the operator has added
// (a hook). If a separate oneshot unit runs apply (WiredThrough), it is those that this unit does not set. The others
// may be arguments of an apply that ran by hand or in a script, and the drop-in is the only record of those.
func flagsTakenFrom(u generator.Unit) []string {
	if runsApply := u.HasWiring() || indexOfDropIn(u, generator.HookName) >= 0; runsApply {
		return identityFlags
	}
	if u.WiredThrough == nil {
		return nil
	}

	oneshot := u.WiredThrough.Process()
	isApply := slices.Contains(oneshot.Words, "apply") && filepath.Base(oneshot.Words[0]) == "elastic-etcd"
	if !isApply {
		return nil
	}
	return filter.Drop(identityFlags, func(flag string) bool { return setsFlag(oneshot, flag) })
}

// setsFlag reports whether a process of elastic-etcd gets a flag, in its arguments or in its environment.
func setsFlag(p generator.Process, flag string) bool {
	isArgument := slices.ContainsFunc(parseFlags(p.Words), func(a argument) bool { return a.name == flag })
	return isArgument || p.Environ[environ.OfFlag(flag)] != "" || p.Environ[unitfile.Variable(flag)] != ""
}

func indexOfDropIn(u generator.Unit, name string) int {
	return slices.IndexFunc(u.DropIns, func(path string) bool { return filepath.Base(path) == name })
}

// readVariables returns what the Environment= lines in some files of a unit assign. A value that only systemd can
// expand is empty.
func readVariables(unit string, files []string) map[string]string {
	variables := map[string]string{}
	for _, file := range files {
		lines, err := serviceValues(file, "Environment")
		if err != nil {
			return nil // the file may override the earlier ones
		}

		for _, line := range lines {
			if line == "" {
				clear(variables)
			}
			for _, word := range generator.Split(line) {
				name, text, _ := strings.Cut(word, "=")
				value, err := specifier.Expand(text, unit)
				if err != nil || hasEscape(line) {
					value = ""
				}
				variables[name] = value
			}
		}
	}

	return variables
}
