package etcdconf

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/generator"
	"github.com/sttts/elastic-etcd/unitfile"
)

// memberFlags are the settings that a decision takes from the unit, and then repeats in its drop-in.
var memberFlags = []string{"name", "data-dir", "wal-dir", "initial-advertise-peer-urls"}

// withOwnVariables returns the unit with the memberFlags of its own Environment= lines, as after a boot.
//
// Until the next boot, the drop-in of the last decision hides an edit of those lines. A start would then look for moved
// data at the old path, find none, and replace its own member.
//
// If the unit does not run apply itself, its drop-in is the only record of the flags that apply was given. That drop-in
// stays in effect until elastic-etcd.service is about to replace it.
func withOwnVariables(u generator.Unit) generator.Unit {
	indexOf := func(name string) int {
		return slices.IndexFunc(u.DropIns, func(path string) bool { return filepath.Base(path) == name })
	}

	i := indexOf(generator.DropInName)
	runsApply := u.HasWiring() || indexOf(generator.HookName) >= 0
	awaitsOneshot := u.Wired && u.Queued && !u.Up
	getsNewDecision := runsApply || awaitsOneshot
	if i < 0 || !getsNewDecision {
		return u
	}

	own := readVariables(u.Name, append([]string{u.File}, u.DropIns[:i]...))
	decided := readVariables(u.Name, u.DropIns[i:i+1])

	u.Environment = maps.Clone(u.Environment)
	for _, flag := range memberFlags {
		name := unitfile.Variable(flag)
		isFromDecision := decided[name] != "" && decided[name] == u.Environment[name]
		if isFromDecision && own[name] != "" {
			u.Environment[name] = own[name]
		}
	}

	return u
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
				value, err := expandSpecifiers(text, unit)
				if err != nil || hasEscape(line) {
					value = ""
				}
				variables[name] = value
			}
		}
	}

	return variables
}
