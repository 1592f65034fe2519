package generator

// If the operator edits a path in the line of a hook, the timers use the new path from the next reload on. But the hook
// saves its settings for the generator only at a start of etcd. Until then, the sandboxes of the timers would deny
// access to the new path. So the generator also reads the paths from the unit's files.

import (
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/sttts/elastic-etcd/internal/state/hookstate"
	"github.com/sttts/elastic-etcd/internal/util/environ"
)

// withEditedPaths returns the settings of a hook with the paths that its unit, which has these files, names now.
func (h Host) withEditedPaths(in hookstate.GeneratorInput, texts [][]byte) hookstate.GeneratorInput {
	if in.Unit == "" {
		return in
	}

	in = h.withPathsOf(in, in.Unit, preludeIn(texts), texts)
	for _, needed := range h.neededServices(in.Unit, texts) {
		if commands := h.oneshotCommands(needed); slices.ContainsFunc(commands, applyLine().MatchString) {
			file, _ := h.findUnitFile(needed, nil) // it has just been read
			in = h.withPathsOf(in, needed, commands, h.unitTexts(needed, file))
		}
	}
	return in
}

// withPathsOf adds the paths in the environment and the commands of one unit. They go first, so they take precedence
// over those that the hook has saved.
func (h Host) withPathsOf(
	in hookstate.GeneratorInput, unit string, commands []string, texts [][]byte,
) hookstate.GeneratorInput {
	assignments := Split(strings.Join(expandAll(valuesOf("Environment", texts), unit), " "))
	assignments = append(assignments, h.envFileAssignments(unit, texts)...) // they override those lines
	in.Environment = append(finalPaths(assignments), in.Environment...)

	for _, command := range expandAll(commands, unit) {
		if applyLine().MatchString(command) && isForUnit(command, in.Unit) {
			in.Flags = append(finalPaths(flagAssignments(Split(command))), in.Flags...)
		}
	}
	return in
}

// envFileAssignments returns the variables that the EnvironmentFile= lines of a unit set, as NAME=value. Like the hook,
// it ignores a file that other users than root can modify.
func (h Host) envFileAssignments(unit string, texts [][]byte) (assignments []string) {
	var u Unit
	for _, pattern := range expandAll(valuesOf("EnvironmentFile", texts), unit) {
		pattern = strings.TrimPrefix(pattern, "-")
		if filepath.IsAbs(pattern) && !h.avoidingRemote().avoids(pattern) {
			u.EnvironmentFiles = append(u.EnvironmentFiles, filepath.Join(h.Root, pattern))
		}
	}

	variables := u.Trusted()
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		assignments = append(assignments, name+"="+variables[name])
	}
	return assignments
}

// flagAssignments returns the flags among some words as NAME=value, with the names of their variables.
func flagAssignments(words []string) (assignments []string) {
	for i, word := range words {
		flag, value, hasValue := strings.Cut(strings.TrimLeft(word, "-"), "=")
		if !hasValue && i+1 < len(words) {
			value = words[i+1]
		}
		if strings.HasPrefix(word, "-") {
			assignments = append(assignments, environ.OfFlag(flag)+"="+value)
		}
	}
	return assignments
}

// finalPaths returns the last assignment to each variable of elastic-etcd, because systemd and apply use that one. It
// omits a variable whose last value is no plain path, so the value that the hook has saved stays in effect.
func finalPaths(assignments []string) (paths environ.Vars) {
	isAssigned := map[string]bool{}
	for _, assignment := range slices.Backward(assignments) {
		name, value, _ := strings.Cut(assignment, "=")
		if !isAssigned[name] && strings.HasPrefix(name, environ.Prefix) && isPlainPath(value) {
			paths = append(paths, assignment)
		}
		isAssigned[name] = true
	}
	return paths
}

// isPlainPath is false for a path that only the start can expand or read.
func isPlainPath(path string) bool {
	hasPrefix := func(dir string) bool { return strings.HasPrefix(path, dir) }
	isOfStart := slices.ContainsFunc([]string{"/run/credentials/", "/dev/", "/proc/"}, hasPrefix)
	return filepath.IsAbs(path) && !strings.Contains(path, "$") && !isOfStart
}
